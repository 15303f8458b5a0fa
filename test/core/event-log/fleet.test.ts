// Unit tests of the state of a whole team, from facts as the history reader returns them.
// test/client/event-log/fleet.long.test.ts uses a real server.
import type { HistoryFact } from '../../../src/core/event-log/history-facts';
import { type CutSignals, WorkflowCut, cutSignals } from '../../../src/core/event-log/fleet';
import { BUDGET_WORKFLOW } from '../../../src/core/naming/names';
import { step } from '../../support/agents';
import { Random } from '../../support/random';

type Body = HistoryFact extends infer Fact
  ? Fact extends HistoryFact
    ? Omit<Fact, 'eventId' | 'time' | 'runId'>
    : never
  : never;

const NOTHING: CutSignals = { notCausal: [], inFlight: [], unknown: [] };

const started = (workflowId: string, more: object = {}): Body => ({
  kind: 'workflowStarted',
  workflowId,
  firstRunId: 'run',
  input: { goal: 'a goal', plan: { steps: [step('a', 'echo')] } },
  ...more,
});
const sent = (to: string): Body => ({ kind: 'signalSent', to, name: 'hello' });
const failed = (to: string): Body => ({ kind: 'signalFailed', to });
const heard = (from: string): Body => ({ kind: 'signalled', name: 'hello', input: [], from });
const taskStarted: Body = { kind: 'workflowTaskStarted' };

/** Returns the state at `time` of a workflow with these facts. */
function cutOf(workflow: string, time: number, timed: readonly (readonly [number, Body])[]): WorkflowCut {
  const cut = new WorkflowCut(workflow, 'task', time);
  for (const [index, [at, body]] of timed.entries()) {
    if (!cut.next({ ...body, time: at, eventId: index + 1, runId: 'run' })) break;
  }
  return cut;
}

const signalsOf = (...cuts: readonly WorkflowCut[]): CutSignals =>
  cutSignals(cuts.map(({ traffic }) => traffic));

test('a budget account is not a task', () => {
  const cut = new WorkflowCut('account', BUDGET_WORKFLOW, 20);
  cut.next({ ...started('account'), time: 10, eventId: 1, runId: 'run' });
  expect(cut.state).toEqual({ kind: 'other' });
});

describe('a workflow in the state of a team', () => {
  test('has the state of its facts up to the time', () => {
    const facts = [
      [10, started('w')],
      [20, { kind: 'cancelRequested' }],
      [30, { kind: 'workflowCancelled' }],
    ] as const;
    const kindAt = (time: number): unknown => {
      const { isOpen, state } = cutOf('w', time, facts);
      return [isOpen, state.kind === 'task' ? state.state.phase.kind : state.kind];
    };
    expect(kindAt(9)).toEqual([false, 'other']);
    expect(kindAt(10)).toEqual([true, 'planning']);
    expect(kindAt(29)).toEqual([true, 'cancelling']);
    expect(kindAt(30)).toEqual([false, 'cancelled']);
  });

  test('is included between two of its runs', () => {
    const facts = [
      [10, started('w')],
      [20, { kind: 'continuedAsNew', newRunId: 'next' }],
      [40, started('w', { continuedFrom: 'run' })],
    ] as const;
    expect(cutOf('w', 30, facts).isOpen).toBe(true);
  });

  test('does not include facts after a later one, even if their time is earlier', () => {
    const { state } = cutOf('w', 5, [
      [1, started('w')],
      [6, { kind: 'workflowTaskCompleted' }],
      [5, { kind: 'cancelRequested' }],
    ]);
    expect(state).toMatchObject({ state: { phase: { kind: 'planning' } } });
  });

  test('does not include later workflow tasks', () => {
    const cut = new WorkflowCut('w', 'task', 10);
    const fact = (time: number, body: Body): HistoryFact => ({ ...body, time, eventId: 1, runId: 'run' });
    expect(cut.next(fact(10, started('w')))).toBe(true);
    expect(cut.next(fact(11, { kind: 'workflowTaskCompleted' }))).toBe(true);
    expect(cut.next(fact(12, taskStarted))).toBe(false);
  });
});

test('a history of another workflow type is rejected', () => {
  const cut = new WorkflowCut('cadre.breaker.model', 'breaker', 10);
  const fact = { ...started('cadre.breaker.model'), time: 1, eventId: 1, runId: 'run' };
  expect(() => cut.next(fact)).toThrow(/key/);
});

test('unreadable workflows are counted', () => {
  const unread: Body = { kind: 'unread', eventType: 'Novelty', why: 'unknownEvent' };
  expect(
    cutOf('w', 10, [
      [1, started('w')],
      [2, unread],
      [11, unread],
    ]).unread,
  ).toBe(1);
});

