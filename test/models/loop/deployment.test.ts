// Changes a model agent between two attempts. No recorded call is made again.
import { readFileSync, writeFileSync } from 'node:fs';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { modelAgent } from '../../../src/models/model-agent';
import type { ModelTool } from '../../../src/models/tools/model-tools';
import { DOWN, attemptsOfEachTest, calling, inOrder, resultsIn } from './attempts';
import { REFUSE_ALL } from '../../support/refuse-all';
import { withKeysByRequest } from '../../support/earlier-data';

const step = attemptsOfEachTest();
let refunds: { input: unknown; key: string }[];
beforeEach(() => {
  refunds = [];
});

const refundTool = (more: Partial<ModelTool> = {}): ModelTool => ({
  description: 'Refunds an order',
  input: z.object({ dollars: z.number() }),
  trusted: true,
  run: (input, { idempotencyKey: key }) => `refund ${refunds.push({ input, key })}`,
  ...more,
});
const clerk = (more: object = {}, tool: Partial<ModelTool> = {}) =>
  modelAgent({
    name: 'clerk',
    description: 'Refunds',
    instructions: 'Refund.',
    model: 'openai/gpt-6-luna',
    tools: { refund: refundTool(tool) },
    ...more,
  });
const refund = (dollars: number) => calling('refund', { dollars });
const inputs = () => refunds.map(({ input }) => input);
const YES = { answers: { '1.approval': 'yes' } };
const asks = (attempt: Promise<unknown>) => expect(attempt).rejects.toMatchObject({ type: 'QuestionAsked' });
const leavesWork = (attempt: Promise<unknown>) =>
  expect(attempt).rejects.toMatchObject({ type: 'WorkIncomplete' });
const fails = (attempt: Promise<unknown>) =>
  expect(attempt).rejects.toMatchObject({ type: 'ModelUnavailable' });

const CHANGES: [string, object, Partial<ModelTool>][] = [
  ['instructions', { instructions: 'Refund. Be polite.' }, {}],
  ['model', { model: 'anthropic/claude-haiku-5-5' }, {}],
  ['function `prompt`', { prompt: () => 'Another start' }, {}],
  ['default in a schema', {}, { input: z.object({ dollars: z.number(), fast: z.boolean().default(true) }) }],
  ['schema that refuses the input', {}, { input: z.object({ cents: z.number() }) }],
];

describe.each(CHANGES)('with a new %s', (_what, agent, tool) => {
  test('a finished tool keeps its result', async () => {
    await fails(step.run(clerk(), inOrder(refund(50), DOWN)));
    const { decisions, usage } = await step.run(clerk(agent, tool), inOrder());
    expect(inputs()).toEqual([{ dollars: 50 }]);
    expect(step.requests.map(resultsIn)).toEqual([['refund 1']]);
    expect(step.requests[0]?.messages[0]?.text).toContain('the task');
    expect(decisions).toEqual([]);
    expect(usage.reduce((sum, { calls }) => sum + calls, 0)).toBe(2);
  });

  test('an approved call runs once, with the approved input', async () => {
    await asks(step.run(clerk({}, { approval: true }), inOrder(refund(50))));
    await step.run(clerk(agent, { approval: true, ...tool }), inOrder(), YES);
    expect(inputs()).toEqual([{ dollars: 50 }]);
    expect(step.requests.map(resultsIn)).toEqual([['refund 1']]);
  });
});

test('new instructions and tools apply from the next call', async () => {
  await fails(step.run(clerk(), inOrder(refund(50), DOWN)));
  await step.run(clerk({ instructions: 'Be polite.', tools: { credit: refundTool() } }), inOrder());
  expect(step.requests).toMatchObject([
    { system: expect.stringMatching(/^Be polite/), tools: [{ name: 'credit' }] },
  ]);
});

test('the model learns that an interrupted call of a tool that is gone may have had its effect', async () => {
  const stop = new AbortController();
  const run = (): Promise<never> => {
    stop.abort();
    return Promise.reject(stop.signal.reason as Error);
  };
  const before = clerk({ tools: { refund: { ...refundTool(), run } } });
  await expect(step.run(before, inOrder(refund(5)), { signal: stop.signal })).rejects.toBeInstanceOf(Error);
  await leavesWork(step.run(clerk({ tools: {} }), inOrder()));
  expect(step.requests.map(resultsIn)).toEqual([[expect.stringContaining('so it may have had its effect')]]);
});

