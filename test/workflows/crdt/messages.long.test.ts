// Sends valid and invalid messages to agents on a real server. No message may stop an agent.
import { MESSAGE_VERSION } from '../../../src/core/crdt/replicas/replica-messages';
import { AgentProjection } from '../../../src/core/crdt/replicas/replica-projection';
import type { AgentReport } from '../../../src/core/crdt/replicas/replica-report';
import {
  type AgentState,
  REPLICA_MAXIMUM_BYTES,
  evolveAgent,
  restoreAgent,
  snapshotOf,
} from '../../../src/core/crdt/replicas/replica-state';
import { noKnowledge } from '../../../src/core/crdt/knowledge';
import { encodeKnowledge } from '../../../src/core/crdt/knowledge-json';
import { type Operation, ReplicaState } from '../../../src/core/crdt/replica';
import { Replica } from '../../../src/knowledge/replica';
import { AgentReplicas, rememberOf } from '../../support/agent-replicas';
import { until } from '../../support/cli';
import { rounds } from '../../support/size';

const DAY = 24 * 60 * 60 * 1000;
const AGENTS = ['ada', 'ben', 'dov'];
/** Number of events after which a run soon ends. */
const RUN_EVENTS = 60;

let cadre: AgentReplicas;
beforeAll(async () => {
  cadre = await AgentReplicas.start({
    agents: AGENTS.map((name) => ({ name })),
    settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: RUN_EVENTS }],
  });
  await cadre.worker(['workflows', 'agents']);
  for (const name of AGENTS) await cadre.replicas.ensure(name);
  await cadre.converged(AGENTS.length);
});
afterAll(() => cadre.close());

const nested = (levels: number): unknown => (levels === 0 ? 0 : [nested(levels - 1)]);
const mebibyte = 'x'.repeat(1024 * 1024);
const fact: Operation = { type: 'orSet', name: 'facts', add: 'a fact' };
const remember = (more: object): object => ({ ...rememberOf('id', [fact]), ...more });
const gossip = (more: object): object => ({
  version: MESSAGE_VERSION,
  cadre: 'cadre',
  from: 'ben',
  seen: {},
  asks: false,
  ...more,
});
const delta = (crdts: unknown, context: unknown = { x: [1, 1] }): object => ({
  context,
  crdts,
  reach: 'keys',
});
const entry = (...sibling: unknown[]): object => delta({ orSet: { facts: { key: [sibling] } } });

const NO_MESSAGES: Record<string, unknown> = {
  nothing: null,
  'a number': 7,
  'a text': 'remember',
  'a list': [rememberOf('id', [])],
  'an empty object': {},
  'a text of 1 MiB': mebibyte,
  'a list nested 2,000 deep': nested(2000),
  'a version that is an object': { version: {} },
};

const NO_REMEMBERS: Record<string, unknown> = {
  'an empty id': remember({ id: '' }),
  'an id that is an object': remember({ id: {} }),
  'no task': remember({ task: undefined }),
  'operations that are an object': remember({ operations: { length: 1 } }),
  'a decision without words': remember({ decisions: [{ type: 'noted' }] }),
  'maxEntries of 0': remember({ maxEntries: 0 }),
  'an operation of an unknown kind': remember({ operations: [{ ...fact, type: 'tree' }] }),
  'an operation of the kind __proto__': remember({ operations: [{ ...fact, type: '__proto__' }] }),
  'a count that is none': remember({ operations: [{ type: 'gCounter', name: 'n', by: 1.5 }] }),
  'a count beyond what is safe': remember({ operations: [{ type: 'gCounter', name: 'n', by: 1e300 }] }),
  'a value of 1 MiB': remember({ operations: [{ ...fact, add: mebibyte }] }),
  'a value nested 2,000 deep': remember({ operations: [{ ...fact, add: nested(2000) }] }),
  'a removal of no dots': remember({ operations: [{ ...fact, remove: 'x', dots: [['a', 0]] }] }),
};

const NO_GOSSIP: Record<string, unknown> = {
  'no cadre': gossip({ cadre: undefined }),
  'no sender': gossip({ from: '' }),
  'a context of odd length': gossip({ seen: { x: [1] } }),
  'a context that goes backwards': gossip({ seen: { x: [5, 1] } }),
  'a delta without its context': gossip({ delta: { crdts: {}, reach: 'keys' } }),
  'a delta of an unknown kind': gossip({ delta: delta({ tree: {} }) }),
  'a delta with half an entry': gossip({ delta: entry('x', 1, 0) }),
  'an entry that its context lacks': gossip({ delta: entry('y', 1, 0, 0, 'v') }),
  'an entry of the year 275760': gossip({ delta: entry('x', 1, 8.64e15, 0, 'v') }),
  'an entry nested 2,000 deep': gossip({ delta: entry('x', 1, 0, 0, nested(2000)) }),
  'another cadre': gossip({ cadre: 'other', delta: entry('x', 1, 0, 0, 'v') }),
};

