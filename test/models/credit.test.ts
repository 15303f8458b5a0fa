// Refusals for lack of credit, with the bodies that the providers document.
import { modelFailure } from '../../src/models/call/model-failure';
import { modelAgent } from '../../src/models/model-agent';
import { openModel } from '../../src/models/providers/providers';
import { isUnpaid, outcomeOf } from '../../src/core/errors/outcome';
import type { ScriptedReply } from '../../src/testing/scripted-model';
import { callScripted, modelOfFile } from './scripted';

const model = modelOfFile();
const raw = (status: number, body: unknown): ScriptedReply => ({
  kind: 'raw',
  status,
  body: JSON.stringify(body),
});
const quota = (code: string) => ({
  error: { message: 'No.', type: 'insufficient_quota', param: null, code },
});
const event = (data: object): ScriptedReply => ({
  kind: 'raw',
  contentType: 'text/event-stream',
  body: `data: ${JSON.stringify(data)}\n\n`,
});
const OPENAI = 'openai/gpt-6-luna';
const CLAUDE = 'anthropic/claude-haiku-5-5';
const claude = (error: object) => ({
  type: 'error',
  error: { type: 'rate_limit_error', message: 'No.', ...error },
});

test.each<[string, string, ScriptedReply]>([
  ['a known code of OpenAI', OPENAI, raw(429, quota('project_spend_limit_exceeded'))],
  ['a code that OpenAI adds later', OPENAI, raw(429, quota('some_new_limit'))],
  [
    'an error event of OpenAI',
    OPENAI,
    event({ type: 'error', sequence_number: 0, ...quota('credit_balance_exhausted') }),
  ],
  [
    "Anthropic's monthly limit",
    CLAUDE,
    raw(429, claude({ details: { error_code: 'enforced_spend_limit_reached' } })),
  ],
  [
    "Anthropic's empty balance",
    CLAUDE,
    raw(
      400,
      claude({ type: 'invalid_request_error', message: 'Your credit balance is too low to access the API.' }),
    ),
  ],
  [
    "Google's monthly limit",
    'google/gemini-3.8-flash',
    raw(429, [
      {
        error: {
          code: 429,
          message: 'Your project has exceeded its monthly spending cap.',
          status: 'RESOURCE_EXHAUSTED',
        },
      },
    ]),
  ],
  [
    "OpenRouter's empty balance",
    'openrouter/openai/gpt-6-luna',
    raw(402, { error: { code: 402, message: 'No.', metadata: { limit_source: 'openrouter_credits' } } }),
  ],
])('%s fails at once, names the cause and costs nothing', async (_what, name, reply) => {
  const agent = modelAgent({ name: 'writer', description: 'Writes', model: name, instructions: 'Write.' });
  await expect(callScripted(model, agent, 'go', () => reply)).rejects.toMatchObject({
    type: 'ModelRefused',
    message: expect.stringContaining('out of credit'),
  });
  expect(model.calls).toHaveLength(1);
  expect(isUnpaid(await failureOf(name, reply))).toBe(true);
});

const OPENROUTER = 'openrouter/openai/gpt-6-luna';
const unpaid = { code: 402, message: 'No.' };
const failed = { error: { code: 'credit_balance_exhausted', message: 'No.' } };

test.each<[string, string, ScriptedReply, boolean]>([
  [
    "OpenAI's failed response",
    OPENAI,
    event({ type: 'response.failed', sequence_number: 0, response: failed }),
    true,
  ],
  ["Anthropic's first event", CLAUDE, event(claude({ type: 'billing_error' })), true],
  ["OpenRouter's event", OPENROUTER, event({ error: unpaid }), true],
  ["OpenRouter's body", OPENROUTER, raw(200, { error: unpaid }), false],
])('exhausted credit in %s fails at once, although the status is 200', async (_what, name, reply, stream) => {
  const agent = modelAgent({
    name: 'writer',
    description: 'Writes',
    model: name,
    instructions: 'Write.',
    stream,
  });
  await expect(callScripted(model, agent, 'go', () => reply)).rejects.toMatchObject({
    type: 'ModelRefused',
    message: expect.stringContaining('out of credit'),
  });
});

test.each<[string, string, ScriptedReply]>([
  ['a rate limit of Anthropic', CLAUDE, raw(429, claude({}))],
  [
    "OpenRouter's limit on open requests",
    'openrouter/openai/gpt-6-luna',
    raw(402, {
      error: { code: 402, message: 'No.', metadata: { limit_source: 'openrouter_in_flight_budget' } },
    }),
  ],
])('%s makes the step wait', async (_what, name, reply) => {
  const failure = await failureOf(name, reply);
  expect(outcomeOf(failure, 0)).toBe('limited');
  expect(failure).toMatchObject({ message: expect.not.stringContaining('credit') });
});

test("an error that OpenRouter passes on has the message of the model's provider", async () => {
  const metadata = { raw: JSON.stringify(claude({ message: 'prompt is too long' })) };
  const reply = raw(400, { error: { code: 400, message: 'Provider returned error', metadata } });
  expect(await failureOf('openrouter/anthropic/claude-haiku-5.5', reply)).toMatchObject({
    message: expect.stringMatching(/400: Provider returned error: prompt is too long$/),
  });
});

async function failureOf(name: string, reply: ScriptedReply): Promise<unknown> {
  model.becomes(() => reply);
  const prompt = [{ role: 'user' as const, content: [{ type: 'text' as const, text: 'go' }] }];
  return (await openModel(name))
    .doStream({ prompt })
    .then(undefined, (error: unknown) => modelFailure(error, name));
}
