// The rule of shared knowledge on each path by which work passes. test/call-trees combines the paths at random.
import { z } from 'zod';
import { type AgentContext, ApplicationFailure, defineTask } from '../../../src';
import type { RunContext } from '../../../src/activities/run/run-context';
import { agent } from '../../support/agents';
import { Gates } from '../../support/gates';
import { IS_LONG, longTest } from '../../support/long-test';
import { SOAK } from '../../support/size';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

type Act = (context: AgentContext) => unknown;
type Run = (context: RunContext) => unknown;
type Task = Awaited<ReturnType<ServerCadre['client']['start']>>;

const scripts: unknown[] = [];
const act = (script: Act): number => scripts.push(script) - 1;
const run = (script: Run) => ({ script: scripts.push(script) - 1 });
const play = (input: unknown, context: AgentContext) => (scripts[input as number] as Act)(context);

const lead = agent('lead', play);
const clerk = agent('clerk', play);
const booker = agent('booker', play, { compensate() {} });
const aggregator = agent('aggregator', (_input, { knowledge }) => knowledge.register(user).value());
const taskNamed = (name: string, options = {}) =>
  defineTask({
    name,
    description: 'Runs a script',
    input: z.object({ script: z.number() }),
    ...options,
    run: async ({ script }, context) => (await (scripts[script] as Run)(context)) ?? null,
  });
const work = taskNamed('work');
const hidden = taskNamed('hidden', { sharesKnowledge: false });

const queued = taskNamed('queued', { queue: () => 'one at a time' });

const gates = new Gates();
let cadre: ServerCadre;
let user: string;
let ofTenant: { tenant?: string };
let orders = 0;
/** The reads of all attempts of `ship` and of `check`. */
let reads: { shipping: unknown[]; checking: unknown[] };

beforeAll(async () => {
  cadre = await startServerCadre([lead, clerk, booker, aggregator], {
    tasks: [work, hidden, queued] as never,
  });
});
afterAll(() => (gates.openAll(), cadre.close()));
beforeEach(() => {
  user = `order-${(orders += 1)}`;
  reads = { shipping: [], checking: [] };
  ofTenant = {};
});

const ownersOf = ({ knowledge }: AgentContext) => [knowledge, knowledge.per('user')];
const both = (value: unknown) => [value, value];

function read(context: AgentContext) {
  return Promise.all(
    ownersOf(context).map(async (one) => ({
      status: await one.register(user).value(),
      values: await one.map(user).getAll('status'),
      flags: await one.set(user).values(),
      changes: await one.counter(user).value(),
    })),
  );
}

function write(context: AgentContext, status: string): void {
  for (const one of ownersOf(context)) {
    one.register(user).assign(status);
    one.map(user).set('status', status);
    one.counter(user).increment();
  }
}

function open(context: AgentContext): void {
  write(context, 'open');
  for (const one of ownersOf(context)) one.set(user).add('unpacked');
}

async function ship(context: AgentContext): Promise<void> {
  reads.shipping.push(await read(context));
  write(context, 'shipped');
  for (const one of ownersOf(context)) await one.set(user).remove('unpacked');
}

async function check(context: AgentContext): Promise<void> {
  reads.checking.push(await read(context));
}

const OPEN = { status: 'open', values: ['open'], flags: ['unpacked'], changes: 1 };
const SHIPPED = { status: 'shipped', values: ['shipped'], flags: [], changes: 2 };
const readsAll = act(read);
const idle = act(() => null);
const broken = () => ApplicationFailure.nonRetryable('broken');

const start = (script: Run, options = {}, task = 'work') =>
  cadre.client.start(task, run(script), { context: { user } as never, ...ofTenant, ...options });
const complete = async (script: Run, task?: string) => (await start(script, {}, task)).result();

/** Returns the knowledge as a later task reads it. */
const readSaved = () => complete(({ call }) => call(clerk, readsAll));

/** Runs a task until it has used `steps` steps, and then with a larger budget. */
async function resumeAfter(steps: number, script: Run): Promise<void> {
  const task = await start(script, { budget: { steps } });
  await expect(task.result()).rejects.toMatchObject({ type: 'BudgetReached' });
  await (await task.resume({ budget: { steps: 50 } })).result();
}

