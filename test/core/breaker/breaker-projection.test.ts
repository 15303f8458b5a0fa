// Unit tests of a breaker's projection for updates without an answer. A real server answers every accepted
// update: see test/client/event-log/fleet-breakers.long.test.ts.
import { BreakerProjection } from '../../../src/core/breaker/breaker-projection';
import { BREAKER_DEFAULTS } from '../../../src/core/breaker/settings';
import type { HistoryFact } from '../../../src/core/event-log/history-facts';

type Body = HistoryFact extends infer Fact
  ? Fact extends HistoryFact
    ? Omit<Fact, 'eventId' | 'time' | 'runId'>
    : never
  : never;

const { cooldown } = BREAKER_DEFAULTS;
const started: Body = {
  kind: 'workflowStarted',
  workflowId: 'cadre.breaker.model',
  firstRunId: 'run',
  input: { key: 'model' },
};
const tripped: Body = { kind: 'updateAccepted', name: 'operate', input: [{ how: 'trip', note: 'why' }] };
const taskStarted: Body = { kind: 'workflowTaskStarted' };
const answered = (acceptedEventId: number, until: number): Body => ({
  kind: 'updateCompleted',
  acceptedEventId,
  result: { phase: { kind: 'open', until } },
});

/**
 * Returns the projection of facts that are one millisecond apart. The first one has event id 1 and time 1.
 */
function projected(...bodies: readonly Body[]): BreakerProjection {
  const projection = new BreakerProjection();
  for (const [index, body] of bodies.entries()) {
    projection.next({ ...body, eventId: index + 1, time: index + 1, runId: 'run' });
  }
  return projection;
}

test('there is no state before the first fact', () => {
  expect(projected().keyed).toBeUndefined();
});

test('an open breaker stays open until the time in the answer', () => {
  const { keyed } = projected(started, taskStarted, tripped, answered(3, 2 + cooldown + 1234.5));
  expect(keyed?.state.phase).toMatchObject({ kind: 'open', since: 2, until: 2 + cooldown + 1234.5 });
});

test('an unanswered update is in the state, with its certain effects only', () => {
  const { keyed } = projected(started, taskStarted, tripped);
  expect(keyed?.state.phase).toMatchObject({ kind: 'open', since: 2, until: 2 + cooldown });
});

test('an update without a readable answer stays in the state', () => {
  const { keyed } = projected(started, taskStarted, tripped, taskStarted, {
    kind: 'updateCompleted',
    acceptedEventId: 3,
    result: undefined,
  });
  expect(keyed?.state.phase).toMatchObject({ kind: 'open', since: 2, until: 2 + cooldown });
});

test('a readable answer confirms all earlier updates', () => {
  const configured: Body = {
    kind: 'updateAccepted',
    name: 'operate',
    input: [{ how: 'reset', settings: { ...BREAKER_DEFAULTS, probes: 7 } }],
  };
  const { keyed } = projected(started, taskStarted, configured, tripped, answered(4, 9));
  expect(keyed?.state.settings.probes).toBe(7);
});

test.each<[string, readonly unknown[]]>([
  ['cannot be decoded', []],
  ['is not a command', [{ how: 'forget' }]],
])('an update whose input %s changes nothing', (_what, input) => {
  const before = projected(started, taskStarted).keyed;
  const update: Body = { kind: 'updateAccepted', name: 'operate', input };
  expect(projected(started, taskStarted, update).keyed).toEqual(before);
});

test('a breaker ends with its workflow, but not when it continues as new', () => {
  expect(projected(started, { kind: 'workflowCompleted' }).hasEnded).toBe(true);
  expect(projected(started, { kind: 'continuedAsNew', newRunId: 'next' }).hasEnded).toBe(false);
});

test('a history that does not belong to a breaker has no state, and that is reported', () => {
  expect(() => projected({ ...started, input: { goal: 'a goal' } })).toThrow(/breaker/);
});
