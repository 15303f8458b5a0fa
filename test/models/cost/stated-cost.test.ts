import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import type { JSONObject } from '@ai-sdk/provider';
import { z } from 'zod';
import { defineAgent } from '../../../src/activities/define-agent';
import { noteStatedCost, withStatedCost } from '../../../src/models/cost/stated-cost';
import { modelAgent } from '../../../src/models/model-agent';
import { usageOf } from '../../../src/models/cost/prices';
import { callAgent } from '../../../src/testing/call-agent';
import { callScripted, modelOfFile } from '../scripted';

const model = modelOfFile();
const MINI = 'openrouter/openai/gpt-4o-mini';
const tokens = { inputTokens: 1000, outputTokens: 100 };
const ESTIMATE = 210;
const upstream = { cost_details: { upstream_inference_cost: 0.001 } };

async function charge(name: string, rawUsage: JSONObject) {
  const agent = modelAgent({ name: 'reader', description: 'Reads', instructions: 'Read.', model: name });
  const { usage } = await callScripted(model, agent, 'Hi', () => ({
    kind: 'answer',
    text: 'Hello',
    usage: tokens,
    rawUsage,
  }));
  return usage[0];
}

test.each<[string, JSONObject, number]>([
  ['a higher cost', { cost: 0.003, is_byok: false, ...upstream }, 3000],
  ['a lower cost', { cost: 0.0001 }, 100],
  ['an own key', { cost: 0.00005, is_byok: true, ...upstream }, 1050],
  ['an own key without a fee', { cost: 0, is_byok: true, ...upstream }, 1000],
  ['an own key without an upstream cost', { cost: 0.00005, is_byok: true }, ESTIMATE + 50],
  ['a cost of 0', { cost: 0 }, ESTIMATE],
  ['a negative cost', { cost: -1 }, ESTIMATE],
  ['an impossible cost', { cost: 1e300 }, ESTIMATE],
])('a call at OpenRouter with %s is charged in full', async (_what, rawUsage, microUsd) => {
  expect(await charge(MINI, rawUsage)).toMatchObject({ microUsd });
});

test('a fee alone does not give a model a price', async () => {
  expect(await charge('openrouter/meta/llama', { cost: 0.00005, is_byok: true })).toMatchObject({
    microUsd: 50,
    unpriced: true,
  });
});

test('the cost of another host is ignored', async () => {
  expect(await charge('compatible/any', { cost: 3 })).toMatchObject({ microUsd: 0, unpriced: true });
});

test.each([
  [0.001, 1000],
  [0.00005, 1050],
])("a cost of %d from OpenRouter's package counts only for a new answer", (cost, microUsd) => {
  const answer = {
    providerMetadata: { openrouter: { usage: { cost, costDetails: { upstreamInferenceCost: 0.001 } } } },
  };
  const estimate = usageOf(MINI, tokens, { input: 1, output: 1 });
  expect(withStatedCost(estimate, answer)).toBe(estimate);
  expect(withStatedCost(estimate, noteStatedCost(answer, MINI))).toMatchObject({ microUsd });
});

test('an embedding costs what OpenRouter states', async () => {
  const fetch = async () =>
    Response.json({ data: [{ embedding: [1] }], usage: { prompt_tokens: 1, cost: 0.00002 } });
  const provider = createOpenAICompatible({
    name: 'openrouter',
    baseURL: process.env['OPENROUTER_BASE_URL'] ?? '',
    fetch,
  });
  const agent = defineAgent({
    name: 'indexer',
    description: 'Embeds',
    input: z.string(),
    output: z.unknown(),
    async act(_input, context) {
      const embedder = context.embeddingModel(provider.embeddingModel('any'));
      return (await embedder.doEmbed({ values: ['Hi'] })).embeddings;
    },
  });
  expect((await callAgent(agent, 'Hi')).usage).toMatchObject([{ microUsd: 20 }]);
});
