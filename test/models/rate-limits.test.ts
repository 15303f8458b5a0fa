// Answers with status 429 that no wait lifts, in the providers' own words.
import { z } from 'zod';
import { failureInfo } from '../../src/core/errors/failure-info';
import { isAccountTrouble, outcomeOf } from '../../src/core/errors/outcome';
import { modelAgent } from '../../src/models/model-agent';
import type { ScriptedReply } from '../../src/testing/scripted-model';
import { callScripted, modelOfFile } from './scripted';

const model = modelOfFile();
const OPENAI = 'openai/gpt-6-luna';
const GEMINI = 'google/gemini-3.8-flash';
const DESK = { name: 'desk', description: 'Helps', instructions: 'Help.' };
const TOO_LARGE =
  'Request too large for gpt-6-luna in organization org-1 on tokens per min (TPM): Limit 30000, Requested 31538. The input or output tokens must be reduced in order to run successfully.';

const refuse = (body: unknown, status = 429): ScriptedReply => ({
  kind: 'raw',
  status,
  body: JSON.stringify(body),
});
const errorOf = (message: string) => ({ message, type: 'tokens', param: null, code: 'rate_limit_exceeded' });
const openai = (message: string, status?: number) => refuse({ error: errorOf(message) }, status);
const inStream = (message: string): ScriptedReply => ({
  kind: 'raw',
  contentType: 'text/event-stream',
  body: `data: ${JSON.stringify({ type: 'error', sequence_number: 0, error: errorOf(message) })}\n\n`,
});
const gemini = (limit: number) =>
  refuse([
    {
      error: {
        code: 429,
        status: 'RESOURCE_EXHAUSTED',
        message: `You exceeded your current quota, please check your plan and billing details.\n* Quota exceeded for metric: generativelanguage.googleapis.com/generate_content_free_tier_requests, limit: ${limit}, model: gemini-3.8-flash\nPlease retry in 36s.`,
      },
    },
  ]);

function failureOf(name: string, reply: ScriptedReply): Promise<unknown> {
  return callScripted(model, modelAgent({ ...DESK, model: name }), 'go', () => reply).catch(
    (error: unknown) => error,
  );
}

test.each<[string, string, ScriptedReply, RegExp, boolean]>([
  ['a request above the limit', OPENAI, openai(TOO_LARGE), /Requested 31538.*`maxOutputTokens`/, false],
  ['the same in a stream', OPENAI, inStream(TOO_LARGE), /Requested 31538.*`maxOutputTokens`/, false],
  ["the same with Groq's status", OPENAI, openai(TOO_LARGE, 413), /`maxOutputTokens`/, false],
  ["Gemini's quota of 0", GEMINI, gemini(0), /limit: 0/, true],
  ["OpenAI's limit of 0", OPENAI, openai(TOO_LARGE.replace('30000', '0')), /Limit 0/, true],
])('%s fails at once', async (_title, name, reply, message, stopsBatch) => {
  const failure = failureInfo(await failureOf(name, reply));
  expect(failure).toMatchObject({ type: 'ModelRefused', message: expect.stringMatching(message) as string });
  expect(isAccountTrouble(failure)).toBe(stopsBatch);
  expect(model.calls).toHaveLength(1);
});

test.each([
  'Rate limit reached for gpt-6-luna on tokens per min (TPM): Limit 30000, Used 29000, Requested 3000.',
  'Quota exceeded for metric: generate_content_free_tier_requests, limit: 20, model: gemini-3.8-flash',
  'Rate limit: 0 requests are left',
])('a step waits after: %s', (message) => {
  expect(outcomeOf({ status: 429, message }, 0)).toBe('limited');
});

test('a conversation above the limit is shortened', async () => {
  const read = {
    description: 'Reads',
    input: z.object({}),
    effect: 'read' as const,
    run: () => 'A page. '.repeat(2000),
  };
  const desk = modelAgent({ ...DESK, model: OPENAI, tools: { read } });
  const { output } = await callScripted(model, desk, 'go', ({ call, bytes }) => {
    if (call === 1) return { kind: 'answer', toolCalls: [{ name: 'read', input: {} }] };
    return bytes > 14_000 ? openai(TOO_LARGE) : 'done';
  });
  expect(output).toBe('done');
  expect(model.calls[1]?.reply).toEqual(openai(TOO_LARGE));
});

test.each([
  [OPENAI, openai(TOO_LARGE)],
  [GEMINI, gemini(0)],
])('the next model answers if no wait helps %s', async (name, reply) => {
  const desk = modelAgent({ ...DESK, model: [name, 'anthropic/claude-haiku-5-5'] });
  const { output } = await callScripted(model, desk, 'go', ({ format }) =>
    format === 'openai' ? reply : 'done',
  );
  expect(output).toBe('done');
});
