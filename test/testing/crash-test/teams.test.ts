// `crashTest` with parallel steps, delegation, models, tools, budgets, pivots and questions.
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { type RunContext, defineAgent, defineTask, modelAgent } from '../../../src';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { type CrashTestOptions, crashTest } from '../../../src/testing/crash-test/crash-test';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { Bank, TRIP, common, configOf, confirm, payAgent } from './trip';
import type { ToolContext } from '../../../src/models/tools/tool-types';

const bank = new Bank();
const pay = payAgent(bank);
jest.setTimeout(120_000);

function testRun(
  run: (context: RunContext) => unknown,
  agents: AnyAgent[],
  options: Partial<CrashTestOptions>,
) {
  const task = defineTask({ ...TRIP, run: (_city, context) => run(context) });
  return crashTest('trip', 'Oslo', { config: configOf(task, ...agents), ...bank.expects(1), ...options });
}

test('parallel steps and the delegates of an agent are crashed and undone', async () => {
  const lead = defineAgent({ ...common, name: 'lead', act: (city, { call }) => call(pay, city) });
  const names: string[] = [];
  const report = await testRun(({ call }) => Promise.all([call(lead, 'a'), call(pay, 'b')]), [lead, pay], {
    check: (end) => names.push(end.schedule) && bank.expects(2).check(end),
  });
  expect(report).toMatchObject({ waiting: [], unreached: [] });
  expect(names).toEqual(
    expect.arrayContaining(['crash@lead.pay/ledger.settle:before', 'fail@lead/act:before#2']),
  );
});

test('code of a crashed attempt ends before the next worker starts, and its `finally` does not run', async () => {
  const log: string[] = [];
  const work = async (name: string): Promise<string> => {
    await delay(20);
    await delay(20);
    log.push(name);
    return name;
  };
  let onSlow = (): void => undefined;
  const slowStarted = new Promise<void>((resolve) => (onSlow = resolve));
  const slow = defineAgent({
    ...common,
    name: 'slow',
    act(_text, { attempt }) {
      onSlow();
      return work(`slow ${attempt}`);
    },
  });
  const fast = defineAgent({
    ...common,
    name: 'fast',
    async act(text, { once, attempt }) {
      log.push(`start ${attempt}`);
      await slowStarted;
      try {
        await Promise.all([work(`side ${attempt}`), once('effect', () => text)]);
        return text;
      } finally {
        log.push(`finally ${attempt}`);
      }
    },
  });
  const options = { only: 'crash@fast/ledger.settle:after', check: () => true };
  await testRun(({ call }) => Promise.all([call(slow, ''), call(fast, '')]), [slow, fast], options);
  // The second attempts of the two agents have no order.
  const first = log.slice(
    0,
    log.findIndex((entry) => entry.endsWith('2')),
  );
  expect(first.sort()).toEqual(['side 1', 'slow 1', 'start 1']);
  expect(log).not.toContain('finally 1');
  log.length = 0;
  await testRun(({ call }) => call(fast, ''), [fast], options);
  expect(log).toEqual(['start 1', 'side 1', 'start 2', 'side 2', 'finally 2']);
});

test('a pivot that fails after it ran waits for a person', async () => {
  const { waiting } = await testRun(({ call }) => call(pay, '', { kind: 'pivot' }), [pay], {});
  expect(waiting.map(({ schedule }) => schedule)).toEqual(['fail@pay/act:after']);
});

test('a question needs an answer', async () => {
  const run = async ({ call, ask }: RunContext): Promise<string> => call(pay, (await ask('Where?')).answer);
  await expect(testRun(run, [pay], {})).rejects.toMatchObject({ type: 'QuestionAsked' });
  expect(await testRun(run, [pay], { answers: { ask: 'Oslo' } })).toMatchObject({ waiting: [] });
});

