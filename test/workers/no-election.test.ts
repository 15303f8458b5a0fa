import { researchTeam } from '../../src/entries/research';
import { lambdaWorker } from '../../src/entries/lambda';
import { defineTeam } from '../../src';
import { type CadreWorkerOptions, warnOfOptions } from '../../src/workers/worker-options';
import { agent } from '../support/agents';

const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
const warnings = () =>
  warn.mock.calls.filter(([, options]) => JSON.stringify(options).includes('NO_ELECTION'));
/** The warnings read only the other options. */
const required = {} as Pick<CadreWorkerOptions, 'connection' | 'artifacts'>;
const withoutElection = { roles: ['leader', 'agents'], leadership: 'server' } as const;
const arbiter = agent('arbiter', () => undefined);

// Lets a function use folders instead of a bucket.
process.env['CADRE_LOCAL_FUNCTIONS'] = '1';
beforeEach(() => void warn.mockClear());

test("no warning appears if the team has chosen its leadership, or has only the research team's planner", () => {
  warnOfOptions({ ...required, agents: [arbiter], leadership: 'server' }, withoutElection);
  warnOfOptions(
    { ...required, agents: [agent('clerk', () => undefined), ...researchTeam()] },
    withoutElection,
  );
  warnOfOptions({ ...required, agents: [arbiter] }, { ...withoutElection, leadership: 'elected' });
  expect(warnings()).toEqual([]);
});

test('a worker with a version warns that its leader agent has no fencing token', () => {
  warnOfOptions({ ...required, agents: [arbiter] }, withoutElection);
  expect(warnings()).toEqual([
    [expect.stringMatching(/"arbiter".*no fencing token.*versions/), expect.anything()],
  ]);
});

test('a function warns that its leader agent has no fencing token', () => {
  lambdaWorker(defineTeam({ agents: [arbiter] }));
  expect(warnings()).toEqual([
    [expect.stringMatching(/"arbiter".*A function holds no election/), expect.anything()],
  ]);
});