test('a tool that is gone keeps its result, and gives the model an error if it has none', async () => {
  const both = { tools: { refund: refundTool(), credit: refundTool({ approval: true }) } };
  const toolCalls = ['refund', 'credit'].map((name) => ({ name, input: { dollars: 5 } }));
  await asks(step.run(clerk(both), inOrder({ kind: 'answer', toolCalls })));
  await leavesWork(step.run(clerk({ tools: {} }), inOrder(), { answers: { '2.approval': 'yes' } }));
  expect(refunds).toHaveLength(1);
  expect(step.requests.map(resultsIn)).toEqual([['refund 1', 'The tool credit no longer exists']]);
  expect(step.requests[0]?.tools).toEqual([]);
});

test.each([
  ['always', true],
  ['by a function', () => true],
])('a refusal stands after the approval is removed: %s', async (_how, approval) => {
  await asks(step.run(clerk({}, { approval }), inOrder(refund(50))));
  await step.run(clerk(), inOrder(), { answers: { '1.approval': 'no' } });
  expect(refunds).toEqual([]);
  expect(resultsIn(step.requests[0])).toEqual([expect.stringContaining('A person refused')]);
});

test('an approved input keeps its random default and its dates', async () => {
  let made = 0;
  const input = z.object({
    on: z.string().transform((day) => new Date(day)),
    id: z.number().default(() => (made += 1)),
  });
  const agent = clerk({}, { approval: true, input });
  await asks(step.run(agent, inOrder(calling('refund', { on: '2027-01-02' }))));
  const approved = made;
  await step.run(agent, inOrder(), YES);
  expect(inputs()).toEqual([{ on: new Date('2027-01-02'), id: approved }]);
  expect(made).toBeGreaterThan(approved);
});

test('equal calls of a repeatable tool have their own keys, in every attempt', async () => {
  const agent = clerk({}, { repeatable: true });
  await fails(step.run(agent, inOrder(refund(5), refund(5), DOWN)));
  await step.run(agent, inOrder(refund(5)));
  expect(refunds.map(({ key }) => key.slice(-2))).toEqual(['-1', '-2', '-3']);
  expect(resultsIn(step.requests.at(-1))).toEqual(['refund 1', 'refund 2', 'refund 3']);
});

test('an effect inside an interrupted tool is kept', async () => {
  const run =
    (failing: boolean): ModelTool['run'] =>
    async (input, { once }) => {
      await once('refund', () => refunds.push({ input, key: '' }));
      if (failing) throw ApplicationFailure.retryable('the disk is full', 'DiskFull');
    };
  await expect(step.run(clerk({}, { run: run(true) }), inOrder(refund(5)))).rejects.toThrow('disk');
  await step.run(clerk({ instructions: 'Be polite.' }, { run: run(false) }), inOrder());
  expect(refunds).toHaveLength(1);
});

test('the transcript keeps trust, decisions and the count of steps', async () => {
  const tools = {
    refund: refundTool(),
    read: refundTool({ effect: 'read', trusted: false, run: () => 'a page' }),
  };
  const first = inOrder(calling('read', { dollars: 1 }), refund(1), DOWN);
  await fails(step.run(clerk({ tools, maxSteps: 4 }), first, { answers: REFUSE_ALL }));
  const trusting = { ...tools, read: { ...tools.read, trusted: true } };
  const { decisions } = await step.run(clerk({ tools: trusting, maxSteps: 4 }), inOrder(refund(2)), {
    answers: REFUSE_ALL,
  });
  expect(refunds).toEqual([]);
  expect(decisions.map(({ type }) => type)).toEqual(['toolRefused', 'toolRefused', 'toolsEnded']);
  expect(step.requests.map((request) => request.tools.length)).toEqual([2, 0]);
});

test('a result stays untrusted if its tool becomes trusted', async () => {
  const tools = (trusted: boolean) => ({
    read: refundTool({ effect: 'read', trusted, run: () => 'a page' }),
    ask: refundTool({ approval: true, run: () => 'asked' }),
    refund: refundTool(),
  });
  const toolCalls = ['read', 'ask'].map((name) => ({ name, input: { dollars: 1 } }));
  await asks(step.run(clerk({ tools: tools(false) }), inOrder({ kind: 'answer', toolCalls })));
  await step.run(clerk({ tools: tools(true) }), inOrder(refund(5)), {
    answers: { '2.approval': 'yes', '3.approval': 'no' },
  });
  expect(resultsIn(step.requests[0])[0]).toMatch(/^<untrusted/);
  expect(refunds).toEqual([]);
});

test('a `maxSteps` below the steps so far leaves one call, without tools', async () => {
  await fails(step.run(clerk(), inOrder(refund(1), refund(2), refund(3), DOWN)));
  await leavesWork(step.run(clerk({ maxSteps: 2 }), inOrder()));
  expect(step.requests.map(({ tools }) => tools)).toEqual([[]]);
});