async function forkFailed(task: Task): Promise<void> {
  await expect(task.result()).rejects.toThrow('broken');
  await cadre.client.task((await cadre.client.fork(task.id, { repeatEffects: true })).id).result();
}

/** Returns a function that throws the first time. */
function failsOnce(): () => void {
  let hasFailed = false;
  return () => {
    if (hasFailed) return;
    hasFailed = true;
    throw broken();
  };
}

const [opens, ships, checks] = [act(open), act(ship), act(check)];
const shipsInRow = run(({ call }) => call(clerk, ships));
const shipsInMap = run(({ map }) => map(work, [shipsInRow]).then(() => null));
const checksInRow = run(({ call }) => call(clerk, checks));
const checksInMap = run(({ map }) => map(work, [checksInRow]).then(() => null));

/** Returns the script of a lead that opens the order, delegates, and checks. */
const leading = (delegate: Act) =>
  act(async (context) => {
    open(context);
    await delegate(context);
    await check(context);
  });

const PATHS: Record<string, () => Promise<unknown>> = {
  'the next step': () =>
    complete(async ({ call }) => [
      await call(lead, opens),
      await call(clerk, ships),
      await call(lead, checks),
    ]),
  'a call': () => {
    const script = leading(({ call }) => call(clerk, ships));
    return complete(({ call }) => call(lead, script));
  },
  'a call two levels down': () => {
    const between = act(({ call }) => call(clerk, ships));
    const script = leading(({ call }) => call(lead, between));
    return complete(({ call }) => call(lead, script));
  },
  'a return': () => {
    const script = act(async (context) => {
      await context.call(clerk, opens);
      await ship(context);
      await context.call(clerk, checks);
    });
    return complete(({ call }) => call(lead, script));
  },
  'a called task': () => {
    const script = leading(({ call }) => call(work, shipsInRow));
    return complete(({ call }) => call(lead, script));
  },
  'a row of a map': () =>
    complete(async ({ call, map }) => {
      await call(lead, opens);
      await map(work, [shipsInRow]);
      await call(lead, checks);
    }),
  'a row of a map below a lead': () => {
    const script = leading(async (context) => {
      await read(context);
      await context.call(work, shipsInMap);
    });
    return complete(({ call }) => call(lead, script));
  },
  'a step between two maps': () => {
    const opensInRow = run(({ call }) => call(clerk, opens));
    return complete(async ({ call, map }) => {
      await map(work, [opensInRow]);
      await call(lead, ships);
      await map(work, [checksInRow]);
    });
  },
  'a call before a resume': () => {
    const script = leading(async ({ call }) => [await call(clerk, ships), await call(clerk, idle)]);
    return resumeAfter(2, ({ call }) => call(lead, script));
  },
  'a call after a resume': () => {
    const script = leading(async ({ call }) => [await call(clerk, idle), await call(clerk, ships)]);
    return resumeAfter(2, ({ call }) => call(lead, script));
  },
  'a return before a resume': () => {
    const script = act(async (context) => {
      await context.call(clerk, opens);
      await ship(context);
      await context.call(clerk, checks);
    });
    return resumeAfter(2, ({ call }) => call(lead, script));
  },
  'the next step after a resume': () =>
    resumeAfter(1, async ({ call }) => [
      await call(lead, opens),
      await call(clerk, ships),
      await call(lead, checks),
    ]),
  'the step after many parallel ones and a resume': () => {
    const others = Array.from({ length: 8 }, () =>
      act(({ knowledge }) => knowledge.counter('others').increment()),
    );
    return resumeAfter(9, async ({ call }) => {
      await Promise.all([opens, ...others].map((script) => call(lead, script)));
      await call(clerk, ships);
      await call(lead, checks);
    });
  },
  'a row before a resume': () =>
    resumeAfter(2, async ({ call, map }) => {
      await call(lead, opens);
      await map(work, [shipsInRow]);
      await call(lead, checks);
    }),
  'a row that continues after a resume': () => {
    const waitsAndShips = run(async ({ call }) => [await call(clerk, idle), await call(clerk, ships)]);
    return resumeAfter(2, async ({ call, map }) => {
      await call(lead, opens);
      await map(work, [waitsAndShips]);
      await call(lead, checks);
    });
  },
  'a call before the retry of a row': async () => {
    const fail = failsOnce();
    const script = leading(({ call }) => call(clerk, ships).then(fail));
    const rows = [run(({ call }) => call(lead, script))];
    for (const retryFailed of [false, true]) {
      const context = { user } as never;
      for await (const _row of await cadre.client.batch({
        id: user,
        task: 'work',
        rows,
        context,
        retryFailed,
        ...ofTenant,
      }));
      await cadre.client.temporal.workflow.getHandle(user).result();
    }
  },
};

