import { policiesOf } from '../../../src/activities/saga/pin';
import { nextActions } from '../../../src/core/engine/next-actions';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { foldTask } from '../../../src/core/event-log/fold';
import type { TaskState } from '../../../src/core/event-log/state';
import { agent, step } from '../../support/agents';

const policies = policiesOf(['a'], new Map([['a', agent('a', () => null, { compensate: () => undefined })]]));
const steps = [
  step('room', 'a'),
  step('car', 'a'),
  { ...step('pay', 'a', { needs: ['room', 'car'] }), kind: 'pivot' as const },
];
const failure = { type: 'Error', message: 'no' };
const began = (id: string): TaskEvent => ({ type: 'stepScheduled', step: id, agent: 'a', term: 0 });
const done = (id: string): TaskEvent[] => [
  began(id),
  { type: 'stepCompleted', step: id, output: { value: 1 } },
];
const failed = (id: string): TaskEvent[] => [began(id), { type: 'stepFailed', step: id, failure }];
const declined = (id: string): TaskEvent => ({ type: 'notAssigned', step: id, reason: '', term: 0 });

/** Decides from a state that went through JSON, as after a restart. */
function after(events: TaskEvent[], running: string[] = []) {
  const state = foldTask([{ type: 'planned', plan: { steps }, policies, by: 'caller', term: 0 }, ...events]);
  return nextActions(JSON.parse(JSON.stringify(state)) as TaskState, {
    running: new Set(running),
    reassigns: true,
  });
}

test('a failed step is reassigned, then its siblings are cancelled, then the stack is undone', () => {
  const events = [began('room'), ...failed('car')];
  expect(after(events, ['room'])).toMatchObject([{ kind: 'reassign', step: { id: 'car' } }]);
  events.push(declined('car'));
  expect(after(events, ['room'])).toMatchObject([{ kind: 'cancel' }]);
  events.push({ type: 'stepCancelled', step: 'room' });
  expect(after(events)).toMatchObject([{ kind: 'undo', entries: [{ step: 'car' }, { step: 'room' }] }]);
  for (const id of ['car', 'room']) events.push({ type: 'compensated', step: id, agent: 'a' });
  expect(after(events)).toMatchObject([
    { kind: 'end', ending: { kind: 'failed', step: { id: 'car' }, failure } },
  ]);
});

test('the first step that no agent takes over fails the task', () => {
  const events = [...failed('room'), ...failed('car'), declined('car'), declined('room')];
  expect(after(events)).toMatchObject([{ stop: { step: { id: 'car' } } }]);
});

test('a cancellation undoes the task before its pivot, and not once the pivot may have taken effect', () => {
  const booked = [...done('room'), ...done('car')];
  expect(after([...booked, { type: 'cancelRequested' }])).toMatchObject([
    { kind: 'undo', stop: { kind: 'cancelled' } },
  ]);
  const paying: TaskEvent[] = [...booked, began('pay'), { type: 'cancelRequested' }];
  expect(after(paying, ['pay'])).toEqual([]);
  expect(after([...paying, { type: 'stepParked', step: 'pay', failure }])).toMatchObject([
    { kind: 'waitForResolution' },
  ]);
});

test('a step that cancelled itself fails the task', () => {
  const events: TaskEvent[] = [...done('room'), began('car'), { type: 'stepCancelled', step: 'car' }];
  expect(after(events)).toMatchObject([{ kind: 'undo', stop: { kind: 'failed', step: { id: 'car' } } }]);
});

test('a step that is added while the task runs starts when its needs are completed', () => {
  const added: TaskEvent = { type: 'stepAdded', step: step('bed', 'a', { needs: ['room'] }) };
  expect(after([began('car'), ...done('room'), added], ['car'])).toMatchObject([
    { kind: 'start', step: { id: 'bed' } },
  ]);
});
