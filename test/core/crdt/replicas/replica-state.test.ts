// Unit tests of an agent's state after messages.
import * as fc from 'fast-check';
import {
  type Gossip,
  MESSAGE_VERSION,
  type Remember,
  type RememberedDecision,
  readGossip,
  readRemember,
} from '../../../../src/core/crdt/replicas/replica-messages';
import {
  type AgentEvent,
  type AgentState,
  REPLICA_MAXIMUM_BYTES,
  evolveAgent,
  gossipEvent,
  membersIn,
  newAgent,
  rememberedEvent,
  rereadAgent,
  restoreAgent,
  snapshotOf,
} from '../../../../src/core/crdt/replicas/replica-state';
import { agentReport } from '../../../../src/core/crdt/replicas/replica-report';
import { MEMBERS } from '../../../../src/core/crdt/replicas/members';
import { dotsAt } from '../../../../src/core/crdt/handles';
import { encodeContext, encodeKnowledge } from '../../../../src/core/crdt/knowledge-json';
import { type Operation, ReplicaState } from '../../../../src/core/crdt/replica';
import { assertNever, jsonBytes } from '../../../../src/core/values/json';
import { cases } from '../../../support/size';

/** 2023-11-14, in ms. */
const T = 1_700_000_000_000;
const found = (value: string): Operation => ({ type: 'orSet', name: 'facts', add: value });

function anAgent(member = 'research', cadre = 'cadre'): AgentState {
  return evolveAgent(newAgent(cadre, member, `${member}:00000001`), { type: 'joined', at: T }).state;
}

function remember(fields: Partial<Remember> = {}): Remember {
  return {
    version: MESSAGE_VERSION,
    id: 'task-1/run',
    task: 'task-1',
    decisions: [],
    operations: [],
    ...fields,
  };
}

function gossip(replica: ReplicaState, fields: Partial<Gossip> = {}): Gossip {
  return {
    version: MESSAGE_VERSION,
    cadre: 'cadre',
    from: 'analysis',
    seen: encodeContext(replica.context),
    delta: encodeKnowledge(replica.knowledge),
    asks: false,
    ...fields,
  };
}

function decision(fields: Partial<RememberedDecision> = {}): RememberedDecision {
  return { type: 'chosen', rationale: 'it is the best', task: 'task-1', step: 'a', ...fields };
}

/** Applies `messages` one second apart, each as a message to remember. */
function told(state: AgentState, ...messages: readonly unknown[]): AgentState {
  return messages.reduce<AgentState>(
    (now, message, index) => evolveAgent(now, rememberedEvent(message, T + 1000 * index)).state,
    state,
  );
}

function heard(state: AgentState, message: unknown, at = T): AgentState {
  return evolveAgent(state, gossipEvent(message, at)).state;
}

/** Returns the value as it arrives in a message. */
function asJson(value: unknown): unknown {
  try {
    return JSON.parse(JSON.stringify(value) ?? 'null') as unknown;
  } catch {
    return null;
  }
}

/** Returns the state at the start of the next run. */
function continuedAsNew(state: AgentState): AgentState {
  return restoreAgent(JSON.parse(JSON.stringify(snapshotOf(state))));
}

const facts = ({ replica }: AgentState): unknown => replica.value('orSet', 'facts');
const why = ({ refusals }: AgentState): string => refusals.at(-1)?.why ?? '';

