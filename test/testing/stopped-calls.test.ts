// The signals of calls, and the losers of races, in a task that runs in this process.
import { z } from 'zod';
import { ApplicationFailure, type RunContext, defineAgent, defineTask } from '../../src';
import type { CadreError } from '../../src/core/errors/failures';
import type { TaskEvent } from '../../src/core/event-log/event';
import { foldTask } from '../../src/core/event-log/fold';
import { listFailedWork } from '../../src/core/saga/failed-work';
import { callTask } from '../../src/testing/call-task';

type Body = (context: RunContext) => unknown;

let log: string[];
let events: TaskEvent[];
let inside: Body;
let slowStarted: Promise<void>;
let markSlowStarted: () => void;

const common = { description: 'For tests', input: z.string(), output: z.string() };
const compensate = ({ input, outcome }: { input: string; outcome: string }): void =>
  void log.push(`undo ${input} (${outcome})`);
const untilAborted = (signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => (signal.aborted ? resolve() : signal.addEventListener('abort', () => resolve())));

const book = defineAgent({
  ...common,
  name: 'book',
  act(item) {
    if (item === 'car') throw ApplicationFailure.nonRetryable('sold out', 'SoldOut');
    log.push(item);
    return item;
  },
  compensate,
});
const slow = defineAgent({
  ...common,
  name: 'slow',
  skills: ['wait'],
  async act(_item, { signal }) {
    markSlowStarted();
    await untilAborted(signal);
    throw signal.reason;
  },
  compensate,
});
const watch = defineAgent({ ...common, name: 'watch', act: (item) => slowStarted.then(() => item) });
const spare = defineAgent({
  ...common,
  name: 'spare',
  skills: ['wait'],
  act: () => String(log.push('spare')),
});
const lead = defineAgent({
  ...common,
  name: 'lead',
  act: async (item, { call }) => call(slow, await call(book, item)),
});
const echo = defineAgent({ ...common, name: 'echo', trusted: true, act: (item) => item });
const origins = defineAgent({ ...common, name: 'origins', act: (_item, { inputFrom }) => inputFrom.join() });
const makeTask = (name: string, body: () => Body) =>
  defineTask({
    name,
    description: 'For tests',
    input: z.string(),
    run: (_input, context) => body()(context),
  });
const inner = makeTask('inner', () => inside);

function run(body: Body, answers: Record<string, string> = {}): Promise<unknown> {
  log = [];
  events = [];
  slowStarted = new Promise((resolve) => (markSlowStarted = resolve));
  const config = {
    agents: [book, slow, watch, spare, lead, echo, origins],
    tasks: [makeTask('job', () => body), inner],
  };
  return callTask('job', '', { config, answers, full: true, onEvent: (event) => events.push(event) });
}

/** In `callTask`, a sleep ends only when no step runs. */
const settle = ({ sleep }: RunContext): Promise<void> => sleep('1 day');
const listUndone = (): string[] => log.filter((line) => line.startsWith('undo'));
const listQuestions = (): TaskEvent[] =>
  events.filter((event) => event.type === 'stepCompleted' && event.step.endsWith('race-losers'));
const PIVOT = { kind: 'pivot' } as const;
const NEVER = new Promise<never>(() => undefined);

describe('an aborted call', () => {
  test('rejects, is not replaced, and is undone before the next step', async () => {
    const result = await run(async ({ call }) => {
      const controller = new AbortController();
      const stopped = call(slow, 'tent', { signal: controller.signal });
      await call(watch, '');
      controller.abort();
      await call(book, 'room');
      return stopped.catch(({ type, details }: CadreError) => ({ type, details }));
    });
    expect(result).toMatchObject({
      type: 'StepFailed',
      details: { failed: { failure: { type: 'Cancelled' } } },
    });
    expect(log).toEqual(['undo tent (unknown)', 'room']);
  });

  test.each(['an agent', 'a task'])('of %s is undone with its calls', async (who) => {
    inside = ({ call }) => call(lead, 'tent');
    await run(async ({ call }) => {
      const controller = new AbortController();
      const { signal } = controller;
      void (who === 'a task' ? call(inner, '', { signal }) : call(lead, 'tent', { signal })).then(String);
      await call(watch, '');
      controller.abort();
      await call(book, 'room');
    });
    expect(log).toEqual(['tent', 'undo tent (unknown)', 'undo tent (completed)', 'room']);
  });

  test('that has completed before the delivery rejects, and its compensation gets the output', async () => {
    const result = await run(async ({ call }) => {
      const controller = new AbortController();
      const calls = ['room', 'tent'].map((item) => call(book, item, { signal: controller.signal }));
      await Promise.any(calls);
      controller.abort();
      await call(book, 'bus');
      return (await Promise.allSettled(calls)).map(({ status }) => status);
    });
    expect(result).toEqual(['fulfilled', 'rejected']);
    expect(log).toEqual(['room', 'tent', 'undo tent (completed)', 'bus']);
  });

  test('never starts if its signal has aborted before', async () => {
    await run(({ call }) => call(book, 'tent', { signal: AbortSignal.abort() }).catch(() => null));
    expect(log).toEqual([]);
  });

  test('makes no later call untrusted', async () => {
    const stopped: Body = ({ call }) =>
      call(book, 'tent', { signal: AbortSignal.abort() }).catch(() => call(origins, ''));
    expect(await run(stopped)).toBe('');
  });

  test('keeps a result that was delivered', async () => {
    await run(async (context) => {
      const controller = new AbortController();
      await context.call(book, 'room', { signal: controller.signal });
      controller.abort();
      await settle(context);
    });
    expect(log).toEqual(['room']);
  });

  test('continues after the pivot', async () => {
    const result = await run(async ({ call }) => {
      await call(echo, '', PIVOT);
      return call(book, 'room', { signal: AbortSignal.abort() });
    });
    expect([result, log]).toEqual(['room', ['room']]);
  });
});