/** The paths that CI also runs with a tenant. */
const TENANT_PATHS = ['the next step', 'a call', 'a row of a map', 'a call after a resume'];
const CASES = Object.keys(PATHS).flatMap((path) => {
  const scopes = IS_LONG || TENANT_PATHS.includes(path) ? [{}, { tenant: 'acme' }] : [{}];
  return scopes.map((scope) => [path, scope] as const);
});

test.each(CASES)('%s sees the earlier changes, and replaces them %j', async (path, scope) => {
  ofTenant = scope;
  await PATHS[path]?.();
  expect(reads.checking).not.toEqual([]);
  expect(reads).toEqual({
    shipping: Array.from({ length: Math.max(1, reads.shipping.length) }, () => both(OPEN)),
    checking: reads.checking.map(() => both(SHIPPED)),
  });
  expect(await readSaved()).toEqual(both(SHIPPED));
});

test('a lead that runs again in a fork does not overwrite the delegates that the fork reuses', async () => {
  const fail = failsOnce();
  const packs = act((context) => write(context, 'packed'));
  const script = act(async (context) => {
    await read(context);
    open(context);
    await context.call(clerk, packs);
    write(context, 'labelled');
    await context.call(clerk, ships);
    await check(context);
    fail();
  });
  await forkFailed(await start(({ call }) => call(lead, script)));
  expect(reads.shipping).toHaveLength(1);
  expect(reads.checking.at(-1)).toMatchObject(both({ status: 'shipped', values: ['shipped'], flags: [] }));
  // The failed task has saved nothing for its user, and a fork does not repeat the counts of reused steps.
  expect(await readSaved()).toEqual([
    { ...SHIPPED, changes: 4 },
    { ...SHIPPED, changes: 2 },
  ]);
});

test("a fork does not save a reused delegate's value for a user who was deleted since", async () => {
  const fail = failsOnce();
  const script = leading(({ call }) => call(clerk, ships).then(fail));
  const task = await start(({ call }) => call(lead, script));
  await expect(task.result()).rejects.toThrow('broken');
  await cadre.client.knowledge.per('user', user).delete();
  await forkFailed(task);
  expect(await readSaved()).toMatchObject([{ status: 'shipped' }, OPEN]);
});

longTest('a call that a fork does not reuse does not hide the new note of its lead', async () => {
  let isFixed = false;
  const script = act(async (context) => {
    write(context, isFixed ? 'cancelled' : 'open');
    await context.call(clerk, isFixed ? checks : ships);
    if (isFixed) return;
    isFixed = true;
    throw broken();
  });
  await forkFailed(await start(({ call }) => call(lead, script)));
  const cancelled = both({ status: 'cancelled' });
  expect([reads.checking, await readSaved()]).toMatchObject([[cancelled], cancelled]);
});

longTest('a removal counts although a discarded step has removed the entry before', async () => {
  const fails = act(({ call }) => call(clerk, ships).then(() => Promise.reject(broken())));
  await complete(async ({ call }) => {
    await call(lead, opens);
    await call(lead, fails).catch(() => null);
    await call(clerk, ships);
  });
  expect(await readSaved()).toEqual(both(SHIPPED));
});

test('the values of a lead return if its delegate fails', async () => {
  const fails = act(({ call }) => call(clerk, ships).then(() => Promise.reject(broken())));
  const script = leading(({ call }) => call(lead, fails).catch(() => null));
  await complete(({ call }) => call(lead, script));
  expect([reads.checking, await readSaved()]).toEqual([[both(OPEN)], both(OPEN)]);
});

