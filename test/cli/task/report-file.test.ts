import { isOnlyReport } from '../../../src/cli/task/report-file';

const research = { report: '# Tides', sentences: 1, citations: 1, cited: [], unconfirmed: [] };

test.each([{ report: 'ok' }, { writer: { report: 'ok' } }, research, { writer: research }])(
  'the result %j is printed as its report',
  (result) => expect(isOnlyReport(result)).toBe(true),
);

test.each([
  { report: 'ok', total: 5 },
  { report: 'ok', citations: 5 },
  { step: { report: 'ok', total: 5 } },
  { first: { report: 'ok' }, second: { report: 'failed' } },
  { writer: research, total: 5 },
])('the result %j is printed whole', (result) => expect(isOnlyReport(result)).toBe(false));
