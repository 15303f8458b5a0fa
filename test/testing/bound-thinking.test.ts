// Sends Claude's thinking blocks back to the strict scripted model, in the formats of Anthropic and OpenRouter.
import { createAnthropic } from '@ai-sdk/anthropic';
import { type ModelMessage, generateText, streamText } from 'ai';
import { ScriptedModel } from '../../src/testing/scripted-model';

// oxlint-disable-next-line typescript/no-explicit-any -- The tests edit and read raw JSON at any depth.
type Fields = Record<string, any>;

const BETA = { 'anthropic-beta': 'thinking-binding-controls-2026-08-01' };
const DROP = { thinking: { type: 'adaptive', block_binding: { prefix_mismatch_behavior: 'drop_block' } } };
const BOUND = 'Invalid `signature` in `thinking` block. The block is bound to a different conversation.';
const TOOLS = ['find', 'book'].map((name) => ({ name, input_schema: { type: 'object' } }));

let server: ScriptedModel;

beforeEach(async () => {
  server = await ScriptedModel.start(({ turn }) => `Answer ${turn}`, { strict: true });
});

afterEach(() => server.close());

async function post(body: Fields, headers = {}, url = `${server.url}/messages`): Promise<Fields> {
  const response = await fetch(url, {
    method: 'POST',
    headers: { 'anthropic-version': '2023-06-01', ...headers },
    body: JSON.stringify(body),
  });
  return { status: response.status, ...((await response.json()) as Fields) };
}

/** Returns the fourth request of a conversation. Its messages 1, 3 and 5 start with a thinking block. */
async function conversation(model = 'claude-haiku-5-5'): Promise<Fields> {
  const messages: Fields[] = [{ role: 'user', content: 'Question 1' }];
  const request = { model, max_tokens: 100, system: 'Be brief.', tools: TOOLS, messages };
  for (const next of [2, 3, 4]) {
    const { content } = await post(request);
    messages.push({ role: 'assistant', content }, { role: 'user', content: `Question ${next}` });
  }
  return request;
}

function removeThinking(request: Fields, ...messages: number[]): void {
  for (const index of messages) request.messages[index].content.shift();
}

test.each<[string, (request: Fields) => unknown]>([
  ['nothing changed', () => undefined],
  ['the tools are in another order', (request) => (request.tools = TOOLS.toReversed())],
  ['a deferred tool is added', (request) => (request.tools = [...TOOLS, { name: 'x', defer_loading: true }])],
  [
    'other fields changed',
    (request) => Object.assign(request, { max_tokens: 5, tool_choice: { type: 'none' } }),
  ],
  [
    'a cache marker is added',
    (request) =>
      (request.system = [{ type: 'text', text: 'Be brief.', cache_control: { type: 'ephemeral' } }]),
  ],
  ['the oldest block is removed', (request) => removeThinking(request, 1)],
  ['the newest block is removed', (request) => removeThinking(request, 5)],
  ['the last question changed', (request) => (request.messages[6].content = 'Other')],
])('thinking is accepted if %s', async (_name, edit) => {
  const request = await conversation();
  edit(request);
  expect(await post(request)).toMatchObject({ status: 200 });
});

test.each<[string, (request: Fields) => unknown, number, string]>([
  ['the system prompt changed', (request) => (request.system = 'Be long.'), 1, '`system` prompt differs'],
  ['the tools are removed', (request) => delete request.tools, 1, '`tools` list differs'],
  ['a question changed', (request) => (request.messages[2].content = 'Other'), 3, 'content before'],
  ['the oldest turn is removed', (request) => request.messages.splice(0, 2), 1, 'content before'],
  ['a block in the middle is removed', (request) => removeThinking(request, 3), 5, 'preceded this one'],
])('thinking is refused if %s', async (_name, edit, message, cause) => {
  const request = await conversation();
  edit(request);
  const { status, error } = await post(request);
  expect([status, error.type]).toEqual([400, 'invalid_request_error']);
  expect(error.message).toContain(`messages.${message}.content.0: ${BOUND}`);
  expect(error.message).toContain(cause);
  expect(server.calls).toHaveLength(3);
});

