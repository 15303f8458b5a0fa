import { outputTokensFor } from '../../../src/models/cost/output-tokens';
import { priceOf } from '../../../src/models/cost/prices';
import { openModel } from '../../../src/models/providers/providers';
import { observedCall } from '../observed-call';
import { modelOfFile } from '../scripted';

const model = modelOfFile();
const models = {
  'anthropic/claude-sonnet-4-5': { input: 3, output: 15, long: { over: 200_000, input: 6, output: 20 } },
  'openai/gpt-5.4': { input: 2.5, output: 15 },
  'google/gemini-2.5-pro': { input: 1.25, output: 10 },
};

test.each([
  ['amazon-bedrock/anthropic.claude-sonnet-4-5-20250929-v1:0', 3],
  ['amazon-bedrock/global.anthropic.claude-sonnet-4-5-20250929-v1:0', 3],
  ['amazon-bedrock/arn:aws:bedrock:eu-west-1:1:inference-profile/eu.anthropic.claude-sonnet-4-5-v1', 3.3],
  ['bedrock/us-gov.anthropic.claude-sonnet-4-5-20250929-v1:0', 3.6],
  ['bedrock-mantle/openai.gpt-5.4', 2.75],
  ['vertex/claude-sonnet-4-5@20250929', 3],
  ['azure/gpt-5.4', 2.5],
  ['openrouter/anthropic/claude-sonnet-4.5', 3],
  ['openrouter/google/gemini-2.5-pro', 1.25],
])('%s costs $%d per million input tokens and may return 32,000 tokens', (name, input) => {
  expect(priceOf(name, { models })?.input).toBe(input);
  expect(outputTokensFor(name)).toBe(32_000);
});

test.each([
  'azure/my-deployment',
  'amazon-bedrock/amazon.nova-pro-v1:0',
  'compatible/gpt-5.4',
  'openrouter/openai/gpt-5.4:online',
])('%s has no price', (name) => expect(priceOf(name, { models })).toBeUndefined());

test('a regional surcharge raises the prices of long inputs, but not their threshold', () => {
  const price = priceOf('bedrock/us.anthropic.claude-sonnet-4-5', { models });
  expect(price?.long).toEqual({ over: 200_000, input: 6.6, cacheWrite: 8.25, output: 22 });
});

test("the user's price for a host takes precedence over the maker's price", () => {
  expect(priceOf('azure/gpt-5.4', { models: { ...models, 'azure/*': { input: 9, output: 9 } } })?.input).toBe(
    9,
  );
});

test('a hosted model gets the higher output limit, while the key of its record keeps 4,096', async () => {
  const { request } = await observedCall(await openModel('openai/gpt-5.4'), 'azure/gpt-5.4', {
    prompt: [{ role: 'user', content: [{ type: 'text', text: 'Hello' }] }],
  });
  expect(model.calls.at(-1)?.request.maxOutputTokens).toBe(32_000);
  expect(request).toMatchObject({ maxOutputTokens: 4096 });
});
