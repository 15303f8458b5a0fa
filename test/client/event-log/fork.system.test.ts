// Forks tasks on a real server. Work before the fork is shared, and later work has new idempotency keys.
import { ApplicationFailure } from '@temporalio/common';
import type { AgentContext } from '../../../src/activities/agent-context';
import type { ForkOptions, Forked } from '../../../src/client/task/fork';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import type { TaskState } from '../../../src/core/event-log/state';
import { agent, step } from '../../support/agents';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/** Effects in order, by task and step, with their keys. */
const ledger: {
  readonly task: string;
  readonly step: string;
  readonly key: string;
  readonly kind: string;
}[] = [];
let cadre: ServerCadre;
let reached = (): void => undefined;
const held = new Promise<void>((resolve) => (reached = resolve));
let release = (): void => undefined;
const released = new Promise<void>((resolve) => (release = resolve));

function record(
  kind: 'act' | 'undo',
  { step: id, idempotencyKey }: Pick<AgentContext, 'step' | 'idempotencyKey'>,
): void {
  ledger.push({ task: idempotencyKey.split('/')[0] ?? '', step: id, key: idempotencyKey, kind });
}

beforeAll(async () => {
  cadre = await startServerCadre([
    agent('worker', (input, context) => {
      record('act', context);
      context.decide({ type: 'did', rationale: `did ${context.step}`, evidence: [] });
      context.knowledge.counter('steps').increment();
      return { step: context.step, input };
    }),
    agent(
      'undoable',
      (_input, context) => {
        record('act', context);
        return `did ${context.step}`;
      },
      { compensate: async (_undo, context) => record('undo', context) },
    ),
    agent('held', async () => {
      reached();
      await released;
      throw ApplicationFailure.nonRetryable('nothing left', 'SoldOut');
    }),
    agent('broken', (_input, context) => {
      record('act', context);
      throw ApplicationFailure.nonRetryable('no such city', 'CityUnknown');
    }),
  ]);
});
afterAll(() => cadre.close());

const CHAIN = {
  steps: [
    step('a', 'worker'),
    step('b', 'worker', { needs: ['a'] }),
    step('c', 'worker', { needs: ['b'], input: { of: { $output: 'b' }, depth: { least: 1 } } }),
  ],
};

async function run(
  id: string,
  steps: readonly ReturnType<typeof step>[] = CHAIN.steps,
): Promise<LoggedTaskEvent[]> {
  const task = await cadre.client.start({ goal: `goal of ${id}`, plan: { steps } }, { id });
  await task.result().catch(() => undefined);
  return eventsOf(id);
}

async function eventsOf(id: string): Promise<LoggedTaskEvent[]> {
  const events: LoggedTaskEvent[] = [];
  for await (const event of cadre.client.task(id).events()) events.push(event);
  return events;
}

/** These forks ask no person. `fork-calls.system.test.ts` tests the approvals. */
const fork = (id: string, options: ForkOptions): Promise<Forked> =>
  cadre.client.fork(id, { ...options, repeatEffects: true });

const actsOf = (task: string): string[] =>
  ledger.filter((one) => one.task === task && one.kind === 'act').map((one) => one.step);

function numberOf(events: readonly LoggedTaskEvent[], type: LoggedTaskEvent['type'], id?: string): number {
  const found = events.find(
    (event) => event.type === type && (id === undefined || ('step' in event && event.step === id)),
  );
  if (found === undefined) throw new Error(`no ${type} of ${id}`);
  return found.number;
}

test('a fork at any event has the same result, runs only the remaining steps, and does not change the original', async () => {
  const events = await run('original');
  const result = await cadre.client.task('original').result();
  const done = (state: TaskState): string[] =>
    Object.entries(state.steps).flatMap(([id, { kind }]) => (kind === 'completed' ? [id] : []));
  let forks = 0;
  for (const { number } of events) {
    const { state } = await cadre.client.task('original').log.stateAt({ number });
    if (done(state).length === 3) break;
    const forked = await fork('original', { at: { number } });
    forks += 1;
    expect(forked).toMatchObject({
      id: `original.fork-${forks}`,
      of: 'original',
      number,
      shared: done(state),
    });
    expect(await cadre.client.task(forked.id).result()).toEqual(result);
    expect(actsOf(forked.id)).toEqual(['a', 'b', 'c'].filter((id) => !done(state).includes(id)));
  }
  expect(forks).toBeGreaterThan(8);
  const keys = ledger.map(({ key }) => key);
  expect(new Set(keys).size).toBe(keys.length);
  expect(await eventsOf('original')).toEqual(events);
  const family = await cadre.client.family('original.fork-3');
  expect(family).toMatchObject({ id: 'original', status: 'completed' });
  expect(family.children.map(({ id }) => id)).toEqual(
    events.slice(0, forks).map((_one, index) => `original.fork-${index + 1}`),
  );
  expect(family.children[4]).toMatchObject({ forkedAt: 5, status: 'completed', children: [] });
});