describe('an invalid message', () => {
  const corpus = [
    ...Object.entries({ ...NO_MESSAGES, ...NO_REMEMBERS }).map(
      ([what, message]) => ({ what, kind: 'remember', message }) as const,
    ),
    ...Object.entries({ ...NO_MESSAGES, ...NO_GOSSIP }).map(
      ([what, message]) => ({ what, kind: 'gossip', message }) as const,
    ),
  ];

  test('is rejected and recorded', async () => {
    const before = await cadre.report('ada');
    for (const { kind, message } of corpus) await cadre.signal('ada', kind, message);
    const after = await cadre.report('ada');
    const { refused, unread } = changes(before, after);
    expect(refused + unread).toBe(corpus.length);
    expect(after.versionVector).toEqual(before.versionVector);

    const refusals = await refusalsOf('ada');
    expect(refusals.map(({ kind }, index) => ({ what: corpus[index]?.what, kind }))).toEqual(
      corpus.map(({ what, kind }) => ({ what, kind })),
    );
    for (const { count, why } of refusals) {
      expect(count).toBe(1);
      // A message of a later version is kept without an explanation.
      if (why !== undefined) expect(why.length).toBeGreaterThan(10);
      expect(why?.length ?? 0).toBeLessThanOrEqual(300);
    }
    expect(await cadre.failedWorkflowTasks('ada')).toEqual([]);
  });

  test('does not prevent the next one', async () => {
    await cadre.signal('ada', 'remember', rememberOf('good', [fact]));
    expect((await cadre.report('ada')).remembered).toBe(1);
    await cadre.converged(AGENTS.length);
  });

  /** Returns the messages that `member` rejected or kept for a later build, in the order of their arrival. */
  async function refusalsOf(
    member: string,
  ): Promise<{ kind: 'remember' | 'gossip'; count: number; why: string | undefined }[]> {
    const projection = new AgentProjection();
    let state: AgentState | undefined;
    const found: Awaited<ReturnType<typeof refusalsOf>> = [];
    for (const told of await cadre.factsOf(member)) {
      const events = projection.next(told);
      state ??= projection.state && restoreAgent(JSON.parse(JSON.stringify(snapshotOf(projection.state))));
      for (const event of events) {
        if (state === undefined) throw new Error('The history does not begin with a state');
        const { refused, unread } = state;
        const before = refused + unread.length;
        state = evolveAgent(state, event).state;
        const count = state.refused + state.unread.length - before;
        if (count === 0) continue;
        const why = state.refused > refused ? (state.refusals.at(-1)?.why ?? '') : undefined;
        found.push({ kind: event.type === 'remembered' ? 'remember' : 'gossip', count, why });
      }
    }
    return found;
  }
});

test('messages of a later build are kept over several runs, and reported', async () => {
  const before = await cadre.report('ben');
  await cadre.signal('ben', 'remember', { version: 2, words: ['of', 'tomorrow'] });
  await cadre.signal('ben', 'gossip', { version: 2, from: 'ada' });
  await cadre.signal('ben', 'gossip', { version: 2, text: mebibyte });
  await nextRun('ben');
  const after = await cadre.report('ben');
  expect(changes(before, after)).toEqual({ refused: 1, unread: 2 });
  expect(after.refusals.at(-1)?.why).toMatch(/too many such messages are kept/);
});

