import { taskDetails } from '../../../src/core/task/details';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { foldTask } from '../../../src/core/event-log/fold';

const step = (id: string) => ({ id, agent: 'book', instruction: '', compensate: { agent: 'cancel' } });
const scheduled = (id: string): TaskEvent => ({ type: 'stepScheduled', step: id, agent: 'book', term: 0 });
const handedBack = { attemptsUsed: 1, checkpoint: 'page 2' };
const calls = [{ ...step('lead.hotel'), call: { by: 'lead', key: 'hotel', after: 0 } }];

const SUSPENDED: readonly TaskEvent[] = [
  { type: 'taskStarted', root: 'trip', goal: 'Book a trip' },
  { type: 'planned', plan: { steps: [step('lead')] }, policies: {}, by: 'caller', term: 0 },
  scheduled('lead'),
  { type: 'stepSuspended', step: 'lead', calls, policies: {}, since: 0, delivered: [], handedBack },
];

test('a call that starts while its caller runs is undone before the caller', () => {
  expect(foldTask([...SUSPENDED, scheduled('lead'), scheduled('lead.hotel')]).stack).toMatchObject([
    { step: 'lead', group: 1 },
    { step: 'lead.hotel', group: 2 },
  ]);
});

test('a caller keeps its checkpoint when its row returns to the batch', () => {
  const { steps } = foldTask([
    ...SUSPENDED,
    { type: 'taskFailed', failure: { type: 'BatchStopped', message: '' } },
  ]);
  expect(steps['lead']).toEqual({ kind: 'suspended', handedBack });
});

test("the details in Temporal's Web UI name the caller of each call", () => {
  expect(taskDetails(foldTask([...SUSPENDED, scheduled('lead.hotel')]))).toContain(
    '| lead → lead.hotel | book |',
  );
});
