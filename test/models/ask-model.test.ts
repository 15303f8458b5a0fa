// Tests responses of OpenAI-compatible servers that the scripted model does not cover.
import { z } from 'zod';
import { modelAgent } from '../../src/models/model-agent';
import type { ScriptedReply } from '../../src/testing/scripted-model';
import { callScripted, modelOfFile } from './scripted';

const model = modelOfFile();
const described = { description: 'an agent', instructions: 'Do what the step says.' } as const;
const asker = modelAgent({ name: 'asker', model: 'compatible/any', ...described });

/** Returns a stream of chat completions. */
function stream(...deltas: readonly (readonly [delta: object, finish?: string])[]): ScriptedReply {
  const events = deltas.map(([delta, finish = null]) => ({
    choices: [{ index: 0, delta, finish_reason: finish }],
  }));
  const usage = { choices: [], usage: { prompt_tokens: 5, completion_tokens: 2, total_tokens: 7 } };
  const body = [...events, usage].map((event) => `data: ${JSON.stringify(event)}\n\n`).join('');
  return { kind: 'raw', contentType: 'text/event-stream', body: `${body}data: [DONE]\n\n` };
}

test.each(['stop', 'eos', 'end_turn'])(
  'the finish reason %s means that the answer is complete',
  async (finish) => {
    const { output } = await callScripted(model, asker, {}, () =>
      stream([{ content: 'It rains.' }], [{}, finish]),
    );
    expect(output).toBe('It rains.');
  },
);

test.each(['error', 'insufficient_system_resource', 'abort', 'network_error'])(
  'an answer that ends with %s is a failure that is retried',
  async (finish) => {
    const failing = callScripted(model, asker, {}, () =>
      stream([{ content: 'The contract ends on' }], [{}, finish]),
    );
    await expect(failing).rejects.toMatchObject({
      type: 'ModelUnavailable',
      message: `compatible/any answered 200: the answer is not complete: it ended with the finish reason "${finish}"`,
    });
  },
);

test.each([
  ['content_filter: SAFETY', 'ModelRefused'],
  ['sensitive', 'ModelRefused'],
])('an answer that ends with %s was withheld by the provider', async (finish, type) => {
  const failing = callScripted(model, asker, {}, () => stream([{ content: 'The' }], [{}, finish]));
  await expect(failing).rejects.toMatchObject({ type });
});

test.each([
  [{ error: { message: 'no such field' } }],
  [[{ error: { code: 400, message: 'no such field', status: 'INVALID_ARGUMENT' } }]],
  [{ error: 'no such field' }],
  [{ detail: [{ loc: ['body'], msg: 'no such field' }] }],
  [{ detail: 'no such field' }],
  [{ object: 'error', message: 'no such field', code: 400 }],
])('the reason is read from %j', async (body) => {
  const reply = { kind: 'raw', status: 400, body: JSON.stringify(body) } as const;
  await expect(callScripted(model, asker, {}, () => reply)).rejects.toMatchObject({
    type: 'ModelRefused',
    message: 'compatible/any answered 400: no such field',
  });
});

const order = {
  description: 'Finds an order',
  input: z.object({ id: z.string() }),
  effect: 'read',
  run: () => 'shipped',
} as const;
const call = { index: 0, id: 'c1', type: 'function', function: { name: 'order', arguments: '{"id":"A"}' } };

test("a model's reasoning is sent back with the results of tools, unchanged", async () => {
  const agent = modelAgent({ name: 'thinker', model: 'openrouter/any', ...described, tools: { order } });
  const signed = { ...call, extra_content: { google: { thought_signature: 'SIGNED' } } };
  const thought = { type: 'reasoning.text', index: 0, format: 'any' };
  await callScripted(model, agent, {}, ({ turn }) =>
    turn === 1
      ? stream(
          [{ reasoning_details: [{ ...thought, text: 'I look ' }] }],
          [{ reasoning_details: [{ ...thought, text: 'it up.', signature: 'S' }] }],
          [{ tool_calls: [signed] }],
          [{}, 'tool_calls'],
        )
      : 'It is shipped.',
  );
  const messages = model.calls[1]?.request.body['messages'] as readonly Record<string, unknown>[];
  expect(messages.find(({ role }) => role === 'assistant')).toMatchObject({
    reasoning_details: [{ ...thought, text: 'I look it up.', signature: 'S' }],
    tool_calls: [{ id: 'c1', extra_content: { google: { thought_signature: 'SIGNED' } } }],
  });
});

test("Google's models get the nearest effort that they support", async () => {
  const agent = modelAgent({
    name: 'thinker',
    model: 'google/gemini-3-pro',
    ...described,
    reasoningEffort: 'max',
  });
  await callScripted(model, agent, {}, () => 'done');
  expect(model.calls[0]?.request.body).toMatchObject({ reasoning_effort: 'high' });
  expect(model.calls[0]?.request.body).not.toHaveProperty('thinkingConfig');
});

test.each([
  ['json_schema', /json_schema/, 2],
  ['any JSON as well', /response_format/, 3],
])('a server that rejects %s gets requests without it from then on', async (what, refused, calls) => {
  const output = z.object({ city: z.string() });
  const agent = modelAgent({ name: 'asker', model: `compatible/${calls}`, ...described, output });
  const script = ({ body }: { body: object }): ScriptedReply =>
    refused.test(JSON.stringify(body))
      ? { kind: 'error', status: 400, message: `unknown response_format (${what})` }
      : '{"city":"Rome"}';
  expect((await callScripted(model, agent, {}, script)).output).toEqual({ city: 'Rome' });
  expect(model.calls).toHaveLength(calls);
  await callScripted(model, agent, {}, script);
  expect(model.calls).toHaveLength(1);
});

test('a rejected schema does not weaken the requests of other agents of the model', async () => {
  const agentWith = (field: string) =>
    modelAgent({
      name: field,
      model: 'compatible/picky',
      ...described,
      output: z.object({ [field]: z.string() }),
    });
  const script = ({ body }: { body: object }): ScriptedReply =>
    /"json_schema".*"odd"/.test(JSON.stringify(Reflect.get(body, 'response_format')))
      ? { kind: 'error', status: 400, message: 'Invalid schema for response_format' }
      : '{"odd":"a","city":"Rome"}';
  const formatsOf = async (field: string): Promise<unknown[]> => {
    await callScripted(model, agentWith(field), {}, script);
    return model.calls.map(({ request }) => Reflect.get(request.body, 'response_format'));
  };
  expect(await formatsOf('odd')).toMatchObject([{ type: 'json_schema' }, { type: 'json_object' }]);
  expect(await formatsOf('city')).toMatchObject([{ type: 'json_schema' }]);
  expect(await formatsOf('odd')).toMatchObject([{ type: 'json_object' }]);
});

describe('OpenAI at another address', () => {
  const notFound = { kind: 'raw', status: 404, body: '{"detail":"Not Found"}' } as const;
  const isResponses = (body: object): boolean => 'input' in body;

  test('is called with Chat Completions if it has no Responses API', async () => {
    const agent = modelAgent({ name: 'asker', model: 'openai/own', ...described });
    const ask = () =>
      callScripted(model, agent, {}, ({ body }) => (isResponses(body) ? notFound : 'It rains.'));
    expect((await ask()).output).toBe('It rains.');
    expect(model.calls.map(({ request }) => isResponses(request.body))).toEqual([true, false]);
    await ask();
    expect(model.calls.map(({ request }) => isResponses(request.body))).toEqual([false]);
  });
});