describe('knowledge from a task', () => {
  const message = remember({
    decisions: [decision()],
    operations: [{ type: 'pnCounter', name: 'sources', by: 3 }, found('yes')],
  });

  test('is applied and counted', () => {
    const state = told(anAgent(), message);
    expect(facts(state)).toEqual(['yes']);
    expect(state.replica.value('pnCounter', 'sources')).toBe(3);
    expect(state).toMatchObject({ remembered: 1, rememberedAt: T, decided: 1 });
    expect(state.decisions).toEqual([{ ...decision(), at: T }]);
  });

  test('is sent to the others in one part', () => {
    const { news = [] } = evolveAgent(anAgent(), rememberedEvent(message, T));
    expect(news.map(({ since, delta }) => [since, encodeContext(delta.context)])).toEqual([
      [undefined, { 'research:00000001': [2, 3] }],
    ]);
  });

  test('counts once, however often the message comes', () => {
    const state = told(anAgent(), message, message, message);
    expect(state.replica.value('pnCounter', 'sources')).toBe(3);
    expect(state).toMatchObject({ remembered: 1, decided: 1, refused: 0 });
  });

  test('counts once, also after continue-as-new', () => {
    const state = told(continuedAsNew(told(anAgent(), message)), message);
    expect(state.replica.value('pnCounter', 'sources')).toBe(3);
    expect(state).toMatchObject({ remembered: 1, decided: 1 });
  });

  test('would count twice if the table of ids were lost at continue-as-new', () => {
    const { ids: _lost, ...rest } = snapshotOf(told(anAgent(), message));
    const state = told(restoreAgent(JSON.parse(JSON.stringify({ ...rest, ids: [] }))), message);
    expect(state.replica.value('pnCounter', 'sources')).toBe(6);
  });

  test('is identified by its id, so that each part of a task counts', () => {
    const state = told(anAgent(), message, { ...message, id: 'task-1/run#1' });
    expect(state.replica.value('pnCounter', 'sources')).toBe(6);
  });

  test('is identified for 5,000 tasks', () => {
    const many = Array.from({ length: 5000 }, (_none, index) => remember({ id: `later-${index}` }));
    const state = told(anAgent(), message, ...many);
    expect(state.ids).toHaveLength(5000);
    expect(told(state, many[0]).remembered).toBe(5001);
    // The oldest id has been removed.
    expect(told(state, message).remembered).toBe(5002);
  });

  test.each<[string, Partial<Remember>, Pick<Operation, 'maxEntries'>, number]>([
    ['all entries by default', { keepsEntries: true }, {}, 2001],
    ['the entries that its operations allow', { keepsEntries: true }, { maxEntries: 5 }, 5],
    ['2,000 entries after the message of an earlier release', {}, {}, 2000],
  ])('has %s', (_entries, fields, limit, expected) => {
    const operations = Array.from({ length: 2001 }, (_, n) => ({ ...found(`${n}`), ...limit }));
    expect(facts(told(anAgent(), remember({ operations, whole: true, ...fields })))).toHaveLength(expected);
  });

  test('is limited to the number of entries that the message of an earlier release names', () => {
    const operations = ['a', 'b', 'c'].map(found);
    expect(facts(told(anAgent(), remember({ operations, maxEntries: 2 })))).toEqual(['b', 'c']);
  });
});

describe('decisions', () => {
  test('are all counted, and the last 100 are kept', () => {
    const decisions = Array.from({ length: 60 }, (_none, index) => decision({ step: `s${index}` }));
    const state = told(anAgent(), remember({ id: 'a', decisions }), remember({ id: 'b', decisions }));
    expect(state.decided).toBe(120);
    expect(state.decisions).toHaveLength(100);
    expect(state.decisions[0]).toMatchObject({ step: 's20', at: T });
    expect(state.decisions.at(-1)).toMatchObject({ step: 's59', at: T + 1000 });
  });

  test('of more than 2 KiB are kept without their evidence', () => {
    const long = decision({ evidence: 'e'.repeat(3000), rationale: 'r'.repeat(3000), type: 't'.repeat(300) });
    const short = decision({ evidence: 'e'.repeat(100) });
    const state = told(anAgent(), remember({ decisions: [long, short] }));
    expect(state.decisions).toEqual([
      { type: 't'.repeat(100), rationale: 'r'.repeat(500), task: 'task-1', step: 'a', at: T },
      { ...short, at: T },
    ]);
  });
});