test('the transcript keeps the count of repairs', async () => {
  const agent = clerk({ output: z.object({ ok: z.boolean() }) });
  await fails(step.run(agent, inOrder('no', 'no', DOWN)));
  await expect(step.run(agent, () => 'no')).rejects.toThrow('after 2 repairs');
  expect(step.requests).toHaveLength(1);
});

test('a long result and a long input are stored once', async () => {
  const tool = {
    input: z.object({ text: z.string() }),
    trusted: false,
    run: () => ({ page: `OUT${'x'.repeat(999)}` }),
  };
  await step.run(clerk({}, tool), inOrder(calling('refund', { text: `IN${'y'.repeat(999)}` })));
  expect([step.countStored('OUTx'), step.countStored('INy')]).toEqual([1, 1]);
});

test('the first answer stands, both calls are charged, and the superseded attempt starts no tool', async () => {
  const gates = { first: (): void => undefined, second: (): void => undefined };
  let late: Promise<unknown> | undefined;
  const current = new Promise<Awaited<ReturnType<typeof step.run>>>((resolve) => {
    late = step
      .run(clerk(), async () => {
        resolve(
          step.run(clerk(), async ({ turn }) => {
            if (turn > 1) return 'done';
            gates.first();
            await late;
            expect(refunds).toEqual([]);
            return refund(60);
          }),
        );
        await new Promise<void>((open) => (gates.first = open));
        return refund(50);
      })
      .catch((error: unknown) => error);
  });
  const { usage } = await current;
  expect(await late).toMatchObject({ type: 'HandedBack' });
  expect(inputs()).toEqual([{ dollars: 50 }]);
  expect(usage).toMatchObject([{ calls: 3, unseen: 1 }]);
});

describe('a step of an earlier release', () => {
  /** Runs an attempt that finds calls by their requests, and removes all that format 4 adds to its entries. */
  async function inEarlierRelease(attempt: () => Promise<unknown>): Promise<void> {
    const before = step.files();
    await withKeysByRequest(attempt);
    for (const file of step.files().filter((name) => /begun-\d+$/.test(name) && !before.includes(name))) {
      const { call, kind, name, try: number, by, id, reserves } = JSON.parse(readFileSync(file, 'utf8'));
      writeFileSync(file, JSON.stringify({ call, kind, name, try: number, by, id, reserves }));
    }
  }

  test.each([...CHANGES, ['list of tools', { tools: { credit: refundTool() } }, {}] as (typeof CHANGES)[0]])(
    'continues with a new %s',
    async (_what, agent, tool) => {
      await inEarlierRelease(() => fails(step.run(clerk(), inOrder(refund(5), refund(6), DOWN))));
      await fails(step.run(clerk(agent, tool), inOrder(DOWN)));
      const { decisions } = await step.run(clerk(agent, tool), inOrder());
      expect(inputs()).toEqual([{ dollars: 5 }, { dollars: 6 }]);
      expect(
        step.requests.map((request) =>
          resultsIn(request)
            .join()
            .match(/refund \d/g),
        ),
      ).toEqual([['refund 1', 'refund 2']]);
      expect(decisions).toEqual([]);
    },
  );

  test('does not run a call that was rejected then', async () => {
    const strict = clerk({}, { input: z.object({ dollars: z.int() }) });
    await inEarlierRelease(() => fails(step.run(strict, inOrder(refund(49.5), refund(50), DOWN))));
    // The earlier release has made the write, so the limit does not fail the step.
    await step.run(clerk({ maxSteps: 1 }), inOrder());
    expect(inputs()).toEqual([{ dollars: 50 }]);
    expect(step.requests.map(resultsIn)).toEqual([['The tool refund was not run', 'refund 1']]);
  });

  test('repeats nothing after old and new workers have taken turns', async () => {
    await withKeysByRequest(() => fails(step.run(clerk(), inOrder(refund(1), DOWN))));
    await inEarlierRelease(() => fails(step.run(clerk(), inOrder(refund(2), refund(3), DOWN))));
    await step.run(clerk(), inOrder());
    expect(step.requests.map(resultsIn)).toEqual([['refund 1', 'refund 2', 'refund 3']]);
    expect(refunds).toHaveLength(3);
  });

  test('keeps the names of its question and its keys', async () => {
    const agent = (instructions: string) => clerk({ instructions }, { approval: true, repeatable: true });
    await inEarlierRelease(() => asks(step.run(agent('Refund.'), inOrder(refund(5), refund(5)), YES)));
    const answers = { ...YES.answers, '1-2.approval': 'yes', '1-3.approval': 'yes' };
    await fails(step.run(agent('Be polite.'), inOrder(DOWN), { answers }));
    await step.run(agent('Be polite.'), inOrder(refund(5)), { answers });
    expect(refunds.map(({ key }) => key.slice(-2))).toEqual(['-1', '-2', '-3']);
  });
});