test('a task that fails without faults passes only with `expectedOutcome`', async () => {
  const run = async ({ call }: RunContext): Promise<string> => call(confirm, await call(pay, ''));
  const budget = { steps: 1 };
  await expect(testRun(run, [pay, confirm], { budget })).rejects.toMatchObject({
    schedule: 'none',
    cause: { type: 'BudgetReached' },
  });
  const { passed } = await testRun(run, [pay, confirm], { budget, expectedOutcome: 'failed' });
  expect(passed).toBeGreaterThan(10);
});

test('unlimited attempts and an agent that never ends fail the test', async () => {
  const policy = { retry: { maximumAttempts: Infinity } };
  const broken = defineAgent({
    ...common,
    name: 'broken',
    policy,
    act: () => Promise.reject(new Error('no')),
  });
  await expect(testRun(({ call }) => call(broken, ''), [broken], {})).rejects.toThrow(
    '`broken` failed 100 times',
  );
  const stuck = defineAgent({ ...common, name: 'stuck', act: () => new Promise<string>(() => undefined) });
  await expect(testRun(({ call }) => call(stuck, ''), [stuck], { timeLimit: 20 })).rejects.toThrow(
    'did not end within 20 ms',
  );
});

test('the reservation of a lost call uses up a budget without a real wait', async () => {
  const reserves = { calls: 1, tokens: 10, microUsd: 0 };
  const caller = defineAgent({
    ...common,
    name: 'caller',
    act: (text, { calls }) =>
      calls.run({ kind: 'model', name: 'acme/one', request: text, reserves, run: async () => text }),
  });
  const ends: Record<string, unknown> = {};
  await testRun(({ call }) => call(caller, ''), [caller], {
    budget: { calls: 1 },
    check: ({ schedule, error }) => void (ends[schedule] = error),
  });
  expect(ends['crash@caller/call.record:before']).toMatchObject({ type: 'BudgetReached' });
  expect(ends).toHaveProperty(['crash@caller/call.record:after'], undefined);
});

describe('a model agent', () => {
  const environment = { ...process.env };
  let model: ScriptedModel;
  beforeEach(async () => {
    model = await ScriptedModel.start(
      ({ turn }) =>
        turn > 1 ? 'paid' : { kind: 'answer', toolCalls: [{ name: 'pay', input: { input: 'Oslo' } }] },
      { strict: true },
    );
    Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any' });
  });
  afterEach(async () => {
    process.env = { ...environment };
    await model.close();
  });
  const clerk = { name: 'clerk', description: 'For tests', instructions: 'Pay.', model: 'openai/gpt-6-luna' };

  function testTool(run: (context: ToolContext) => unknown) {
    const tool = {
      description: 'Pays',
      input: z.object({ input: z.string() }),
      run: (_input: unknown, context: ToolContext) => run(context),
    };
    const agent = modelAgent({ ...clerk, tools: { pay: tool } });
    return testRun(({ call }) => call(agent, 'Oslo'), [agent], {
      budget: { calls: 10 },
      check: ({ outcome }) => outcome !== 'completed' || bank.charges.length === 1,
    });
  }

  test('fails if its tool has no `once`', async () => {
    await expect(testTool(({ idempotencyKey }) => bank.charge(idempotencyKey))).rejects.toMatchObject({
      description: expect.stringContaining('died after the tool `pay` in `clerk` ran and before its result'),
      fix: expect.stringContaining('the tool `pay` in `context.once`'),
    });
  });

  test('passes if its tool has `once`, and asks the model only in the first run', async () => {
    const report = await testTool(({ once, idempotencyKey: key }) =>
      once('charge', () => bank.charge(key), {
        reconcile: async () => (bank.has(key) ? { done: true, result: key } : { done: false }),
      }),
    );
    expect(report).toMatchObject({ waiting: [], unreached: [], modelRequests: 2 });
    expect(report.passed).toBeGreaterThan(20);
    expect(model.calls).toHaveLength(2);
  });

  test('passes with a delegate', async () => {
    const agent = modelAgent({ ...clerk, agents: [pay] });
    expect(await testRun(({ call }) => call(agent, 'Oslo'), [agent], {})).toMatchObject({
      waiting: [],
      unreached: [],
    });
    expect(model.calls).toHaveLength(2);
  });
});
