import { Journal, type MissedEvents } from '../../../../src/core/crdt/replicas/journal';
import { AgentProjection } from '../../../../src/core/crdt/replicas/replica-projection';
import {
  evolveAgent,
  newAgent,
  rememberedEvent,
  snapshotOf,
} from '../../../../src/core/crdt/replicas/replica-state';

/** Saves one fact per ms, from time 1. Returns a reader from before that, and the journal of the next run. */
function continueAfter(facts: readonly string[]) {
  let state = newAgent('team', 'ada', 'ada:1');
  const reader = new AgentProjection();
  const input = { snapshot: { agent: snapshotOf(state) } };
  reader.next({
    kind: 'workflowStarted',
    workflowId: 'team.agent.ada',
    firstRunId: '1',
    runId: '1',
    eventId: 1,
    time: 0,
    input,
  });
  const journal = new Journal(state, 0);
  for (const [index, add] of facts.entries()) {
    const operations = [{ type: 'orSet', name: 'facts', add }];
    const event = rememberedEvent(
      { version: 1, id: `${index}`, task: 't', decisions: [], operations, whole: true },
      index + 1,
    );
    state = evolveAgent(state, event).state;
    journal.add(event);
  }
  return { reader, state, next: new Journal(state, facts.length + 1, journal.handOver(facts.length)) };
}

test("the journal gives a reader the next run's state, and the outcomes of the saves that it has missed", () => {
  const { reader, state, next } = continueAfter(['a', 'b']);
  const continued = reader.continueWith(next.listMissed(0, '1') as MissedEvents);
  expect(continued?.state && snapshotOf(continued.state)).toEqual(snapshotOf(state));
  expect(continued?.fromTasks.get('1')).toMatchObject({ reversals: [{ key: '"b"' }] });
});

test('a reader refuses events that lead to another state, and keeps its own', () => {
  const { reader, next } = continueAfter(['a', 'b']);
  expect(reader.continueWith(next.listMissed(1, '1') as MissedEvents)).toBeUndefined();
  expect(reader.state?.replica.lastWrite).toBe(0);
});

test('a full journal drops its oldest events, and has no answer for a reader that needs them', () => {
  const { next } = continueAfter(Array.from({ length: 10 }, (_, index) => `${index}`.repeat(7000)));
  expect(next.listMissed(3, '1')).toBeUndefined();
  expect(next.listMissed(4, '1')?.entries).toHaveLength(6);
});

test('a run passes on no old event', () => {
  const journal = new Journal(newAgent('cadre', 'ada', 'ada'), 0);
  for (const at of [1, 600_000]) journal.add({ type: 'joined', at });
  expect(journal.handOver(700_000)).toEqual({ after: 1, entries: [{ type: 'joined', at: 600_000 }] });
});