test.each([
  ['does not see the changes of a call that was undone', booker, OPEN],
  ['sees those of a call whose effect stays', clerk, SHIPPED],
])('a second try %s', async (_sees, shipper, expected) => {
  const fails = act(({ call }) => call(shipper, ships).then(() => Promise.reject(broken())));
  await complete(async ({ call }) => {
    await call(lead, opens);
    await call(lead, fails).catch(() => null);
    await call(clerk, checks);
  });
  expect(reads.checking).toEqual([both(expected)]);
});

test('a lead does not replace the values of a failed call, which it has not seen', async () => {
  const fails = act(({ call }) => call(clerk, ships).then(() => Promise.reject(broken())));
  const script = act(async (context) => {
    await context.call(lead, fails).catch(() => null);
    write(context, 'cancelled');
  });
  await complete(async ({ call }) => [await call(lead, script), await call(clerk, checks)]);
  expect(reads.checking).toMatchObject([both({ status: 'cancelled', values: ['shipped', 'cancelled'] })]);
  expect(await readSaved()).toMatchObject(both({ status: 'cancelled', values: ['cancelled'] }));
});

longTest('a task replaces the value of the task for which it has waited in a queue', async () => {
  const first = act((context) => gates.pass(user).then(() => write(context, 'first')));
  const holds = act(() => gates.open(`at ${user}`));
  const second = act((context) => write(context, 'second'));
  await start(async ({ call }) => [await call(lead, holds), await call(lead, first)], {}, 'queued');
  await gates.pass(`at ${user}`);
  const waiting = await start(({ call }) => call(lead, second), {}, 'queued');
  gates.open(user);
  await waiting.result();
  expect(await readSaved()).toMatchObject(both({ values: ['second'] }));
});