test('the log of a fork starts with its origin, and shows shared steps as completed', async () => {
  const events = await run('past');
  const number = numberOf(events, 'stepCompleted', 'b');
  const { id } = await fork('past', {
    at: { number },
    overrides: { 'steps.c.instruction': 'do better' },
  });
  await cadre.client.task(id).result();
  const [first] = await eventsOf(id);
  expect(first).toMatchObject({
    type: 'taskResumed',
    origin: { kind: 'forked', workflowId: 'past', number },
    snapshot: {
      term: 0,
      steps: { a: { kind: 'completed' }, b: { kind: 'completed' }, c: { kind: 'waiting' } },
    },
  });
  expect((await eventsOf(id)).filter(({ type }) => type === 'stepScheduled')).toHaveLength(1);
});

test('changes of a fork reach its steps, and shared knowledge is remembered once', async () => {
  const counted = async (): Promise<unknown> =>
    (await cadre.client.knowledge.read('worker')).crdts.find(({ name }) => name === 'steps')?.value;
  const events = await run('taught');
  const before = await counted();
  const { id } = await fork('taught', {
    at: { number: numberOf(events, 'stepCompleted', 'b') },
    overrides: { goal: 'another goal', 'steps.c.input.depth.least': 7 },
  });
  expect(await cadre.client.task(id).result()).toMatchObject({
    c: { input: { depth: { least: 7 }, of: { step: 'b' } } },
  });
  expect((await cadre.client.task(id).describe()).state.goal).toBe('another goal');
  expect(await counted()).toBe((before as number) + 1);
});

test('steps that were undone or failed run again in a fork', async () => {
  const steps = [
    step('reserve', 'undoable'),
    step('note', 'worker', { needs: ['reserve'] }),
    step('other', 'worker'),
    step('charge', 'broken', { needs: ['note', 'other'] }),
  ];
  const events = await run('failing', steps);
  expect(events.at(-1)?.type).toBe('taskFailed');
  const number = numberOf(events, 'stepFailed', 'charge');
  const forked = await fork('failing', {
    at: { number },
    overrides: { 'steps.charge.agent': 'worker' },
  });
  expect(forked).toMatchObject({
    shared: ['other'],
    sharedEffects: [],
    undone: ['reserve'],
    begunBefore: ['note', 'charge'],
  });
  expect(await cadre.client.task(forked.id).result()).toMatchObject({ charge: { step: 'charge' } });
  expect(actsOf(forked.id)).toEqual(['reserve', 'note', 'charge']);
  const again = await fork('failing', { at: { number } });
  await expect(cadre.client.task(again.id).result()).rejects.toThrow(/charge/);
  const ofFork = await fork(again.id, {
    at: { number: 1 },
    overrides: { 'steps.charge.agent': 'worker' },
  });
  expect(ofFork.shared).toEqual(['other']);
  expect(
    ledger.filter(({ task, kind }) => task.startsWith('failing') && kind === 'undo').map(({ task }) => task),
  ).toEqual(['failing', again.id]);
});

