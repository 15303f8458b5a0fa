// A step that runs again doubles no note and reads what it has read before. The limits are the same in each attempt.
import { Gates } from '../../support/gates';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { RUNNERS } from './runners';
import { type Act, QUICK_RETRY, READ, TEAM, acting, colleague, listener, posting } from './team';
import { type Context, readValues, replying, running, use, worker } from './team';

let cadre: ServerCadre;

beforeAll(async () => {
  cadre = await startServerCadre(TEAM.agents, { tasks: TEAM.tasks });
});
afterAll(() => cadre.close());

function failOnce({ attempt }: Context): void {
  if (attempt === 1) throw new Error('Try again');
}

/** Resolves to `posted`, or to the type of the error. */
function tryPost({ board }: Context, value: unknown): Promise<string> {
  return board.post(value).then(
    () => 'posted',
    (error: { type: string }) => error.type,
  );
}

/** Returns a text whose JSON has `bytes` bytes. */
const textOf = (bytes: number, start: unknown = ''): string => String(start).padEnd(bytes - 2, '.');

describe.each(Object.entries(RUNNERS))('in %s', (_place, runner) => {
  const run = (input: string): Promise<unknown> => runner(cadre.client, 'main', input);
  function act(work: Act, who = worker): Promise<unknown> {
    const input = acting(work);
    return run(running(({ call }) => call(who, input, { policy: QUICK_RETRY })));
  }

  test.concurrent('a retry doubles no note, repeats its reads and pays no call again', async () => {
    let paid = 0;
    const reads = await act(async (context) => {
      await context.board.post({ a: 1, b: 2 });
      const before = await readValues(context);
      await context.calls.run({
        kind: 'model',
        name: 'test/model',
        request: before,
        run: async () => ++paid,
      });
      await context.board.post('later');
      await context.board.post({ b: 2, a: 1 });
      failOnce(context);
      return { before, after: await readValues(context), paid };
    });
    expect(reads).toEqual({ before: [{ a: 1, b: 2 }], after: [{ a: 1, b: 2 }, 'later'], paid: 1 });
  });

  test.concurrent('a retry reads a note that was withdrawn since, and then the board without it', async () => {
    const gates = new Gates();
    const author = posting('withdrawn', async () => {
      gates.open('posted');
      await gates.pass('read');
      throw new Error('It has failed');
    });
    const reader = acting(async (context) => {
      await gates.pass('posted');
      const before = await readValues(context);
      gates.open('read');
      await gates.pass('failed');
      failOnce(context);
      return { before, after: await readValues(context) };
    });
    const notify = acting(() => gates.open('failed'));
    const task = running(async ({ call }) => {
      const failing = call(colleague, author, { policy: { retry: { maximumAttempts: 1 } } });
      const notified = failing.catch(() => call(colleague, notify));
      return (await Promise.all([call(worker, reader, { policy: QUICK_RETRY }), notified]))[0];
    });
    expect(await run(task)).toEqual({ before: ['withdrawn'], after: [] });
  });

  const CALLBACKS: Record<string, (context: Context, work: () => Promise<unknown>) => Promise<unknown>> = {
    once: ({ once }, work) => once('effect', work),
    'calls.run': ({ calls }, work) => calls.run({ kind: 'tool', name: 'look', request: {}, run: work }),
    'context.tool': ({ tool }, work) => tool('look', work)(null),
  };
  test.concurrent.each(Object.entries(CALLBACKS))(
    'a read in %s shifts no later read',
    async (_name, record) => {
      const reads = await act(async (context) => {
        const inside = await record(context, () => context.board.post(1).then(() => readValues(context)));
        await context.board.post(2);
        const outside = await readValues(context);
        await context.board.post(3);
        failOnce(context);
        return [inside, outside, await readValues(context)];
      });
      expect(reads).toEqual([[1], [1, 2], [1, 2, 3]]);
    },
  );

  test.concurrent('an agent that delegates between reads gets the same ones in each run', async () => {
    const posts = [posting('a'), posting('b')];
    const reads = await act(async (context) => {
      const all = [await readValues(context)];
      for (const post of posts) all.push(await context.call(colleague, post).then(() => readValues(context)));
      return all;
    });
    expect(reads).toEqual([[], ['a'], ['a', 'b']]);
  });

  test.concurrent('parallel branches that delegate and read get the same notes in each run', async () => {
    const [a, b, last] = [posting('a'), posting('b'), posting('last')];
    const runs: unknown[] = [];
    await act(async (context) => {
      const slow = async (): Promise<unknown> => {
        await context.call(colleague, a);
        await context.call(colleague, b);
        return readValues(context);
      };
      const quick = async (): Promise<unknown> => {
        await context.once('effect', () => null);
        const notes = await readValues(context);
        runs.push(notes);
        return notes;
      };
      await Promise.all([slow(), quick()]);
      return context.call(colleague, last);
    });
    expect(new Set(runs.map(String)).size).toBe(1);
  });

  test.concurrent("a tool's read is recorded as its result", async () => {
    let reads = 0;
    const tool = posting('of the tool', (context) => (reads++, readValues(context)));
    let hasFailed = false;
    const model = replying(({ turn, messages }) => {
      if (turn === 1) return use('run', { key: tool });
      if (hasFailed) return messages.at(-1)?.text ?? '';
      hasFailed = true;
      return { kind: 'error', status: 500, message: 'Try again' };
    });
    const answer = await run(running(({ call }) => call(listener, model, { policy: QUICK_RETRY })));
    expect({ answer, reads }).toEqual({ answer: '["of the tool"]', reads: 1 });
  });

  test.concurrent('a note has up to 8 KiB, and a board 128 KiB, also in a retry', async () => {
    const attempts: string[][] = [];
    await act(async (context) => {
      const results = [await tryPost(context, textOf(8193)), await tryPost(context, 'é'.repeat(4096))];
      for (let index = 0; index < 16; index += 1) results.push(await tryPost(context, textOf(8192, index)));
      attempts.push([...results, await tryPost(context, 1)]);
      failOnce(context);
    });
    const expected = ['BoardFull', 'BoardFull', ...Array<string>(16).fill('posted'), 'BoardFull'];
    expect(attempts).toEqual([expected, expected]);
  });

  test.concurrent('steps that post at once get 500 notes in, and BoardFull for the others', async () => {
    const flood = acting((context) =>
      Promise.all(Array.from({ length: 26 }, (_, index) => tryPost(context, index))),
    );
    const task = running(async ({ call }) => {
      const results = await Promise.all(Array.from({ length: 20 }, () => call(worker, flood)));
      const count = (result: string): number => results.flat().filter((one) => one === result).length;
      const notes = (await call(worker, READ)) as unknown[];
      return { posted: count('posted'), refused: count('BoardFull'), notes: notes.length };
    });
    expect(await run(task)).toEqual({ posted: 500, refused: 20, notes: 500 });
  });

  test.concurrent('a value that is not JSON is refused', async () => {
    const circle: unknown[] = [];
    circle.push(circle);
    const values = [undefined, () => 1, 1n, Number.NaN, new Map([[1, 2]]), [undefined], circle];
    const results = await act((context) => Promise.all(values.map((value) => tryPost(context, value))));
    expect(results).toEqual(values.map(() => 'InputInvalid'));
  });

  test.concurrent('unusual JSON comes back unchanged, and a reader cannot change it', async () => {
    const values = [
      'null',
      'false',
      '0',
      '""',
      '"\\ud800"',
      '{"__proto__":{"a":1}}',
      '{"$output":"a"}',
      '[[]]',
    ];
    const texts = await act(async (context) => {
      for (const json of values) await context.board.post(JSON.parse(json));
      ((await readValues(context)).at(-1) as unknown[]).push('changed');
      return (await readValues(context)).map((value) => JSON.stringify(value));
    });
    expect(texts).toEqual(values);
  });

  test.concurrent('a post that is not awaited leaves the task intact', async () => {
    expect(await act(({ board }) => (void board.post('late').catch(() => undefined), 'done'))).toBe('done');
  });
});
