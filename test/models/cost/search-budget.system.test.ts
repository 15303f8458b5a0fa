// Search fees in the budget and the cost of a whole task.
import { anthropic } from '@ai-sdk/anthropic';
import { ToolLoopAgent } from 'ai';
import { z } from 'zod';
import { defineTask } from '../../../src/index';
import { modelAgent } from '../../../src/models/model-agent';
import { TestCadre } from '../../../src/testing/test-cadre';
import { billingServerOfFile } from './billing-server';

const server = billingServerOfFile();

const reporter = modelAgent({
  name: 'reporter',
  description: 'Reports the news',
  agent: new ToolLoopAgent({
    model: 'anthropic/claude-haiku-5-5',
    maxOutputTokens: 1000,
    tools: { web_search: anthropic.tools.webSearch_20250305({ maxUses: 3 }) },
  }),
});
const news = defineTask({
  name: 'news',
  description: 'Asks twice for the news',
  input: z.string(),
  run: async (topic, { call }) => [await call(reporter, topic), await call(reporter, `More on ${topic}`)],
});

let team: TestCadre;
beforeAll(async () => {
  team = await TestCadre.create({ agents: [reporter], tasks: [news] });
});
afterAll(() => team.close());

test('a budget refuses a call whose searches no longer fit after the fees of an earlier call', async () => {
  server.billed = { actions: ['search', 'search'] };
  const task = await team.client.start('news', 'rain', { budget: { money: 0.05 } });
  await expect(task.result()).rejects.toThrow(/budget/i);
  expect((await task.cost()).total).toMatchObject({ calls: 1, microUsd: 20_150 });
});
