// Follows the input of a task through schemas and into prompts, on the time-skipping server.
import { z } from 'zod';
import { forkOf } from '../../src/core/event-log/fork';
import { commandAgent, defineAgent, defineTask, generate, modelAgent, step } from '../../src/index';
import { TestCadre, callAgent, compensateAgent } from '../../src/testing';
import { callScripted, modelOfFile } from '../models/scripted';
import { agent } from '../support/agents';

const model = modelOfFile();
const MODEL = { description: 'Answers', instructions: 'Answer.', model: 'openai/gpt-6-luna' };
const CARD = '4111111111111111';
const PRICE = z.object({ price: z.number().transform((euros) => euros * 100) });
const TWELVE = '{"price":12}';

const reader = modelAgent({ ...MODEL, name: 'reader', output: PRICE });
const plain = modelAgent({
  ...MODEL,
  name: 'plain',
  input: z.object({ goal: z.string().min(1) }).optional(),
});
const assigner = modelAgent({ ...MODEL, name: 'assigner', output: z.object({ agent: z.string() }) });
const arbiter = modelAgent({ ...MODEL, name: 'arbiter', output: z.object({ choice: z.string() }) });
const broken = agent('broken', () => Promise.reject(new Error('broken')), {
  policy: { retry: { maximumAttempts: 1 } },
});
const voters = ['yes', 'no'].map((name) => agent(name, () => name));
const echo = agent('echo', (input, { goal }) => ({ input, goal }));
const order = defineTask({
  name: 'order',
  description: 'Orders',
  input: PRICE.extend({ card: z.string() }),
  plan({ price }) {
    step(plain, undefined, { instruction: 'greet' });
    step(broken, 'anything');
    step(voters, 'agreed?');
    return step(echo, { given: price, read: step(reader, 'a rope').output.price });
  },
});

describe('a task', () => {
  const input = { card: CARD, price: 12 };
  const goal = `order: card ${CARD}, price 12`;
  const prompts = (): string[] => model.calls.map(({ request }) => request.messages[0]?.text ?? '');
  let cadre: TestCadre;
  beforeAll(async () => {
    cadre = await TestCadre.create({
      agents: [reader, plain, assigner, arbiter, broken, echo, ...voters],
      tasks: [order],
    });
  });
  afterAll(() => cadre.close());
  beforeEach(() => {
    model.calls.length = 0;
    model.becomes(() => JSON.stringify({ price: 12, agent: 'echo', choice: 'yes' }));
  });

  test('keeps a generated goal from steps, the assigner and the arbiter, and transforms values once', async () => {
    const task = await cadre.client.start('order', input);
    expect(await task.result()).toEqual({ goal, input: { given: 1200, read: 1200 } });
    expect(prompts()).toHaveLength(4);
    expect(prompts().join()).not.toContain(CARD);
    expect(prompts()).toContain('Your part of it: greet\n\nInput:\n{"goal":"order"}');

    const { state } = await task.log.stateAt({ number: 3 });
    expect(forkOf(state, {}, 0).snapshot.generatedGoal).toBe(true);
    expect(forkOf(state, { goal: 'to order' }, 0).snapshot.generatedGoal).toBeUndefined();
  });

  test('sends an explicit goal, as it does for a task that an earlier version started', async () => {
    const task = await cadre.client.start({ goal, task: 'order', input });
    await task.result();
    expect(
      prompts().filter((prompt) => prompt.startsWith(`Goal: ${goal}\n\nYour part of it: `)),
    ).toHaveLength(3);
    // The fourth step has no instruction.
    expect(prompts().filter((prompt) => prompt.startsWith(`Goal: ${goal}`))).toHaveLength(4);
  });

  test.each([1, 3])(
    'of an earlier version has a fork at event %d that keeps the goal from models',
    async (number) => {
      const task = await cadre.client.start({ goal, task: 'order', input });
      await task.result();
      model.calls.length = 0;
      const { id } = await cadre.client.fork(task.id, { at: { number }, repeatEffects: true });
      await cadre.client.task(id).result();
      expect(prompts()).toHaveLength(4);
      expect(prompts().join()).not.toContain(CARD);
    },
  );
});

describe('a transform applies once', () => {
  const common = { name: 'one', description: 'Reads a price', input: z.unknown(), output: PRICE };
  const asked = { model: MODEL.model, system: 'Answer.', prompt: 'Price?', output: PRICE };

  test.each([
    ['a model agent', reader],
    [
      'an agent that calls a model agent',
      defineAgent({ ...common, act: (input, context) => reader.act(input, { ...context }) }),
    ],
    [
      'an agent that calls `generate`',
      defineAgent({ ...common, act: (_input, context) => generate(context, asked) }),
    ],
    ['a command', commandAgent({ ...common, command: 'echo', args: [TWELVE], root: __dirname })],
  ])('to the output of %s', async (_what, one) => {
    expect((await callScripted(model, one, {}, () => TWELVE)).output).toEqual({ price: 1200 });
  });

  test('if it changes the type of an answer', async () => {
    const one = modelAgent({ ...MODEL, name: 'one', output: PRICE.transform(({ price }) => price) });
    expect((await callScripted(model, one, {}, () => TWELVE)).output).toBe(1200);
  });

  test('and an answer that the agent has changed is checked', async () => {
    const one = defineAgent({
      ...common,
      act: async (_input, context) => Object.assign(await generate(context, asked), { price: Number.NaN }),
    });
    await expect(callScripted(model, one, {}, () => TWELVE)).rejects.toMatchObject({
      type: 'AgentOutputInvalid',
    });
  });

  test('to the inputs of an agent, its compensation and a tool', async () => {
    const seen: number[] = [];
    const run = ({ price }: { price: number }): number => seen.push(price);
    const one = defineAgent({
      ...common,
      input: PRICE,
      output: z.number(),
      act: run,
      compensate: ({ input }) => void run(input),
    });
    await callAgent(one, { price: 12 });
    await compensateAgent(one, { input: { price: 12 }, outcome: 'unknown' });
    const payer = modelAgent({
      ...MODEL,
      name: 'payer',
      tools: { pay: { description: 'Pays', input: PRICE, run } },
    });
    await callScripted(model, payer, {}, ({ turn }) =>
      turn === 1 ? { kind: 'answer', toolCalls: [{ name: 'pay', input: { price: 12 } }] } : 'done',
    );
    expect(seen).toEqual([1200, 1200, 1200]);
  });
});