test('a resumed fork repeats the steps that the original has undone in the meantime, but not its own', async () => {
  const steps = [
    step('reserve', 'undoable'),
    step('check', 'held', { needs: ['reserve'] }),
    step('pack', 'worker', { needs: ['check'] }),
    step('send', 'worker', { needs: ['pack'] }),
  ];
  const original = await cadre.client.start(
    { goal: 'send it', plan: { steps }, budget: { steps: 2 } },
    { id: 'meanwhile' },
  );
  await held;
  const number = numberOf(await eventsOf('meanwhile'), 'stepCompleted', 'reserve');
  const forked = await fork('meanwhile', {
    at: { number },
    overrides: { 'steps.check.agent': 'worker' },
  });
  expect(forked).toMatchObject({ shared: ['reserve'], sharedEffects: ['reserve'] });
  await expect(cadre.client.task(forked.id).result()).rejects.toThrow(/steps/);
  release();
  await expect(original.result()).rejects.toThrow(/check/);
  const resumed = await cadre.client.task(forked.id).resume({ budget: { steps: 10 } });
  expect(await cadre.client.task(resumed.id).result()).toMatchObject({ send: { step: 'send' } });
  expect(actsOf(forked.id)).toEqual(['check', 'pack', 'reserve', 'send']);
});

test('a fork of a saga is a saga', async () => {
  const saga = await cadre.client.startSaga({ name: 'a saga', steps: CHAIN.steps }, { id: 'declared' });
  await saga.result();
  const number = numberOf(await eventsOf('declared'), 'stepCompleted', 'a');
  const { id } = await fork('declared', { at: { number } });
  expect(await cadre.client.task(id).result()).toEqual(await saga.result());
  expect(actsOf(id)).toEqual(['b', 'c']);
  const { type } = await cadre.client.temporal.workflow.getHandle(id).describe();
  expect(type).toBe('saga');
});

test('a fork can be forked, belongs to the same family, and can start at a time', async () => {
  const events = await run('elder');
  const first = await fork('elder', { at: { time: events[3]?.time ?? 0 } });
  await cadre.client.task(first.id).result();
  const second = await fork(first.id, { at: { number: 1 } });
  await cadre.client.task(second.id).result();
  expect(second.id).toBe('elder.fork-1.fork-1');
  const family = await cadre.client.family(second.id);
  expect(family).toMatchObject({
    id: 'elder',
    children: [{ id: first.id, children: [{ id: second.id, forkedAt: 1 }] }],
  });
});

test.each<[string, Parameters<ServerCadre['client']['fork']>[1], RegExp]>([
  ['without remaining steps', { at: 'last' }, /All steps are completed/],
  ['beyond the last event', { at: { number: 999 } }, /1 to \d+.*999/],
  [
    'that changes completed steps',
    { at: { number: 8 }, overrides: { 'steps.a.instruction': 'x' } },
    /"a" is completed at this event/,
  ],
  [
    'that changes a step there is not',
    { at: { number: 8 }, overrides: { 'steps.z.instruction': 'x' } },
    /steps a, b, c/,
  ],
  [
    'that changes a field there is not',
    { at: { number: 8 }, overrides: { 'steps.c.colour': 'x' } },
    /colour/,
  ],
  [
    'that changes an id',
    { at: { number: 8 }, overrides: { 'steps.c.id': 'x' } },
    /`id`, which cannot change/,
  ],
  [
    'before the plan, which could repeat an effect',
    { at: { number: 1 } },
    /step "a".*Fork at event 3 or later/,
  ],
  ['that makes a circle', { at: { number: 3 }, overrides: { 'steps.a.needs': ['c'] } }, /circle/],
])('a fork %s is rejected, and nothing starts', async (_what, options, message) => {
  await cadre.client
    .task('original')
    .describe()
    .catch(() => run('original'));
  const before = (await cadre.client.family('original')).children.length;
  await expect(cadre.client.fork('original', options)).rejects.toThrow(message);
  expect((await cadre.client.family('original')).children).toHaveLength(before);
});

test('a fork at a point with a running compensation is rejected', async () => {
  const events = await run('undone', [step('one', 'undoable'), step('two', 'broken', { needs: ['one'] })]);
  const number = numberOf(events, 'compensationScheduled', 'one');
  await expect(cadre.client.fork('undone', { at: { number } })).rejects.toMatchObject({
    type: 'ForkRefused',
    message: expect.stringContaining(`event ${number - 1} or earlier`),
  });
  const earlier = await cadre.client.fork('undone', { at: { number: number - 1 } });
  expect(earlier.shared).toEqual([]);
  await expect(cadre.client.fork('nobody')).rejects.toMatchObject({ type: 'TaskNotFound' });
});