describe('signals', () => {
  test('that were sent and received by then are not listed', () => {
    const a = cutOf('a', 10, [
      [1, started('a')],
      [2, sent('b')],
    ]);
    const b = cutOf('b', 10, [
      [1, started('b')],
      [3, heard('a')],
    ]);
    expect(signalsOf(a, b)).toEqual(NOTHING);
  });

  test('that were sent but not received by then are in flight, unless they failed', () => {
    const a = cutOf('a', 10, [
      [1, started('a')],
      [2, sent('b')],
      [3, sent('b')],
      [4, sent('b')],
      [5, failed('b')],
      [11, sent('b')],
    ]);
    const b = cutOf('b', 10, [
      [1, started('b')],
      [3, heard('a')],
      [11, heard('a')],
    ]);
    expect(signalsOf(a, b)).toEqual({ ...NOTHING, inFlight: [{ from: 'a', to: 'b', signals: 1 }] });
  });

  test('that were received before they were sent make the state not causal', () => {
    const a = cutOf('a', 10, [
      [1, started('a')],
      [11, sent('b')],
    ]);
    const b = cutOf('b', 10, [
      [1, started('b')],
      [9, heard('a')],
    ]);
    expect(signalsOf(a, b)).toEqual({ ...NOTHING, notCausal: [{ from: 'a', to: 'b', signals: 1 }] });
  });

  test('to or from workflows outside of the state are ignored', () => {
    const a = cutOf('a', 10, [
      [1, started('a')],
      [2, sent('gone')],
      [3, heard('gone')],
    ]);
    expect(signalsOf(a)).toEqual(NOTHING);
  });

  test('that the server held during a workflow task have the time of their delivery', () => {
    const b = cutOf('b', 5, [
      [1, started('b')],
      [3, taskStarted],
      [6, { kind: 'workflowTaskCompleted' }],
      [5, heard('a')],
      [7, taskStarted],
      [4, heard('a')],
    ]);
    const a = cutOf('a', 5, [
      [1, started('a')],
      [4, sent('b')],
    ]);
    expect(signalsOf(a, b)).toEqual(NOTHING);
  });

  test('to or from an earlier workflow with the same id are ignored', () => {
    const sender = cutOf('a', 10, [
      [1, started('a')],
      [2, sent('b')],
      [7, sent('b')],
    ]);
    const receiver = cutOf('b', 10, [
      [5, started('b')],
      [8, heard('a')],
    ]);
    expect(signalsOf(sender, receiver)).toEqual(NOTHING);
    const again = cutOf('a', 10, [[9, started('a')]]);
    expect(signalsOf(again, receiver)).toEqual(NOTHING);
  });

  test('of a workflow with missing earlier runs are unknown', () => {
    const a = cutOf('a', 10, [[1, started('a', { continuedFrom: 'before' })]]);
    const b = cutOf('b', 10, [
      [1, started('b')],
      [3, heard('a')],
    ]);
    expect(signalsOf(a, b)).toEqual({ ...NOTHING, unknown: [{ from: 'a', to: 'b' }] });
  });
});

// A simulated fleet with one clock, and one in which the clock of a sender is ahead.
test.each([0, 8])(
  'with clocks that differ by %s, the state is causal only if they do not differ',
  (ahead) => {
    let surplus = 0;
    for (let seed = 1; seed <= 200; seed += 1) {
      const random = new Random(seed);
      const timed: Record<string, [number, Body][]> = {
        a: [[0, started('a')]],
        b: [[0, started('b')]],
        c: [[0, started('c')]],
      };
      for (let signal = 0; signal < 20; signal += 1) {
        const [from = 'a', to = 'b'] = random.oneOf([
          ['a', 'b'],
          ['b', 'c'],
          ['c', 'a'],
          ['b', 'a'],
        ] as const);
        const at = Math.round(random.between(1, 100));
        timed[from]?.push([at + (from === 'a' ? ahead : 0), sent(to)]);
        timed[to]?.push([at + Math.round(random.between(0, 6)), heard(from)]);
      }
      const time = Math.round(random.between(1, 100));
      const inOrder = (facts: [number, Body][] = []) => facts.toSorted(([a], [b]) => a - b);
      const cuts = Object.entries(timed).map(([id, facts]) => cutOf(id, time, inOrder(facts)));
      const { notCausal, inFlight } = signalsOf(...cuts);
      if (ahead === 0) expect([seed, notCausal]).toEqual([seed, []]);
      surplus += notCausal.length;
      for (const { from } of notCausal) expect([seed, from]).toEqual([seed, 'a']);
      const pending = inFlight.reduce((sum, { signals }) => sum + signals, 0);
      if (ahead === 0) expect([seed, pending]).toEqual([seed, onTheWay(timed, time)]);
    }
    expect(surplus > 0).toBe(ahead > 0);
  },
);

/** Returns the number of signals that were sent by `time` but not received. */
function onTheWay(timed: Readonly<Record<string, readonly [number, Body][]>>, time: number): number {
  const all = Object.values(timed)
    .flat()
    .filter(([at]) => at <= time);
  const count = (kind: Body['kind']): number => all.filter(([, body]) => body.kind === kind).length;
  return count('signalSent') - count('signalled');
}
