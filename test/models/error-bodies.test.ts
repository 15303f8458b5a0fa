// A response that has only an error is classified by that error, whatever its status.
import { createOpenAI } from '@ai-sdk/openai';
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import type { LanguageModelV3 } from '@ai-sdk/provider';
import { wrapLanguageModel } from 'ai';
import { createOpenAI as createVersion6 } from 'openai-6';
import type { Call } from '../../src/activities/calls/call';
import { isUnpaid, outcomeOf } from '../../src/core/errors/outcome';
import { type ModelObject, openModelObject } from '../../src/models/providers/model-object';
import { openModel } from '../../src/models/providers/providers';
import type { ScriptedReply } from '../../src/testing';
import { callThrough } from './observed-call';
import { modelOfFile } from './scripted';

const model = modelOfFile();
const calls = { run: <Result>(call: Call<Result>) => Promise.resolve(call.run()) };
const prompt = [{ role: 'user' as const, content: [{ type: 'text' as const, text: 'Hello?' }] }];
const settings = () => ({
  name: 'own',
  includeUsage: true,
  baseURL: String(process.env['CADRE_MODEL_URL']),
  apiKey: String(process.env['CADRE_MODEL_KEY']),
});
const WORDS = 'The upstream host is busy';
const raw = (body: unknown, status = 200): ScriptedReply => ({
  kind: 'raw',
  status,
  body: JSON.stringify(body),
});
const coded = (code: unknown, status?: number) => raw({ error: { code, message: WORDS } }, status);

const MODELS: [string, () => LanguageModelV3 | Promise<LanguageModelV3>][] = [
  ['compatible', () => openModel('compatible/any')],
  ['openrouter', () => openModel('openrouter/maker/any')],
  ['openai', () => openModel('openai/gpt-6-luna')],
  ['anthropic', () => openModel('anthropic/claude-sonnet-4-6')],
  ['object', () => openModelObject(createOpenAICompatible(settings())('any'))],
  ['responses', () => openModelObject(createOpenAI(settings())('gpt-6-luna'))],
];

function ask(opened: LanguageModelV3, name: string, stream: boolean, reply: ScriptedReply) {
  model.becomes(() => reply);
  return callThrough(opened, name, { prompt }, { calls, stream, outputTokens: 1000 });
}

async function classify(asking: Promise<unknown>) {
  const failure = (await asking.catch((error: unknown) => error)) as Error;
  return { message: failure.message, outcome: outcomeOf(failure, 0), isFree: isUnpaid(failure) };
}

describe.each(MODELS)('%s', (provider, open) => {
  describe.each([true, false])('with stream: %s', (stream) => {
    test.each([
      ['429 in a 200', coded(429), 429, 'limited', true],
      ['429 as text', coded('429'), 429, 'limited', true],
      ['the name of a rate limit', coded('rate_limit_exceeded'), 429, 'limited', true],
      ['429 in a 500', coded(429, 500), 429, 'limited', true],
      ['502 in a 200', coded(502), 502, 'failure', false],
      ['401 in a 200', coded(401), 401, 'final', true],
      ['an error without a status', raw({ error: WORDS }), 502, 'failure', false],
      [
        'an error next to no choices',
        raw({ choices: [], error: { code: 429, message: WORDS } }),
        429,
        'limited',
        true,
      ],
      ['500 in a 504', coded(500, 504), 504, 'failure', false],
      ['400 in a 429', coded(400, 429), 429, 'limited', true],
      ['a name in a 413', coded('rate_limit_exceeded', 413), 413, 'final', true],
      [
        'plain text',
        { kind: 'raw', status: 403, body: WORDS, contentType: 'text/plain' },
        403,
        'final',
        true,
      ],
    ] as const)('classifies %s', async (_what, reply, status, outcome, isFree) => {
      const name = `${provider}/errors`;
      const opened = await open();
      const message = `${name} answered ${status}: ${WORDS}`;
      expect(await classify(ask(opened, name, stream, reply))).toEqual({ message, outcome, isFree });
      await ask(opened, name, true, { kind: 'answer', text: 'Good day.' });
      expect(model.calls.at(-1)?.request.stream).toBe(true);
    });
  });
});

test('an error as the first event of a stream has its status, and a later one may be paid', async () => {
  const error = `data: ${JSON.stringify({ error: { code: 429, message: WORDS } })}\n\n`;
  const piece = `data: ${JSON.stringify({ choices: [{ index: 0, delta: { role: 'assistant' } }] })}\n\n`;
  const opened = await openModel('compatible/any');
  const classifyStream = (body: string) =>
    classify(ask(opened, 'compatible/events', true, { kind: 'raw', body, contentType: 'text/event-stream' }));
  expect(await classifyStream(error)).toMatchObject({ outcome: 'limited', isFree: true });
  expect(await classifyStream(piece + error)).toMatchObject({ outcome: 'failure', isFree: false });
});

test('a model with middleware asks for a whole answer next, whose error is classified', async () => {
  const inner = createOpenAICompatible(settings())('any');
  const opened = openModelObject(
    wrapLanguageModel({ model: inner, middleware: { specificationVersion: 'v3' } }),
  );
  const next = () => classify(ask(opened, 'own/wrapped', true, coded(429)));
  expect(await next()).toMatchObject({ outcome: 'failure' });
  expect(await next()).toMatchObject({ outcome: 'limited', message: expect.stringContaining(WORDS) });
});

test('an error next to a usage may be paid', async () => {
  const reply = raw({ error: { code: 500, message: WORDS }, usage: { completion_tokens: 4000 } });
  const asking = ask(await openModel('compatible/any'), 'compatible/usage', false, reply);
  expect(await classify(asking)).toMatchObject({ outcome: 'failure', isFree: false });
});

test('a key in plain text is not quoted', async () => {
  const body = `Unauthorized: ${'a1'.repeat(16)} is not valid`;
  const reply = { kind: 'raw', status: 401, body, contentType: 'text/plain' } as const;
  const { message } = await classify(ask(await openModel('compatible/any'), 'compatible/key', true, reply));
  expect(message).toBe('compatible/key answered 401: Unauthorized: [removed] is not valid');
});

test('a page of HTML is not quoted', async () => {
  const page = { kind: 'raw', status: 502, body: '<html>Oops</html>', contentType: 'text/html' } as const;
  const { message } = await classify(ask(await openModel('compatible/any'), 'compatible/page', true, page));
  expect(message).toBe('compatible/page answered 502: Bad Gateway');
});

test('a model object with private members is used as it is', async () => {
  class Own {
    readonly specificationVersion = 'v3';
    readonly provider = 'own';
    readonly modelId = 'any';
    readonly supportedUrls = {};
    readonly config = { fetch };
    readonly #inner: ModelObject = createVersion6(settings()).chat('any');
    doGenerate(options: Parameters<LanguageModelV3['doGenerate']>[0]) {
      return this.#inner.doGenerate(options);
    }
    doStream(options: Parameters<LanguageModelV3['doStream']>[0]) {
      return this.#inner.doStream(options);
    }
  }
  const answer = await ask(openModelObject(new Own()), 'own/private', true, { kind: 'answer', text: 'Hi.' });
  expect(answer.content).toMatchObject([{ text: 'Hi.' }]);
});