describe.each([{}, { tenant: 'acme' }])('a save keeps the concurrent values of a map %j', (scope) => {
  const writes = (status: string) => act((context) => write(context, status));
  const saveAlone = async (status: string): Promise<Task> => {
    const script = writes(status);
    const task = await start(({ call }) => call(clerk, script));
    await task.result();
    return task;
  };
  const pause = (): Promise<void> => (gates.open(`at ${user}`), gates.pass(user));
  const pauses = act(pause);
  const rowOf = (script: number) => run(({ call }) => call(clerk, script));
  /** Returns two rows that write "a" and "b" while both run. */
  const makeParallelRows = (name: string) =>
    [
      ['a', 'b'],
      ['b', 'a'],
    ].map(([own = '', other = '']) =>
      rowOf(
        act(async (context) => {
          gates.open(`${user} ${name} ${own}`);
          await gates.pass(`${user} ${name} ${other}`);
          write(context, own);
        }),
      ),
    );
  const readValues = async () =>
    ((await readSaved()) as (typeof OPEN)[]).map(({ values }) => values.toSorted());
  const runBatch = async (rows: object[]): Promise<void> => {
    const batch = await cadre.client.batch({ task: 'work', rows, context: { user } as never, ...scope });
    for await (const row of batch) expect(row.kind).toBe('completed');
  };
  /** Saves "other" while `slow` pauses. */
  const overtake = async (slow: Promise<unknown>): Promise<Task> => {
    await gates.pass(`at ${user}`);
    const other = await saveAlone('other');
    gates.open(user);
    await slow;
    return other;
  };
  const mine = writes('mine');
  const blind: Run = async ({ call }) => [await call(lead, pauses), await call(lead, mine)];
  const inOneStep = (script: Act) => {
    const number = act(script);
    return complete(({ call }) => call(lead, number));
  };

  beforeEach(async () => {
    ofTenant = scope;
    await saveAlone('old');
  });

  const slowTasks: [string, () => Promise<unknown>][] = [
    ['writes without a read', () => complete(blind)],
    ['is the row of a batch', () => runBatch([run(blind)])],
    ['hides its steps', () => complete(blind, 'hidden')],
    [
      'has read before',
      () =>
        inOneStep((context) =>
          read(context)
            .then(pause)
            .then(() => write(context, 'mine')),
        ),
    ],
    [
      'has only read another key',
      () =>
        inOneStep(async (context) => {
          await pause();
          for (const one of ownersOf(context)) await one.map(user).get('price');
          write(context, 'mine');
        }),
    ],
    [
      'writes after its own map',
      () => {
        const row = rowOf(writes('row'));
        return complete(async (context) => [
          (await context.map(work, [row])).completed,
          await blind(context),
        ]);
      },
    ],
  ];
  // The other cases differ before the save, where a tenant has the same code as the team.
  const tested = 'tenant' in scope && !SOAK ? slowTasks.slice(0, 2) : slowTasks;

  test.each(tested)('if another task saves while one %s', async (_slow, slow) => {
    await overtake(slow());
    expect(await readValues()).toEqual(both(['mine', 'other']));
  });

  test('unless a step has read them, which it can do next to an earlier write of its task', async () => {
    const first = act((context) => read(context).then(() => write(context, 'first')));
    await overtake(
      complete(async ({ call }) => [
        await call(lead, first),
        await call(lead, pauses),
        await call(clerk, ships),
      ]),
    );
    expect(reads.shipping).toMatchObject([both({ values: ['first', 'other'] })]);
    expect(await readValues()).toEqual(both(['shipped']));
  });

  test('of the rows of one batch', async () => {
    await runBatch(makeParallelRows('batch'));
    expect(await readValues()).toEqual(both(['a', 'b']));
  });

  longTest("of a task's own rows, unless it writes after their map", async () => {
    const [before, rows] = [makeParallelRows('before'), makeParallelRows('parallel')];
    await complete(async ({ call, map }) => [(await map(work, before)).completed, await call(lead, mine)]);
    expect(await readValues()).toEqual(both(['mine']));
    const besideRows = act((context) => gates.pass(`${user} parallel a`).then(() => write(context, 'mine')));
    await complete(({ call, map }) =>
      Promise.all([map(work, rows).then(() => null), call(lead, besideRows)]),
    );
    expect(await readValues()).toEqual(both(['a', 'b', 'mine']));
  });

  longTest('and the undo of both tasks restores the value before them', async () => {
    const slow = await start(blind);
    const other = await overtake(slow.result());
    await (await other.undo()).result();
    expect(await readValues()).toEqual(both(['mine']));
    await (await slow.undo()).result();
    expect(await readValues()).toEqual(both(['old']));
  });
});

longTest("a task that fails after a map keeps the team's values that the rows had replaced", async () => {
  const failed = complete(async ({ call, map }) => {
    await call(lead, opens);
    await map(work, [shipsInRow]);
    throw broken();
  });
  await expect(failed).rejects.toThrow('broken');
  expect(await readSaved()).toEqual([OPEN, { values: [], flags: [], changes: 0 }]);
});

longTest('a task that is resumed after a map, and then fails, keeps those values too', async () => {
  const failed = resumeAfter(2, async ({ call, map }) => {
    await call(lead, opens);
    await map(work, [shipsInRow]);
    await call(lead, idle);
    throw broken();
  });
  await expect(failed).rejects.toThrow('broken');
  expect(await readSaved()).toEqual([OPEN, { values: [], flags: [], changes: 0 }]);
});

describe('after a map that was given up', () => {
  const failsAfterMap = run(({ map }) => map(work, [shipsInRow]).then(() => Promise.reject(broken())));

  test("a later map does not drop the task's values", async () => {
    const notes = act(({ knowledge }) => knowledge.register(`other ${user}`).assign('noted'));
    const notesInRow = run(({ call }) => call(clerk, notes));
    await complete(async ({ call, map }) => {
      await call(lead, opens);
      await call(lead, notes);
      await call(work, failsAfterMap).catch(() => null);
      await map(work, [notesInRow]);
    });
    expect(await readSaved()).toEqual(both(OPEN));
  });

  longTest('a removal counts although a row has removed the entry before', async () => {
    await complete(async ({ call }) => {
      await call(lead, opens);
      await call(work, failsAfterMap).catch(() => null);
      await call(clerk, ships);
    });
    expect(await readSaved()).toEqual(both(SHIPPED));
  });
});

