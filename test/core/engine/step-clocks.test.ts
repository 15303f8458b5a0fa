import { StepClocks } from '../../../src/core/engine/step-clocks';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { evolve } from '../../../src/core/event-log/fold';
import { INITIAL_TASK_STATE } from '../../../src/core/event-log/state';

const lead = { id: 'lead', agent: 'a', instruction: '', policy: { scheduleToClose: 1000 } };
const calls = ['x', 'y'].map((id) => ({
  id,
  agent: 'a',
  instruction: '',
  call: { by: 'lead', key: id, after: 0 },
}));
const failure = { type: 'Error', message: 'no' };
const began = (step: string): TaskEvent => ({ type: 'stepScheduled', step, agent: 'a', term: 0 });
const done = (step: string): TaskEvent => ({ type: 'stepCompleted', step, output: { value: 1 } });

/** The caller works for 100 ms, and then both delegates start. */
function delegating() {
  const clocks = new StepClocks();
  let state = INITIAL_TASK_STATE;
  const at = (now: number, ...events: TaskEvent[]) => {
    for (const event of events) clocks.update((state = evolve(state, event)), event, now);
    return state;
  };
  at(0, { type: 'planned', plan: { steps: [lead] }, policies: {}, by: 'caller', term: 0 }, began('lead'));
  at(
    100,
    { type: 'stepSuspended', step: 'lead', calls, policies: {}, since: 0, delivered: [] },
    began('x'),
    began('y'),
  );
  return { clocks, at };
}

test.each<TaskEvent>([
  { type: 'approvalRequested', step: 'x', hash: 'h' },
  { type: 'questionAsked', step: 'x', agent: 'a', name: 'q', question: 'Sure?', hash: 'h', attemptsUsed: 0 },
  { type: 'stepParked', step: 'x', failure },
  { type: 'stepRefused', step: 'x', agent: 'a', breaker: 'b', why: 'open', retryAfter: 1, attemptsUsed: 0 },
])('after $type, the clock stops while no other delegate works', (waits) => {
  const { clocks, at } = delegating();
  expect(clocks.deadlines(at(200, waits)).get('lead')).toBe(1000);
  expect(clocks.deadlines(at(300, done('y'))).size).toBe(0);
  expect(clocks.deadlines(at(5000, began('x'))).get('lead')).toBe(5700);
  expect(clocks.remainingLimit(at(5200, done('x')), 'lead', 5200)).toEqual({ scheduleToClose: 500 });
});

test('the next run continues with the used time', () => {
  const { clocks, at } = delegating();
  const state = at(400, done('x'));
  const next = new StepClocks();
  next.restore({ ...state, ...clocks.timeUsed(state, 400) }, 9000);
  expect(next.deadlines(state).get('lead')).toBe(9600);
});

test("a person's retry has the whole limit", () => {
  const { clocks, at } = delegating();
  at(1000, { type: 'stepParked', step: 'lead', failure });
  const state = at(2000, { type: 'stepResolved', step: 'lead', how: 'retry', note: '' }, began('lead'));
  expect(clocks.remainingLimit(state, 'lead', 2000)).toEqual({ scheduleToClose: 1000 });
});
