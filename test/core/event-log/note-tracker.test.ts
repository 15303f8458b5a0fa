import type { TaskEvent } from '../../../src/core/event-log/event';
import { TaskFold, foldTask } from '../../../src/core/event-log/fold';
import { NoteTracker } from '../../../src/core/event-log/note-tracker';
import { step } from '../../support/agents';

const START: TaskEvent[] = [
  { type: 'taskStarted', root: 'ports/run', goal: 'ports' },
  { type: 'planned', plan: { steps: [step('ask', 'scout')] }, policies: {}, by: 'caller', term: 0 },
];
const note = { id: 'one', step: 'ask', agent: 'scout', value: 'closed' };
const POSTED: TaskEvent = { type: 'notePosted', note };
const FAILED: TaskEvent = { type: 'stepFailed', step: 'ask', failure: { type: 'Error', message: 'No' } };

/** Returns the events that have changes, each with its type. */
function listChanges(events: readonly TaskEvent[]): object[] {
  const fold = new TaskFold();
  const tracker = new NoteTracker();
  return events.flatMap((event) => {
    fold.next(event);
    const changes = tracker.next(fold.passing) ?? {};
    return Object.keys(changes).length === 0 ? [] : [{ type: event.type, ...changes }];
  });
}

test('a note that arrives after its step has failed is withdrawn by its own event', () => {
  expect(listChanges([...START, FAILED, POSTED])).toEqual([{ type: 'notePosted', withdrawnNotes: [note] }]);
});

test('a log reports a withdrawal once, also if it starts from a snapshot', () => {
  const events = [...START, POSTED, FAILED];
  const origin = { kind: 'continuedAsNew', workflowId: 'ports', runId: 'run' };
  const resumed = { type: 'taskResumed', origin, snapshot: structuredClone(foldTask(events)) } as TaskEvent;
  expect(listChanges([...events, resumed])).toEqual([{ type: 'stepFailed', withdrawnNotes: [note] }]);
  expect(listChanges([resumed])).toEqual([{ type: 'taskResumed', withdrawnNotes: [note] }]);
});