describe('a rejected message', () => {
  const laptop = ReplicaState.create('laptop');
  laptop.apply(found('yes'), T);

  test.each([
    ['no object', 7, 'Expected the message to be an object'],
    ['no id', remember({ id: '' }), 'Expected `id` to be a text'],
    ['no decisions', { ...remember(), decisions: 7 }, 'Expected `decisions` to be a list'],
    ['a decision without a reason', remember({ decisions: [{ type: 'x' }] as never }), 'Expected a decision'],
    ['an unknown kind', remember({ operations: [{ type: 'x', name: 'a' }] as never }), 'Expected `type`'],
    ['no count of entries', remember({ maxEntries: 0 }), 'Expected `maxEntries`'],
  ])('with %s is recorded with its reason', (_what, message, reason) => {
    const state = told(anAgent(), message);
    expect(state).toMatchObject({ refused: 1, remembered: 0 });
    expect(state.refusals).toEqual([{ at: T, from: '', why: expect.stringContaining(reason) as string }]);
  });

  test('of another team is recorded with its sender', () => {
    const state = heard(anAgent(), gossip(laptop, { cadre: 'other' }));
    expect(state.refusals).toEqual([
      { at: T, from: 'analysis', why: 'The message is from the cadre "other", but this cadre is "cadre"' },
    ]);
    expect(facts(state)).toEqual([]);
  });

  test('with a time far in the future is recorded, and nothing is merged', () => {
    const ahead = ReplicaState.create('ahead');
    ahead.apply(found('tomorrow'), T + 25 * 3_600_000);
    const state = heard(anAgent(), gossip(ahead));
    expect(facts(state)).toEqual([]);
    expect(why(state)).toContain('The replica "ahead" wrote at 2023-11-15');
  });

  test('does not affect other parts of the same task', () => {
    const ahead = ReplicaState.create('ahead');
    const tomorrow = ahead.apply(found('tomorrow'), T + 25 * 3_600_000);
    const today = ReplicaState.create('today').apply(found('today'), T);
    if (tomorrow === undefined || today === undefined) throw new Error('Nothing was done');
    const news = [tomorrow, today].map((delta) => ({ since: 1, delta: encodeKnowledge(delta) }));
    const { delta: _delta, ...rest } = gossip(laptop);
    const state = heard(anAgent(), { ...rest, news });
    expect(facts(state)).toEqual(['today']);
    expect(state.refused).toBe(1);
  });

  test('is counted, and the last 10 are kept, cut to 300 characters', () => {
    const messages = Array.from({ length: 12 }, (_none, index) =>
      gossip(laptop, { cadre: `other-${index}-${'x'.repeat(400)}` }),
    );
    const state = messages.reduce<AgentState>((now, message) => heard(now, message), anAgent());
    expect(state.refused).toBe(12);
    expect(state.refusals).toHaveLength(10);
    expect(state.refusals[0]?.why).toMatch(/^The message is from the cadre "other-2-x+$/);
    expect(why(state)).toHaveLength(300);
  });

  test('is in the report', () => {
    const report = agentReport(told(anAgent(), 7), { searching: false, historyLength: 3 });
    expect(report).toMatchObject({ refused: 1, refusals: [{ from: '' }], unread: 0, historyLength: 3 });
  });
});

describe('a message of an unknown version', () => {
  const later = { ...remember({ id: 'later' }), version: 2, whatever: true };

  test('is kept unread, with the time of its arrival', () => {
    const state = told(anAgent(), later);
    expect(state.unread).toEqual([{ at: T, kind: 'remember', message: later }]);
    expect(state).toMatchObject({ refused: 0, remembered: 0 });
    expect(heard(state, { version: 'x' }).unread.at(-1)).toEqual({
      at: T,
      kind: 'gossip',
      message: { version: 'x' },
    });
  });

  test('is kept over continue-as-new, also by a build that does not know the version', () => {
    const state = rereadAgent(continuedAsNew(told(anAgent(), later)), T + 5).state;
    expect(state.unread).toEqual([{ at: T + 5, kind: 'remember', message: later }]);
  });

  test('is read later by a build that knows the version', () => {
    // Simulates a message that an older build has left.
    const now = remember({ id: 'now', operations: [found('yes')] });
    const state = { ...anAgent(), unread: [{ at: T, kind: 'remember', message: now }] } as const;
    const { state: after, news = [] } = rereadAgent(state, T + 5);
    expect(after).toMatchObject({ unread: [], remembered: 1, rememberedAt: T + 5 });
    expect(facts(after)).toEqual(['yes']);
    expect(news).toHaveLength(1);
  });

  test('is kept up to 64 KiB in total; beyond that, only a record is kept', () => {
    const large = { ...later, whatever: 'x'.repeat(40_000) };
    const state = told(anAgent(), large, large);
    expect(state.unread).toHaveLength(1);
    expect(why(state)).toContain('This build does not know the version of the message');
  });
});

test.each([-1, 0, 2, 0.5, 'toString', '__proto__', null, undefined])(
  'version %j of a message is unknown',
  (version) => {
    expect(readRemember({ ...remember(), version })).toEqual({ kind: 'unknown', version });
    expect(readGossip({ ...remember(), version })).toEqual({ kind: 'unknown', version });
  },
);

describe('a replica of 1 MiB', () => {
  /** About 7 KiB each, and enough to fill the replica, so that it rejects the next ones. */
  const operations = Array.from({ length: 160 }, (_none, index) => found(`${index}${'x'.repeat(7000)}`));
  const full = told(anAgent(), remember({ operations }));

  test('rejects operations that make it grow, and records their number and task', () => {
    expect(jsonBytes(encodeKnowledge(full.replica.knowledge))).toBeLessThanOrEqual(REPLICA_MAXIMUM_BYTES);
    expect(full.refused).toBe(1);
    expect(full.refusals[0]).toMatchObject({ from: 'task-1' });
    expect(why(full)).toMatch(/^\d+ of 160 operations do not fit: the replica is full \(1048576 bytes\)$/);
    expect((facts(full) as string[]).length).toBeGreaterThan(140);
  });

  test('accepts removals, and then has room again', () => {
    const state = continuedAsNew(full);
    const [first = ''] = state.replica.entries({ type: 'orSet', name: 'facts' }).keys();
    const dots = dotsAt(state.replica.entries({ type: 'orSet', name: 'facts' }), first);
    const removal: Operation = { type: 'orSet', name: 'facts', remove: first, dots };
    const before = (facts(state) as string[]).length;
    const after = told(state, remember({ id: 'b', operations: [removal, found('y'.repeat(6000))] }));
    expect(after.refused).toBe(1);
    expect(facts(after)).toHaveLength(before);
    expect(facts(after)).toContain('y'.repeat(6000));
  });

  test('merges a large change that shrinks it, except in the histories of earlier releases', () => {
    const place = { type: 'orSet', name: 'facts' } as const;
    const other = full.replica.copy('other');
    for (const key of full.replica.entries(place).keys())
      other.apply({ ...place, remove: key, dots: dotsAt(other.entries(place), key) }, T);
    for (let index = 0; index < 60; index += 1) other.apply(found(`${index}${'z'.repeat(7000)}`), T);
    const message = gossip(other, { measures: true });
    expect(facts(heard(continuedAsNew(full), message))).toHaveLength(60);

    const fromEarlierRelease = heard(continuedAsNew(full), gossip(other));
    const replayed = evolveAgent(continuedAsNew(full), gossipEvent(message, T), () => false).state;
    expect([fromEarlierRelease.refused, replayed.refused]).toEqual([2, 2]);
  });

  test('merges up to a quarter more from others, and rejects the rest', () => {
    const other = (count: number, name: string): ReplicaState => {
      const replica = ReplicaState.create(name);
      for (let index = 0; index < count; index += 1)
        replica.apply(found(`${name}${index}${'z'.repeat(7000)}`), T);
      return replica;
    };
    const merged = heard(continuedAsNew(full), gossip(other(25, 'small')));
    expect(merged.refused).toBe(1);
    expect((facts(merged) as string[]).filter((fact) => fact.startsWith('small'))).toHaveLength(25);
    const refused = heard(merged, gossip(other(60, 'more'), { measures: true }));
    expect(refused.refused).toBe(2);
    expect(why(refused)).toMatch(/^The replica would be too large with \d+ more bytes$/);
    expect(facts(refused)).toEqual(facts(merged));
  });
});

describe('members', () => {
  test('that join are members, and those that leave are not', () => {
    const state = anAgent();
    expect(membersIn(state)).toEqual(['research']);
    const { state: left, news = [] } = evolveAgent(state, { type: 'left', at: T });
    expect(membersIn(left)).toEqual([]);
    expect(left.left).toBe(true);
    expect(news).toHaveLength(1);
  });

  test('that are gone are removed, which has no effect on others', () => {
    const other = anAgent('analysis');
    const state = heard(anAgent(), gossip(other.replica));
    expect(membersIn(state)).toEqual(['analysis', 'research']);
    const { state: after } = evolveAgent(state, { type: 'memberGone', at: T, member: 'analysis' });
    expect(membersIn(after)).toEqual(['research']);
    expect(evolveAgent(after, { type: 'memberGone', at: T, member: 'nobody' }).news).toBeUndefined();
  });

  test('that others took for gone join again when they learn of it', () => {
    const other = anAgent('analysis');
    const state = heard(anAgent(), gossip(other.replica));
    const removed = evolveAgent(heard(other, gossip(state.replica)), {
      type: 'memberGone',
      at: T,
      member: 'research',
    }).state;
    expect(membersIn(removed)).toEqual(['analysis']);
    const { state: after, news = [] } = evolveAgent(state, gossipEvent(gossip(removed.replica), T));
    expect(membersIn(after)).toEqual(['analysis', 'research']);
    expect(news).toHaveLength(1);
  });

  test('that have left do not join again', () => {
    const state = anAgent();
    const copy = restoreAgent(snapshotOf(state));
    const left = evolveAgent(state, { type: 'left', at: T }).state;
    expect(membersIn(heard(left, gossip(copy.replica)))).toEqual([]);
  });

  test('that are corrected cause no message to others', () => {
    const other = ReplicaState.create('laptop');
    other.apply(found('yes'), T);
    const evolved = evolveAgent(anAgent(), gossipEvent(gossip(other), T));
    expect(evolved.news).toBeUndefined();
    expect(evolved.caughtUp).toBe(true);
    expect(evolveAgent(evolved.state, gossipEvent(gossip(other), T)).caughtUp).toBeUndefined();
  });
});

describe('the state', () => {
  const anyOperation = fc.constantFrom<Operation>(
    found('a'),
    found('b'),
    { type: 'pnCounter', name: 'n', by: 1 },
    { type: 'lwwRegister', name: 'r', assign: 'x' },
    { type: 'orSet', name: 'facts', remove: '"a"', dots: [['research:00000001', 2]] },
  );
  const elsewhere = ReplicaState.create('laptop');
  elsewhere.apply(found('c'), T);
  const anyMessage = fc.oneof(
    fc.record({ kind: fc.constant('remember' as const), id: fc.nat(5), operations: fc.array(anyOperation) }),
    fc.record({ kind: fc.constant('gossip' as const), cadre: fc.constantFrom('cadre', 'other') }),
    fc.record({ kind: fc.constant('unknown' as const), version: fc.nat(9) }),
    fc.record({ kind: fc.constant('anything' as const), message: fc.anything() }),
  );
  const anyEvents = fc.array(fc.tuple(anyMessage, fc.nat(5000)), { maxLength: 12 });

  function eventOf(
    one: typeof anyMessage extends fc.Arbitrary<infer Message> ? Message : never,
    at: number,
  ): AgentEvent {
    switch (one.kind) {
      case 'remember': {
        const { id, operations } = one;
        return rememberedEvent(remember({ id: `task-${id}`, operations, decisions: [decision()] }), at);
      }
      case 'gossip':
        return gossipEvent(gossip(elsewhere, { cadre: one.cadre }), at);
      case 'unknown':
        return gossipEvent({ ...gossip(elsewhere), version: one.version }, at);
      case 'anything':
        return rememberedEvent(one.message, at);
      default:
        return assertNever(one);
    }
  }

  function fold(
    events: readonly (readonly [Parameters<typeof eventOf>[0], number])[],
    each = (state: AgentState) => state,
  ) {
    let at = T;
    let state = anAgent();
    for (const [one, ms] of events) {
      at += ms;
      state = each(evolveAgent(state, eventOf(one, at)).state);
    }
    return JSON.stringify(snapshotOf(state));
  }

  test('depends only on the messages, their order and their times', async () => {
    await fc.assert(
      fc.property(anyEvents, (events) => {
        expect(fold(events)).toBe(fold(events));
      }),
    );
  });

  test('is the same if it is rebuilt from a checkpoint at any event', async () => {
    const isJson = ([one]: readonly [Parameters<typeof eventOf>[0], number]): boolean =>
      one.kind !== 'anything';
    await fc.assert(
      fc.property(anyEvents, (all) => {
        const events = all.filter(isJson);
        expect(fold(events, continuedAsNew)).toBe(fold(events));
      }),
    );
  });

  test('can handle any message without an error', async () => {
    const anyCorpus = fc
      .oneof(
        fc.anything({
          withBigInt: true,
          withMap: true,
          withSet: true,
          withNullPrototype: true,
          withDate: true,
        }),
        fc.record({
          version: fc.oneof(fc.constant(1), fc.anything()),
          id: fc.anything(),
          task: fc.anything(),
          cadre: fc.oneof(fc.constant('cadre'), fc.anything()),
          from: fc.oneof(fc.constant('analysis'), fc.anything()),
          asks: fc.oneof(fc.boolean(), fc.anything()),
          decisions: fc.oneof(fc.array(fc.anything()), fc.anything()),
          operations: fc.oneof(fc.array(fc.anything()), fc.anything()),
          seen: fc.oneof(fc.constant({}), fc.anything()),
          pending: fc.oneof(fc.constant({}), fc.anything()),
          delta: fc.oneof(
            fc.record({ context: fc.anything(), crdts: fc.anything(), reach: fc.constant('all') }),
            fc.anything(),
          ),
          news: fc.oneof(fc.array(fc.record({ since: fc.anything(), delta: fc.anything() })), fc.anything()),
          replica: fc.anything(),
        }),
      )
      .map(asJson);
    await fc.assert(
      fc.property(anyCorpus, (message) => {
        const before = anAgent();
        const after = heard(told(before, message), message);
        expect(after.refused + after.unread.length + after.remembered).toBeGreaterThan(0);
      }),
      cases(100, 500),
    );
  });

  test('can handle very deep messages without an error', () => {
    const deep = JSON.parse(`${'['.repeat(20_000)}${']'.repeat(20_000)}`) as unknown;
    const operations = [{ type: 'orSet', name: 'facts', add: deep }];
    const state = told(anAgent(), deep, { ...remember(), operations }, { ...remember(), id: deep });
    expect(state).toMatchObject({ refused: 3, remembered: 0 });
  });

  test('can be restored from JSON', async () => {
    await fc.assert(
      fc.property(anyEvents, (events) => {
        const text = fold(events.filter(([one]) => one.kind !== 'anything'));
        expect(JSON.stringify(snapshotOf(restoreAgent(JSON.parse(text))))).toBe(text);
      }),
    );
  });

  test('does not change the state that it starts from', () => {
    const state = told(anAgent(), remember({ operations: [found('a')] }));
    const snapshot = snapshotOf(state);
    const text = JSON.stringify(snapshot);
    told(state, remember({ id: 'b', operations: [found('b')] }));
    expect(JSON.stringify(snapshot)).toBe(text);
  });

  test('does not start from a state of another version', () => {
    for (const snapshot of [undefined, null, [], {}, { ...snapshotOf(anAgent()), version: 2 }]) {
      expect(() => restoreAgent(snapshot)).toThrow("an agent's state, of version 1");
    }
  });

  test('stores version vectors of members in a place that users cannot access', () => {
    expect(anAgent().replica.entries(MEMBERS).size).toBe(1);
  });
});