test('a removed block that is put back invalidates the thinking from the time without it', async () => {
  const request = await conversation();
  const edited = structuredClone(request);
  removeThinking(edited, 5);
  const { content } = await post(edited);
  request.messages.push({ role: 'assistant', content }, { role: 'user', content: 'Question 5' });
  expect((await post(request)).error.message).toContain(`messages.7.content.0: ${BOUND}`);
});

test('another server checks the same signatures, and only a strict one does', async () => {
  const request = await conversation();
  const statuses = [];
  for (const strict of [true, false]) {
    const other = await ScriptedModel.start(() => 'Yes', { strict });
    for (const system of [request.system, 'Be long.']) {
      statuses.push((await post({ ...request, system }, {}, `${other.url}/messages`)).status);
    }
    await other.close();
  }
  expect(statuses).toEqual([200, 400, 200, 200]);
});

test('drop_block drops the failing block and all later ones, and needs the beta header and adaptive thinking', async () => {
  const request = await conversation();
  request.messages[2].content = 'Other';
  expect((await post({ ...request, ...DROP }, BETA)).input_transformations).toEqual(
    [3, 5].map((index) => ({
      type: 'thinking_dropped',
      path: `messages.${index}.content.0`,
      reason: 'prefix_binding_mismatch',
    })),
  );
  expect((await post(request, BETA)).error.message).toContain(BOUND);
  expect((await post({ ...request, ...DROP })).error.message).toBe(
    'thinking.adaptive.block_binding: Extra inputs are not permitted',
  );
  const disabled = { thinking: { ...DROP.thinking, type: 'disabled' } };
  expect((await post({ ...request, ...disabled }, BETA)).status).toBe(400);
});

test('changed thinking is refused even with drop_block', async () => {
  const request = await conversation();
  request.messages[1].content[0].thinking = 'Other';
  expect((await post({ ...request, ...DROP }, BETA)).error.message).toBe(
    'messages.1.content.0: Invalid `signature` in `thinking` block',
  );
});

test.each([
  ['claude-fable-5-1', 400],
  ['claude-sonnet-5-6', 400],
  ['claude-opus-5', 200],
  ['claude-sonnet-4-6', 200],
])('%s answers a new system prompt with %i', async (model, status) => {
  expect((await post({ ...(await conversation(model)), system: 'Be long.' })).status).toBe(status);
});

test('the AI SDK sends streamed thinking back, and its blockBinding drops it', async () => {
  const model = createAnthropic({ baseURL: server.url, apiKey: 'key' })('claude-haiku-5-5');
  const question: ModelMessage = { role: 'user', content: 'Hello?' };
  const first = await streamText({ model, messages: [question] }).response;
  const messages = [question, ...first.messages, question];
  expect((await generateText({ model, messages })).text).toBe('Answer 2');
  await expect(generateText({ model, messages, system: 'New' })).rejects.toThrow(BOUND);
  const thinking = { type: 'adaptive', blockBinding: { prefixMismatchBehavior: 'drop_block' } };
  const dropped = streamText({
    model,
    messages,
    system: 'New',
    providerOptions: { anthropic: { thinking } },
  });
  expect((await dropped.providerMetadata)?.['anthropic']?.['inputTransformations']).toHaveLength(1);
});

test('OpenRouter passes on the error for reasoning details after a changed start', async () => {
  const ask = (system: string, ...messages: Fields[]): Promise<Fields> =>
    post(
      { model: 'anthropic/claude-haiku-5.5', messages: [{ role: 'system', content: system }, ...messages] },
      {},
      `${server.url}/chat/completions`,
    );
  const question = { role: 'user', content: 'Hello?' };
  const { message } = (await ask('Be brief.', question)).choices[0];
  expect((await ask('Be brief.', question, message, question)).status).toBe(200);
  expect((await ask('Be long.', question, { ...message, reasoning_details: [] }, question)).status).toBe(200);
  expect(await ask('Be long.', question, message, question)).toMatchObject({
    status: 400,
    error: {
      message: 'Provider returned error',
      code: 400,
      metadata: { raw: expect.stringContaining(BOUND) },
    },
  });
});
