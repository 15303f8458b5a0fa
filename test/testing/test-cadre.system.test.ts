// Tests `cadre/testing`: an agent alone, and a team on a server that skips waiting times.
import { TestWorkflowEnvironment } from '@temporalio/testing';
import { z } from 'zod';
import { defineAgent } from '../../src/activities/define-agent';
import { taskAccount } from '../../src/core/budget/budget';
import { modelAgent } from '../../src';
import { cacheFolder } from '../../src/storage/folders';
import { TestCadre, callAgent } from '../../src/testing';
import { fetchTestServerBinary } from '../../src/workers/local-server';
import { modelOfFile } from '../models/scripted';
import { agent, step } from '../support/agents';

const model = modelOfFile();

const shout = defineAgent({
  name: 'shout',
  description: 'says it louder',
  input: z.object({ text: z.string() }),
  output: z.object({ text: z.string() }),
  act: ({ text }) => ({ text: text.toUpperCase() }),
});

const late = agent(
  'late',
  (_input, { attempt }) => (attempt === 1 ? Promise.reject(new Error('not yet')) : null),
  {
    policy: { retry: { initialInterval: '1 day' } },
  },
);

describe('callAgent', () => {
  test('returns the typed output', async () => {
    const { output } = await callAgent(shout, { text: 'hello' });
    expect(output.text).toBe('HELLO');
  });

  test('rejects with the failure of the activity', async () => {
    await expect(callAgent(shout, { text: 7 } as unknown as { text: string })).rejects.toMatchObject({
      type: 'AgentInputInvalid',
      message: expect.stringContaining('text') as string,
    });
  });

  test('passes the attempt and texts of the test to the agent', async () => {
    const spy = agent('spy', (_input, { attempt, goal, instruction, lastCheckpoint }) => ({
      attempt,
      goal,
      instruction,
      lastCheckpoint,
    }));
    const options = { attempt: 2, goal: 'g', instruction: 'i', lastCheckpoint: { page: 1 } };
    expect((await callAgent(spy, undefined, options)).output).toEqual(options);
  });

  test('collects each checkpoint once, in order, however often the attempt reports', async () => {
    const { checkpoints } = await callAgent(
      agent('pages', (_input, { checkpoint, heartbeat }) => {
        heartbeat();
        checkpoint(1);
        heartbeat();
        heartbeat();
        checkpoint(2);
      }),
      undefined,
      { attempt: 2, lastCheckpoint: 0 },
    );
    expect(checkpoints).toEqual([1, 2]);
  });

  test('returns the whole of a large output', async () => {
    expect(
      (
        await callAgent(
          agent('large', () => 'x'.repeat(1e6)),
          undefined,
        )
      ).output,
    ).toHaveLength(1e6);
  });

  test('accepts the caller’s own artifact store', async () => {
    const kept = new Map<string, Uint8Array>();
    const artifacts = {
      put: async (content: Uint8Array) => {
        kept.set('one', content);
        return { artifact: 'one', bytes: content.length };
      },
      get: async () => kept.get('one') ?? new Uint8Array(),
      record: async (_name: string, content: Uint8Array) => content,
      recall: async () => undefined,
    };
    const keeps = agent('keeps', async (_input, context) => context.artifacts.put(Buffer.from('kept')));
    expect((await callAgent(keeps, undefined, { artifacts })).output).toEqual({ artifact: 'one', bytes: 4 });
  });
});

test('without a test server on this machine, TestCadre names the command to install one', async () => {
  const { CADRE_TEST_SERVER_BINARY: given, CADRE_CACHE: cache } = process.env;
  delete process.env['CADRE_TEST_SERVER_BINARY'];
  process.env['CADRE_CACHE'] = '/nowhere';
  try {
    await expect(TestCadre.create({ agents: [] })).rejects.toMatchObject({
      type: 'ServerUnavailable',
      message: expect.stringContaining('Run `npx --no-install cadre server --fetch` once') as string,
    });
  } finally {
    delete process.env['CADRE_CACHE'];
    Object.assign(process.env, {
      ...(given === undefined ? {} : { CADRE_TEST_SERVER_BINARY: given }),
      ...(cache === undefined ? {} : { CADRE_CACHE: cache }),
    });
  }
});