test('a delta with a time more than a day ahead is rejected, and its writer is named', async () => {
  const laptop = Replica.create('laptop', { now: () => Date.now() + 2 * DAY });
  laptop.knowledge.register('topic').assign('tomorrow');
  const before = await cadre.report('ada');
  await cadre.signal('ada', 'gossip', gossip({ from: laptop.id, seen: laptop.seen, delta: laptop.delta() }));
  const after = await cadre.report('ada');
  expect(changes(before, after)).toEqual({ refused: 1, unread: 0 });
  expect(after.refusals.at(-1)).toMatchObject({
    from: laptop.id,
    why: expect.stringMatching(/"laptop:.*48 hours after the clock here/) as string,
  });
});

test('counters without a count do no harm', async () => {
  const forge = async (member: string, name: string, counter: number): Promise<number> => {
    const before = await cadre.report(member);
    const { replica } = before;
    const forged = delta(
      { orSet: { facts: { [name]: [[replica, counter, 0, 0, name]] } } },
      { [replica]: [counter, counter] },
    );
    await cadre.signal(member, 'gossip', gossip({ delta: forged }));
    await cadre.signal(member, 'remember', rememberOf(`after ${name}`, [{ ...fact, add: `after ${name}` }]));
    await nextRun(member);
    return changes(before, await cadre.report(member)).refused;
  };
  const refused = await Promise.all([
    forge('ada', 'the last there is', Number.MAX_SAFE_INTEGER),
    forge('ben', 'one far away', 2 ** 49),
  ]);
  expect(refused).toEqual([1, 0]);
  await cadre.converged(AGENTS.length);
});

/** More large facts than a replica accepts from others when it is full for tasks. */
const GROWTH = 14;

/** Number of messages with 1,000 operations each. A full replica accepts none of them. */
const MUCH = rounds(5, 20);

/** Returns an operation of about 8 KiB. */
const big = (number: number): Operation => ({
  type: 'orSet',
  name: 'big',
  add: { number, text: 'y'.repeat(7900) },
});
const bigs = (from: number, count: number): Operation[] =>
  Array.from({ length: count }, (_none, index) => big(from + index));

describe('a full replica', () => {
  beforeAll(async () => {
    for (let part = 0; part < 6; part += 1) {
      await cadre.replicas.remember('dov', rememberOf(`big ${part}`, bigs(25 * part, 25)));
    }
  });

  test('accepts no more than 1 MiB, and reports what it rejected', async () => {
    const { bytes, refusals } = await cadre.report('dov');
    expect(bytes).toBeGreaterThan(REPLICA_MAXIMUM_BYTES - 16 * 1024);
    expect(bytes).toBeLessThanOrEqual(REPLICA_MAXIMUM_BYTES);
    expect(refusals.at(-1)).toMatchObject({
      from: 'big 5',
      why: expect.stringMatching(
        /^\d+ of 25 operations do not fit: the replica is full \(1048576 bytes\)$/,
      ) as string,
    });
  });

  test('still sends its knowledge to others, also in a new run', async () => {
    await cadre.converged(AGENTS.length);
    await nextRun('dov');
    await cadre.replicas.remember('dov', rememberOf('removal before', [await removal()]));
    await cadre.converged(AGENTS.length);
    for (const name of AGENTS) expect(await cadre.failedWorkflowTasks(name)).toEqual([]);
  });

  test('accepts removals, and then as much again', async () => {
    const before = await cadre.report('dov');
    await cadre.replicas.remember('dov', rememberOf('removal', [await removal(), await removal(1)]));
    await cadre.replicas.remember('dov', rememberOf('in its place', [big(1000)]));
    const after = await cadre.report('dov');
    expect(changes(before, after)).toEqual({ refused: 0, unread: 0 });
    expect(after.entries).toBe(before.entries - 1);
  });

  test('is not blocked by the many messages that it rejects', async () => {
    const before = await cadre.report('dov');
    const many = Array.from({ length: 1000 }, (_none, index) => ({
      ...fact,
      add: `${index} ${'z'.repeat(100)}`,
    }));
    for (let message = 0; message < MUCH; message += 1) {
      await cadre.replicas.remember('dov', rememberOf(`much ${message}`, many));
    }
    expect((await cadre.report('dov')).remembered).toBe(before.remembered + MUCH);
    expect(await cadre.failedWorkflowTasks('dov')).toEqual([]);
  });

  test('makes a task fail that would add to it, with the reason', async () => {
    const additions = [`one more ${'z'.repeat(500)}`];
    const steps = [{ id: 'learn', agent: 'dov', instruction: 'learn', input: { additions } }];
    const task = await cadre.client.startSaga({ name: 'learn', steps });
    await expect(task.result()).rejects.toMatchObject({
      message: expect.stringMatching(
        /The replica "dov" has \d+ of at most 1048576 bytes, and no room for \d+ more/,
      ) as string,
    });
  });

  test('sends its whole knowledge to a new replica', async () => {
    const before = await cadre.report('dov');
    // More than a replica accepts from tasks, because others may have grown at the same time.
    const phone = ReplicaState.create('phone:1');
    const news = Array.from({ length: 24 }, (_none, index) => ({
      since: Math.floor(Date.now() / 1000) + 60,
      delta: encodeKnowledge(phone.apply(big(3000 + index), Date.now()) ?? noKnowledge('keys')),
    }));
    await cadre.signal('dov', 'gossip', gossip({ news }));
    const laptop = ReplicaState.create('laptop:1');
    for (let number = 0; number < GROWTH; number += 1) {
      const part = encodeKnowledge(laptop.apply(big(2000 + number), Date.now()) ?? noKnowledge('keys'));
      await cadre.signal('dov', 'gossip', gossip({ from: 'laptop', delta: part }));
    }
    const full = await cadre.report('dov');
    const grown = GROWTH - changes(before, full).refused;
    expect(grown).toBeGreaterThan(0);
    expect(full.refusals.at(-1)?.why).toMatch(/the replica would be too large/i);
    await cadre.signal('dov', 'remember', { version: 2, text: 'x'.repeat(60_000) });
    const decision = { type: 'noted', rationale: 'r', evidence: 'e'.repeat(1900), task: 't', step: 's' };
    const decisions = Array.from({ length: 100 }, () => decision);
    await cadre.replicas.remember('dov', rememberOf('decisions', [], { decisions }));
    await nextRun('dov');
    const after = await cadre.report('dov');
    expect(after).toMatchObject({ replica: before.replica, decided: before.decided + 100, unread: 1 });
    expect(after.entries).toBe(before.entries + 24 + grown);
    expect(await cadre.failedWorkflowTasks('dov')).toEqual([]);
    await cadre.converged(AGENTS.length);
  });

  async function removal(index = 0): Promise<Operation> {
    const [one] = await removals(cadre, 'dov', index, 1);
    if (one === undefined) throw new Error('There is nothing to remove');
    return one;
  }
});

describe('two replicas that are too large together', () => {
  let others: AgentReplicas;
  const members = ['ada', 'ben'];
  beforeAll(async () => {
    others = await cadre.anotherCadre(
      'others',
      members.map((name) => ({ name })),
    );
    const worker = await others.worker(['workflows', 'agents']);
    for (const member of members) await others.replicas.ensure(member);
    await others.converged(2);
    await others.silent(members);
    // Each replica is filled while it cannot receive updates from the other. A stopped worker may still get
    // the first message.
    worker.kill('SIGSTOP');
    for (const member of members) await others.replicas.remember(member, rememberOf('first', []));
    for (const [index, member] of members.entries()) {
      for (let part = 0; part < 5; part += 1) {
        const operations = bigs(1000 * index + 23 * part, 23);
        await others.replicas.remember(member, rememberOf(`${member} ${part}`, operations));
      }
    }
    worker.kill('SIGCONT');
  });
  afterAll(() => others.close());

  test('report that, and stop asking each other', async () => {
    for (const member of members) {
      await until(async () => (await others.report(member)).refused > 0);
      expect((await others.report(member)).refusals.at(-1)?.why).toMatch(/the replica would be too large/i);
    }
    await others.silent(members);
  });

  test('agree as soon as there is room', async () => {
    const room = await removals(others, 'ada', 0, 80);
    await others.replicas.remember('ada', rememberOf('room', room));
    await others.converged(2);
    expect((await others.report('ben')).entries).toBe(2 * 5 * 23 - 80);
  });
});

/** Removes `count` of the large facts of `member`, starting at the index `from`. */
async function removals(
  of: AgentReplicas,
  member: string,
  from: number,
  count: number,
): Promise<Operation[]> {
  const { crdts } = await of.client.knowledge.read(member);
  const dots = await of.dotsOf(member, big(0));
  // A client's read also has the entries of other replicas.
  const own = crdts.find(({ name }) => name === 'big')?.entries.filter(({ key }) => dots.has(key)) ?? [];
  const entries = own.slice(from, from + count);
  return entries.map(({ key }) => ({ type: 'orSet', name: 'big', remove: key, dots: dots.get(key) ?? [] }));
}

function changes(before: AgentReport, after: AgentReport): { refused: number; unread: number } {
  return { refused: after.refused - before.refused, unread: after.unread - before.unread };
}

/** Sends enough messages to fill a run of `member`, and waits until it continues in a new run. */
async function nextRun(member: string): Promise<void> {
  const present = async (): Promise<string> =>
    (await cadre.client.temporal.workflow.getHandle(cadre.idOf(member)).describe()).runId;
  const before = await present();
  await Promise.all(
    Array.from({ length: RUN_EVENTS }, (_none, message) =>
      cadre.replicas.remember(member, rememberOf(`next run ${before} ${message}`, [])),
    ),
  );
  await until(async () => (await present()) !== before);
}
