// Votes on the time-skipping server, and the cost of the calls that a vote or a cancellation aborts.
import { z } from 'zod';
import { defineTask, modelAgent } from '../../src';
import { taskAccount } from '../../src/core/budget/budget';
import { USAGE_MEMO } from '../../src/core/naming/names';
import { usageOf } from '../../src/core/task/usage';
import { totalOf } from '../../src/core/budget/usage';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { TestCadre } from '../../src/testing';
import { modelOfFile } from '../models/scripted';
import { agent, step } from '../support/agents';
import { until } from '../support/cli';

jest.setTimeout(180_000);

const model = modelOfFile();
const VOTES = 10;
const SHIP = { kind: 'answer', output: { choice: 'ship', reason: 'It is ready.' } } as const;
const voters = ['first', 'second', 'third'].map((name) =>
  modelAgent({
    name,
    description: 'Votes',
    model: 'openai/gpt-6-luna',
    instructions: `Voter ${name}.`,
    output: z.object({ choice: z.enum(['ship', 'wait']), reason: z.string() }),
  }),
);
const release = defineTask({
  name: 'release',
  description: 'Votes',
  input: z.object({}),
  run: (_input, { call }) => call(voters, 'Ship it?', { choices: ['ship', 'wait'] }),
});
const late = agent(
  'late',
  (_input, { attempt }) => (attempt > 1 ? 'done' : Promise.reject(new Error('not yet'))),
  {
    policy: { retry: { initialInterval: '1 day' } },
  },
);

let team: TestCadre;
beforeAll(async () => {
  team = await TestCadre.create({ agents: [...voters, late], tasks: [release] });
});
afterAll(() => team.close());

const isThird = (request: unknown): boolean => JSON.stringify(request).includes('Voter third.');

/** Expects one estimate, and the same figure in the cost, the events, the memo and the budget. */
async function expectOneEstimate(task: TaskHandle<unknown>, calls: number): Promise<void> {
  const { total } = await task.cost();
  expect(total).toMatchObject({ calls, unseen: 1 });
  const amount = { calls, tokens: total.tokens, microUsd: total.microUsd };
  const { state } = await task.describe();
  expect(totalOf(usageOf(state))).toEqual(amount);
  const { memo } = await team.client.temporal.workflow.getHandle(task.id).describe();
  expect(totalOf(Object.values(memo?.[USAGE_MEMO] as object).flat())).toEqual(amount);
  const readAccount = async () => (await team.client.budgets.read(taskAccount(state.root))).state;
  await until(async () => (await readAccount()).used.calls === calls);
  expect(await readAccount()).toMatchObject({ used: amount, reserved: { tokens: 0 }, unseen: { tokens: 0 } });
}

test('many votes in a row end, and time is still skipped afterwards', async () => {
  model.becomes(() => SHIP);
  for (let vote = 0; vote < VOTES; vote += 1)
    expect(await (await team.client.start('release', {})).result()).toMatchObject({ choice: 'ship' });
  const { outputs } = await team.run({ goal: 'wait', plan: { steps: [step('a', 'late')] } });
  expect(outputs).toEqual({ a: 'done' });
});

test('a withdrawn ballot has the same estimated cost in every report', async () => {
  model.calls.length = 0;
  model.becomes(async (request) => {
    if (isThird(request)) return { kind: 'hang' };
    await until(() => model.calls.length === voters.length);
    return SHIP;
  });
  const task = await team.client.start('release', {}, { budget: { money: 1 } });
  expect(await task.result()).toMatchObject({ choice: 'ship' });
  await expectOneEstimate(task, voters.length);
});

test('a cancelled step has the same estimated cost in every report', async () => {
  model.calls.length = 0;
  model.becomes(() => ({ kind: 'hang' }));
  const task = await team.client.start({
    goal: 'stop',
    plan: { steps: [step('a', 'first')] },
    budget: { money: 1 },
  });
  await until(() => model.calls.length === 1);
  await task.cancel();
  await expect(task.result()).rejects.toMatchObject({ type: 'Cancelled' });
  await expectOneEstimate(task, 1);
  const { total } = await task.cost();
  expect(await task.calls('a')).toMatchObject([{ usage: { unseen: 1, microUsd: total.microUsd } }]);
});