test('a failure that nothing awaits fails the task if the signal has not aborted', async () => {
  const forgetful: Body = (context) => {
    void context.call(book, 'car', { signal: new AbortController().signal });
    return settle(context);
  };
  await expect(run(forgetful)).rejects.toThrow('sold out');
});

test.each<[string, () => object, string]>([
  ['a controller', () => ({ signal: new AbortController() }), 'the `signal` of an AbortController'],
  ['a timer', () => ({ signal: AbortSignal.timeout(1000) }), 'cannot come from `AbortSignal.timeout`'],
  ['a pivot', () => ({ ...PIVOT, signal: new AbortController().signal }), 'is a pivot'],
])('a signal is refused before the call starts: %s', async (_title, options, message) => {
  await expect(run(({ call }) => call(book, 'room', options()))).rejects.toThrow(message);
  expect(log).toEqual([]);
});

describe('a finished loser of a race', () => {
  type Use = (winner: Promise<string>, loser: Promise<string>, context: RunContext) => Promise<unknown>;
  const racing =
    (use: Use): Body =>
    async (context) => {
      await use(context.call(book, 'room'), context.call(book, 'tent'), context);
      await settle(context);
    };

  test.each<[string, Use]>([
    ['`Promise.race`', (winner, loser) => Promise.race([winner, loser])],
    ['`Promise.any`', (winner, loser) => Promise.any([winner, loser])],
    ['`catch`', (winner, loser) => Promise.any([winner, loser.catch(String)])],
    ['an inner race that it has won', (winner, loser) => Promise.race([winner, Promise.any([loser, NEVER])])],
    ['`Promise.all` in a race', (winner, loser) => Promise.race([winner, Promise.all([loser, NEVER])])],
    [
      'a race after its end',
      (winner, loser, context) => settle(context).then(() => Promise.race([winner, loser])),
    ],
    [
      'a race and a pivot',
      (winner, loser, { call }) => Promise.any([winner, loser]).then(() => call(echo, '', PIVOT)),
    ],
  ])('is undone after %s', async (_title, use) => {
    await run(racing(use));
    expect(listUndone()).toEqual(['undo tent (completed)']);
  });

  test.each<[string, Use]>([
    ['is awaited later', (winner, loser) => Promise.race([winner, loser]).then(async () => await loser)],
    [
      'is awaited later behind a `then`',
      (winner, loser) => {
        const wrapped = loser.then(String);
        return Promise.race([winner, wrapped]).then(() => wrapped);
      },
    ],
    [
      'wins an inner and an outer race',
      (winner, loser) => Promise.all([winner, Promise.race([Promise.any([loser, NEVER]), NEVER])]),
    ],
    [
      'wins another race',
      (winner, loser) =>
        Promise.race([winner, loser]).then(() => Promise.race([loser, new Promise(() => undefined)])),
    ],
    ['is in a `Promise.all`', (winner, loser) => Promise.all([Promise.race([winner, loser]), loser])],
    ['is in no race', (winner) => winner],
    [
      'is read by `for await`',
      async (winner, loser) => {
        await Promise.race([winner, loser]);
        // oxlint-disable-next-line typescript/await-thenable -- The loop awaits each promise of the array.
        for await (const item of [loser]) void item;
      },
    ],
    [
      'is awaited after the pivot',
      async (winner, loser, { call }) => {
        await Promise.race([winner, loser]);
        await call(echo, '', PIVOT);
        await loser;
      },
    ],
  ])('stays if it %s', async (_title, use) => {
    await run(racing(use));
    expect(log).toEqual(['room', 'tent']);
  });

  test('stays if a pool uses the race to limit its running calls', async () => {
    await run(async (context) => {
      const running = new Set<Promise<unknown>>();
      for (const item of ['room', 'tent', 'bus']) {
        const booking: Promise<unknown> = context.call(book, item).finally(() => running.delete(booking));
        running.add(booking);
        if (running.size < 2) continue;
        await Promise.race(running);
        await settle(context);
      }
      await Promise.all(running);
    });
    expect(log).toEqual(['room', 'tent', 'bus']);
  });

  test.each<[string, (context: RunContext) => Promise<unknown>]>([
    [
      'a Map',
      async (context) => {
        const running = new Map<string, Promise<unknown>>();
        for (const item of ['room', 'tent', 'bus']) {
          running.set(
            item,
            context.call(book, item).then(() => running.delete(item)),
          );
          if (running.size === 2) await Promise.race(running.values()).then(() => settle(context));
        }
        await Promise.all(running.values());
      },
    ],
    [
      'an array',
      async (context) => {
        const running: Promise<unknown>[] = [];
        for (const item of ['room', 'tent', 'bus']) {
          const one: Promise<unknown> = context
            .call(book, item)
            .then(() => running.splice(running.indexOf(one), 1));
          if (running.push(one) === 2) await Promise.race(running).then(() => settle(context));
        }
        await Promise.all(running);
      },
    ],
    [
      'a list of all its async functions',
      async (context) => {
        const all: Promise<unknown>[] = [];
        for (const item of ['room', 'tent', 'bus']) {
          all.push((async () => ({ item: await context.call(book, item) }))());
          if (all.length > 1) await Promise.race(all.slice(-2)).then(() => settle(context));
        }
        await Promise.all(all);
      },
    ],
  ])('stays without a question in a pool with %s', async (_title, pool) => {
    await run(pool);
    expect(log).toEqual(['room', 'tent', 'bus']);
  });

  describe('that leaves its collection while `run` awaits another call', () => {
    type Running = Promise<unknown>;
    /** Starts a booking that calls `leave` when it ends. */
    type Start = (item: string, leave: () => unknown) => Running;
    type Pool = (start: Start, context: RunContext) => Promise<unknown>;
    const ITEMS = ['room', 'tent'];
    const runPool = (pool: Pool): Promise<unknown> =>
      run((context) => pool((item, leave) => context.call(book, item).finally(leave), context), {
        'race-losers': 'undo',
      });
    const fillSet = (start: Start, items = ITEMS, running = new Set<Running>()): Set<Running> => {
      for (const item of items) {
        const one: Running = start(item, () => running.delete(one));
        running.add(one);
      }
      return running;
    };
    const inSet =
      (end: (running: Set<Running>, context: RunContext, start: Start) => unknown): Pool =>
      async (start, context) => {
        const running = fillSet(start);
        await Promise.race(running);
        await settle(context);
        await end(running, context, start);
      };

    test.each<[string, Pool]>([
      ['nothing joins the Set', inSet(() => undefined)],
      [
        '`run` joins other calls',
        inSet((_running, { call }) => Promise.all(ITEMS.map((item) => call(echo, item)))),
      ],
      ['`run` joins another empty list', inSet(() => Promise.all([]))],
      ['`run` does not await the join', inSet((running) => void Promise.allSettled(running))],
      [
        'the Set serves another race',
        inSet((running, { call }) => Promise.race(running.add(call(echo, '')).add(NEVER))),
      ],
      [
        'nothing joins the array',
        async (start, context) => {
          const running: Running[] = [];
          for (const item of ITEMS) {
            const one: Running = start(item, () => running.splice(running.indexOf(one), 1));
            running.push(one);
          }
          await Promise.race(running);
          await settle(context);
        },
      ],
      [
        '`run` has dropped it before the join',
        async (start, context) => {
          const running = fillSet(start);
          await Promise.race(running);
          running.clear();
          await Promise.all(running);
          await settle(context);
        },
      ],
    ])('asks if %s', async (_title, pool) => {
      await runPool(pool);
      expect([listQuestions().length, listUndone()]).toEqual([1, ['undo tent (completed)']]);
    });

    test.each<[string, Pool]>([
      ['a Set', inSet((running) => Promise.all(running))],
      ['a copy of a Set', inSet((running) => Promise.allSettled(Array.from(running)))],
      [
        'a Set that it races until the last member ends',
        inSet((running, _context, start) => Promise.race(fillSet(start, ['bus'], running))),
      ],
      [
        'a filtered array',
        async (start, context) => {
          let running: Running[] = [];
          for (const item of ITEMS) {
            const one: Running = start(item, () => (running = running.filter((other) => other !== one)));
            running.push(one);
          }
          await Promise.race(running);
          await settle(context);
          await Promise.all(running);
        },
      ],
      [
        'an object',
        async (start, context) => {
          const running: Record<string, Running> = {};
          for (const item of ITEMS) running[item] = start(item, () => Reflect.deleteProperty(running, item));
          await Promise.race(Object.values(running));
          await settle(context);
          await Promise.all(Object.values(running));
        },
      ],
    ])('stays without a question if `run` joins the rest of %s', async (_title, pool) => {
      await runPool(pool);
      expect([listQuestions(), listUndone()]).toEqual([[], []]);
    });
  });

  describe('whose result a handler has received', () => {
    const wrap = async (call: Promise<string>): Promise<object> => ({ item: await call });
    const wrapped: Use = (winner, loser) => Promise.any([wrap(winner), wrap(loser)]);

    describe.each<[string, Use]>([
      ['an async function', wrapped],
      ['`then`', (winner, loser) => Promise.race([winner, loser.then(String)])],
      ['`finally`', (winner, loser) => Promise.race([winner, loser.finally(String)])],
      ['an inner race', (winner, loser) => Promise.race([winner, Promise.any([wrap(loser), NEVER])])],
      ['a race before a pivot', (...all) => wrapped(...all).then(() => all[2].call(echo, '', PIVOT))],
      [
        'an async function that still runs',
        (winner, loser, { receive }) =>
          Promise.race([winner, (async () => [await loser, await receive('never')])()]),
      ],
      [
        'a called task',
        async (winner, loser, { call }) => {
          await Promise.all([winner, loser]);
          inside = racing(wrapped);
          await call(inner, '');
        },
      ],
    ])('in %s', (_title, use) => {
      test.each([
        ['keep', []],
        ['undo', ['undo tent (completed)']],
      ])('follows the answer %s', async (answer, undone) => {
        await run(racing(use), { 'race-losers': answer, 'inner.race-losers': answer });
        expect(listQuestions()).toHaveLength(1);
        expect(listUndone()).toEqual(undone);
      });
    });

    test('stops the running calls, starts no pivot, and keeps the result while a person decides', async () => {
      const result = await run(
        async (context) => {
          await racing(wrapped)(context);
          void context.call(slow, 'bus').then(() => context.call(book, 'late'), String);
          await context.call(watch, '');
          void context.call(book, 'pivot', PIVOT);
          return 'done';
        },
        { 'race-losers': 'keep' },
      );
      expect([result, log]).toEqual(['done', ['room', 'tent', 'undo bus (unknown)']]);
    });

    test('asks nothing if it has no compensation', async () => {
      await run(async (context) => {
        await Promise.any(['room', 'tent'].map((item) => wrap(context.call(echo, item))));
        await settle(context);
      });
      expect(listQuestions()).toEqual([]);
    });

    test('is undone without a question if `run` returns before its delivery', async () => {
      await run(({ call }) => wrapped(call(book, 'room'), call(book, 'tent'), {} as RunContext));
      expect([listQuestions(), listUndone()]).toEqual([[], [expect.stringContaining('undo tent')]]);
    });
  });

  test('stays if it comes after the pivot', async () => {
    await run(async (context) => {
      await context.call(echo, '', PIVOT);
      await racing((winner, loser) => Promise.race([winner, loser]))(context);
    });
    expect(log).toEqual(['room', 'tent']);
  });

  test('is undone if `run` returns before its delivery, also with a `then`', async () => {
    await run(({ call }) => Promise.race(['room', 'tent'].map((item) => call(book, item).then(String))));
    expect(listUndone()).toEqual([expect.stringContaining('undo tent')]);
  });
});

test.each<[string, Body, string]>([
  ['running', ({ call }) => Promise.any([call(watch, ''), call(slow, 'tent')]), 'unknown'],
  [
    'finished',
    (context) =>
      Promise.any(['room', 'tent'].map((item) => context.call(book, item))).then(() => settle(context)),
    'completed',
  ],
])("the %s loser of a called task is undone before its caller's next step", async (_title, body, outcome) => {
  inside = body;
  await run(({ call }) => call(inner, '').then(() => call(book, 'bus')));
  expect(log.slice(-2)).toEqual([`undo tent (${outcome})`, 'bus']);
});

test('the loser of a called task that has returned under 0.7.0 waits for the end of the task, as its history says', async () => {
  inside = ({ call }) => Promise.any([call(watch, ''), call(slow, 'tent')]);
  await run(({ call }) => call(inner, ''));
  const returned = events.findIndex((event) => event.type === 'stepCompleted' && event.step === 'inner');
  const current = events.slice(0, returned + 1);
  const earlier = JSON.parse(JSON.stringify(current).replace(',"undoesEarly":true', '')) as TaskEvent[];
  expect([current, earlier].map((one) => listFailedWork(foldTask(one), true).length)).toEqual([1, 0]);
});
