import { passRequest } from '../../../src/core/delegation/pass';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { foldTask } from '../../../src/core/event-log/fold';

const run = { id: 'run', agent: 'payouts', instruction: '', run: {} };
const PLANNED: readonly TaskEvent[] = [
  { type: 'taskStarted', root: 'payouts', goal: 'payouts' },
  { type: 'planned', plan: { steps: [run] }, policies: {}, by: 'caller', term: 0 },
];
const LATE = { now: 9000, scheduledAt: 1000, token: undefined, reassigns: false };

test('the clock of a late start begins at its scheduled time', () => {
  expect(passRequest(foldTask(PLANNED), run, LATE).from).toMatchObject({ since: 1000, startedAt: 9000 });
});

test('an open task keeps the clock that it has recorded', () => {
  const state = foldTask([
    ...PLANNED,
    { type: 'stepSuspended', step: 'run', calls: [], policies: {}, since: 5000, delivered: [] },
  ]);
  const { from } = passRequest(state, run, LATE);
  expect(from).toMatchObject({ since: 5000 });
  expect(from).not.toHaveProperty('startedAt');
});
