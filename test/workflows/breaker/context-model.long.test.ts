// Calls of `context.model` go through the model's breaker, although no agent of the team declares one.
import { generateText } from 'ai';
import { z } from 'zod';
import { defineAgent } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { step } from '../../../src/activities/tasks/step';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const provider = modelOfFile();
const input = z.object({ model: z.string(), maximumAttempts: z.number() });
let effects = 0;

/** Makes an agent that has an effect, calls a model and catches every error. */
const foreign = (maximumAttempts: number) =>
  defineAgent({
    name: `foreign-${maximumAttempts}`,
    description: 'Runs another framework',
    input,
    output: z.string(),
    policy: { retry: { maximumAttempts, initialInterval: 1, backoffCoefficient: 1 } },
    async act({ model }, context) {
      await context.tool('count', () => (effects += 1))(null);
      const answer = generateText({ model: context.model(model), prompt: 'Hello' });
      return answer.then(({ text }) => text).catch(() => 'gave up');
    },
  });
const [once, often] = [foreign(1), foreign(50)];
const task = defineTask({
  name: 'greet',
  description: 'Greets',
  input,
  plan: (given) => step(given.maximumAttempts === 1 ? once : often, given),
});

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([once, often], { tasks: [task] });
});
afterAll(() => cadre.close());
beforeEach(() => {
  effects = 0;
  provider.calls.length = 0;
});

test('a step waits for an isolated model without using up an attempt or paying for a call', async () => {
  const { client } = cadre;
  const model = 'openai/gpt-6-luna';
  provider.becomes(() => 'Hi');
  await client.breakers.operate(model, 'isolate');
  const greeting = await client.start('greet', { model, maximumAttempts: 1 });
  for await (const event of greeting.events({ follow: true })) {
    if (event.type !== 'stepRefused') continue;
    expect(event).toMatchObject({ breaker: model, why: 'isolated', began: true });
    break;
  }
  expect(provider.calls).toEqual([]);
  await client.breakers.operate(model, 'release');
  expect(await greeting.result()).toBe('Hi');
  expect(effects).toBe(1);
  expect((await greeting.cost()).total).toMatchObject({ calls: 1 });
});

test('failed calls open the breaker of their model', async () => {
  const { client } = cadre;
  const model = 'openai/gpt-5.4';
  provider.becomes(() => ({ kind: 'error', status: 500 }));
  // The retries of one step count once per window, so ten tasks make the calls.
  for (let tasks = 0; tasks < 10; tasks += 1) {
    const greeting = await client.start('greet', { model, maximumAttempts: 1 });
    await expect(greeting.result()).rejects.toMatchObject({ type: 'StepFailed' });
  }
  await until(async () => (await client.breakers.read(model)).kind === 'open', 50_000);
  expect(provider.calls).toHaveLength(10);
});