describe('TestCadre', () => {
  const HOUR = 3_600_000;
  const DAY = 24 * HOUR;
  const DAILY_CALLS = 5;
  let cadre: TestCadre;
  beforeAll(async () => {
    cadre = await TestCadre.create({
      agents: [
        shout,
        agent(
          'patient',
          (_input, { attempt }) => {
            if (attempt < 5) throw new Error('not yet');
            return attempt;
          },
          { policy: { retry: { maximumAttempts: 5, initialInterval: '1 day' } } },
        ),
        late,
        modelAgent({
          name: 'capped',
          description: 'has a daily budget',
          instructions: 'Answer.',
          model: 'openai/gpt-6-luna',
          budget: { calls: DAILY_CALLS },
        }),
        agent('pooled', () => 'in the pool', { pool: 'gpu' }),
      ],
    });
  });
  afterAll(() => cadre.close());

  test('runs a team with waits of days in seconds', async () => {
    const { outputs } = await cadre.run({ goal: 'wait', plan: { steps: [step('a', 'patient')] } });
    expect(outputs).toEqual({ a: 5 });
  });

  test('also runs the pools of its agents', async () => {
    const { outputs } = await cadre.run({ goal: 'pool', plan: { steps: [step('a', 'pooled')] } });
    expect(outputs).toEqual({ a: 'in the pool' });
  });

  test('reads the budget of a task', async () => {
    const plan = { steps: [step('a', 'shout', { input: { text: 'hi' } })] };
    const task = await cadre.client.start({ goal: 'shout', plan, budget: { steps: 5 } });
    await task.result();
    const { state } = await cadre.client.budgets.read(taskAccount((await task.describe()).state.root));
    expect(state).toMatchObject({ limits: { steps: 5 }, reserved: { steps: 1 } });
  });

  test('closes an idle budget, and reopens it with its usage', async () => {
    const input = { text: 'hi' };
    const steps = [
      step('a', 'shout', { input }),
      step('b', 'shout', { input, needs: ['a'] }),
      step('c', 'shout', { input, needs: ['b'] }),
    ];
    const task = await cadre.client.start({ goal: 'shout', plan: { steps }, budget: { steps: 1 } });
    await expect(task.result()).rejects.toMatchObject({ type: 'BudgetReached' });
    const account = taskAccount((await task.describe()).state.root);
    await cadre.client.temporal.workflow.result((await cadre.client.budgets.read(account)).workflow);
    expect(await cadre.client.budgets.read(account)).toMatchObject({
      running: false,
      state: { reserved: { steps: 1 } },
    });
    const resumed = await task.resume({ budget: { steps: 2 } });
    await expect(resumed.result()).rejects.toMatchObject({ type: 'BudgetReached' });
    expect((await cadre.client.budgets.read(account)).state.reserved.steps).toBe(2);
  });

  test('does not skip to the next day after a task, so a daily budget holds across tasks', async () => {
    model.becomes(() => 'done');
    const { environment } = cadre;
    // Start in the morning, so that the test cannot reach midnight in real time.
    await environment.sleep(DAY - ((await environment.currentTimeMs()) % DAY) + 6 * HOUR);
    const start = await environment.currentTimeMs();
    const run = (): Promise<unknown> => cadre.run({ goal: 'spend', plan: { steps: [step('a', 'capped')] } });
    for (let task = 0; task < DAILY_CALLS; task += 1) await run();
    await expect(run()).rejects.toMatchObject({ type: 'BudgetReached' });
    expect((await environment.currentTimeMs()) - start).toBeLessThan(HOUR);
  });

  test('the clock passes the end of a task by at most a tenth of the skipped time', async () => {
    const start = await cadre.environment.currentTimeMs();
    await cadre.run({ goal: 'wait', plan: { steps: [step('a', 'late')] } });
    const days = ((await cadre.environment.currentTimeMs()) - start) / DAY;
    expect(days).toBeGreaterThanOrEqual(1);
    expect(days).toBeLessThan(1.11);
  });

  test('can use the caller’s own environment, and leaves it running', async () => {
    const { environment } = cadre;
    const other = await TestCadre.create({ agents: [shout], environment });
    const { outputs } = await other.run({
      goal: 'shout',
      plan: { steps: [step('a', 'shout', { input: { text: 'hi' } })] },
    });
    expect(outputs).toEqual({ a: { text: 'HI' } });
    await other.close();
    const { outputs: still } = await cadre.run({ goal: 'pool', plan: { steps: [step('a', 'pooled')] } });
    expect(still).toEqual({ a: 'in the pool' });
  });

  test('skips time in an environment of @temporalio/testing', async () => {
    const path = await fetchTestServerBinary({
      cacheFolder: cacheFolder(),
      say: () => undefined,
      atHand: true,
    });
    const environment = await TestWorkflowEnvironment.createTimeSkipping({
      server: { executable: { type: 'existing-path', path }, startupTimeout: '1 minute' },
    });
    try {
      const start = await environment.currentTimeMs();
      const other = await TestCadre.create({ agents: [late], environment });
      await other.run({ goal: 'wait', plan: { steps: [step('a', 'late')] } }).finally(() => other.close());
      expect((await environment.currentTimeMs()) - start).toBeGreaterThanOrEqual(DAY);
    } finally {
      await environment.teardown();
    }
  });
});