longTest('the aggregator sees the changes of all steps', async () => {
  const steps = [
    { id: 'open', agent: 'lead', instruction: 'Open', input: opens },
    { id: 'ship', agent: 'clerk', instruction: 'Ship', input: ships, needs: ['open'] },
  ];
  const plan = { steps, sharesKnowledge: true };
  const task = await cadre.client.start({ goal: 'Ship', plan, context: { user } as never });
  expect(await task.result()).toEqual({ aggregate: 'shipped' });
});

longTest('a row with a lower term does not replace the value of its task', async () => {
  const assign = (term: number) => act(({ knowledge }) => knowledge.register(user).assign(term, { term }));
  const [high, low] = [assign(2), assign(1)];
  const row = run(({ call }) => call(clerk, low));
  await complete(async ({ call, map }) => [await call(lead, high), await map(work, [row]).then(() => null)]);
  expect(await readSaved()).toMatchObject([{ status: 2 }, {}]);
});

longTest('parallel branches of a lead read the same in each attempt', async () => {
  const seen = new Set<string>();
  const note = async (where: string, context: AgentContext) =>
    seen.add(`${where} ${(await context.knowledge.register(user).value()) as string}`);
  const script = act(async (context) => {
    open(context);
    const beside = note('beside', context).then(() => note('still beside', context));
    await context.call(clerk, ships);
    await Promise.all([beside, note('after', context)]);
    await context.call(clerk, idle);
  });
  await complete(({ call }) => call(lead, script));
  expect([...seen]).toEqual(['beside open', 'still beside open', 'after shipped']);
});

test.each([
  ['a delegate', ({ call }: AgentContext) => call(clerk, checks)],
  ['a row', ({ call }: AgentContext) => call(work, checksInMap)],
])("%s does not see a lead's notes about a user who was deleted since", async (_path, delegate) => {
  const waits = act(() => (gates.open(`at ${user}`), gates.pass(user)));
  const script = act(async (context) => {
    open(context);
    await context.call(clerk, waits);
    await delegate(context);
  });
  const task = await start(({ call }) => call(lead, script));
  await gates.pass(`at ${user}`);
  await cadre.client.knowledge.per('user', user).delete();
  gates.open(user);
  await task.result();
  expect(reads.checking).toEqual([[OPEN, { values: [], flags: [], changes: 0 }]]);
});

describe('with `sharesKnowledge: false`', () => {
  const writes = (status: string) => act((context) => write(context, status));
  const [a, b, c] = [writes('a'), writes('b'), writes('c')];
  const writesLast = act((context) => gates.pass(user).then(() => write(context, 'c')));
  const releases = act(() => gates.open(user));
  const inTurn = run(({ call }) => call(clerk, b));

  test.each<[string, Run]>([
    [
      'steps of two agents',
      async ({ call }) => [await call(lead, a), await call(clerk, b), await call(lead, c)],
    ],
    [
      'steps around a task that shares knowledge',
      async ({ call }) => [await call(lead, a), await call(work, inTurn), await call(lead, c)],
    ],
    [
      'steps that end in another order than they start',
      async ({ call }) => {
        const last = call(lead, writesLast);
        await call(clerk, a);
        await call(clerk, b);
        await call(clerk, releases);
        await last;
      },
    ],
  ])('a register saves the last value of %s, and a map keeps all', async (_steps, script) => {
    await complete(script, 'hidden');
    const saved = (await readSaved()) as (typeof OPEN)[];
    expect(saved.map(({ values, ...rest }) => ({ ...rest, values: values.toSorted() }))).toEqual(
      both({ status: 'c', values: ['a', 'b', 'c'], flags: [], changes: 3 }),
    );
  });

  test('a delegate sees nothing of its lead', async () => {
    const script = leading(({ call }) => call(clerk, ships));
    await complete(({ call }) => call(lead, script), 'hidden');
    expect(reads).toEqual({
      shipping: [both({ values: [], flags: [], changes: 0 })],
      checking: [both(OPEN)],
    });
  });
});
