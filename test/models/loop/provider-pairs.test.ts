// Any provider can continue the tool loop of any other, against the rules of the strict scripted model.
import { createOpenAI } from '@ai-sdk/openai';
import { createOpenAI as createVersion6 } from 'openai-6';
import { z } from 'zod';
import { modelAgent } from '../../../src/models/model-agent';
import type { ModelObject } from '../../../src/models/providers/model-object';
import type { Script, ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { SOAK } from '../../support/size';
import { callScripted, modelOfFile } from '../scripted';
import { DOWN, resultsIn } from './attempts';

const server = modelOfFile();
const requests = (): ScriptedRequest[] => server.calls.map(({ request }) => request);
const TOO_LONG: ScriptedReply = { kind: 'error', status: 400, message: 'prompt is too long' };

interface Format {
  readonly model: () => string | ModelObject;
  /** The model's name in a request. */
  readonly sent: string;
  /** Returns the id of the provider's call for a page. */
  readonly id: (page: number) => string;
}

const named = (model: string, id: Format['id']): Format => ({
  model: () => model,
  sent: model.slice(model.indexOf('/') + 1),
  id,
});
const openai = (kind: 'responses' | 'chat', sent: string): Format => ({
  model: () => {
    const { OPENAI_BASE_URL: baseURL = '', OPENAI_API_KEY: apiKey = '' } = process.env;
    const access = { baseURL, apiKey };
    return kind === 'chat' ? createVersion6(access).chat(sent) : createOpenAI(access).responses(sent);
  },
  sent,
  id: (page) => `call_${kind}${page}`,
});
const FORMATS = {
  'OpenAI by name': named('openai/gpt-6-luna', (page) => `call_named${page}`),
  "OpenAI's Responses": openai('responses', 'gpt-5.5'),
  "OpenAI's Chat Completions of AI SDK 6": openai('chat', 'gpt-5.4-mini'),
  Claude: named('anthropic/claude-haiku-5-5', (page) => `toolu_${page}`),
  'Claude at OpenRouter': named('openrouter/anthropic/claude-haiku-5.5', (page) => `toolu_vrtx_${page}`),
  Gemini: named('google/gemini-3-pro', (page) => `function-call-${page}`),
  'Gemini at OpenRouter': named('openrouter/google/gemini-3-pro', (page) => `tool_page_${page}`),
  'Gemini at a gateway': named('compatible/gemini-3-flash', (page) => `gateway-call-${page}`),
  DeepSeek: named('compatible/deepseek-v4-pro', (page) => `call_00_${page}`),
  Kimi: named('compatible/kimi-k2', (page) => `functions.page:${page}`),
  Mistral: named('compatible/mistral-large-latest', (page) => `aB3dE6gH${page}`),
  'a server with one long id': named('compatible/local', () => 'x'.repeat(70)),
} satisfies Record<string, Format>;
type Name = keyof typeof FORMATS;
const NAMES = Object.keys(FORMATS) as Name[];

const reader = (...formats: Format[]) =>
  modelAgent({
    name: 'reader',
    description: 'Reads',
    instructions: 'Read.',
    model: formats.map(({ model }) => model()),
    tools: {
      page: {
        description: 'Returns a page',
        input: z.object({ n: z.number() }),
        trusted: true,
        run: ({ n }) => `page ${n}`,
      },
    },
  });

/** Returns a script of `events`, each for one model. A number is a call for that page. */
function playing(...events: (readonly [Format, number | ScriptedReply])[]): Script {
  return ({ model, system }) => {
    if (system.startsWith('Summarise')) return 'the gist';
    const [format, event] = events.shift() ?? [];
    if (format?.sent !== model || event === undefined) throw new Error(`${model} was asked out of turn`);
    if (typeof event !== 'number') return event;
    const toolCalls = [{ id: format.id(event), name: 'page', input: { n: event } }];
    return { kind: 'answer', reasoning: `thought ${event}`, toolCalls };
  };
}

describe.each(NAMES)('the tool loop of %s', (name) => {
  const first: Format = FORMATS[name];
  // The long suite has all pairs. The main suite has each format once in each role.
  const others = NAMES.filter((other, index) => (SOAK ? other !== name : NAMES.at(index - 4) === name));

  test.each(others)('continues with %s, and after a summary', async (other) => {
    const second: Format = FORMATS[other];
    const script = playing(
      [first, 1],
      [first, 2],
      [first, DOWN],
      [second, 3],
      [second, TOO_LONG],
      [second, 4],
      [second, 'done'],
    );
    expect((await callScripted(server, reader(first, second), 'go', script)).output).toBe('done');
    expect(resultsIn(requests()[4])).toEqual(['page 1', 'page 2', 'page 3']);
    expect(resultsIn(requests().at(-1))).toEqual(['page 3', 'page 4']);
  });

  test.each(others)('is summarised, continues with %s, and returns', async (other) => {
    const second: Format = FORMATS[other];
    const script = playing(
      [first, 1],
      [first, 2],
      [first, TOO_LONG],
      [first, 3],
      [first, DOWN],
      [second, 4],
      [second, DOWN],
      [first, 'done'],
    );
    expect((await callScripted(server, reader(first, second), 'go', script)).output).toBe('done');
    expect(resultsIn(requests().at(-1))).toEqual(['page 2', 'page 3', 'page 4']);
  });
});

test.each<[Name, string]>([
  ['DeepSeek', '"reasoning_content":"thought 2"'],
  ['Gemini at OpenRouter', '"data":"signature of tool_page_2"'],
])('%s gets the real reasoning of the calls that stay after a summary', async (name, reasoning) => {
  const only = FORMATS[name];
  await callScripted(
    server,
    reader(only),
    'go',
    playing([only, 1], [only, 2], [only, TOO_LONG], [only, 'done']),
  );
  expect(JSON.stringify(requests().at(-1)?.body)).toContain(reasoning);
});

test('a replaced id causes one refusal, and stays the same in later requests', async () => {
  const { Kimi, Claude } = FORMATS;
  const sent = jest.spyOn(globalThis, 'fetch').mockClear();
  await callScripted(
    server,
    reader(Kimi, Claude),
    'go',
    playing([Kimi, 1], [Kimi, DOWN], [Claude, 2], [Claude, 3], [Claude, 'done']),
  );
  expect(sent).toHaveBeenCalledTimes(requests().length + 1);
  const ids = requests()
    .slice(2)
    .map(({ messages }) => messages.flatMap(({ answers }) => answers ?? []));
  const replaced = ids[0]?.[0];
  expect(ids).toEqual([[replaced], [replaced, 'toolu_2'], [replaced, 'toolu_2', 'toolu_3']]);
});

test.each<[Name, string, string]>([
  ['Gemini', 'Corrupted thought signature.', 'skip_thought_signature_validator'],
  ['Gemini at OpenRouter', 'Thought signature is not valid.', 'skip_thought_signature_validator'],
  [
    'Kimi',
    "Value at 'messages.2.member.content.1.member.toolUse.toolUseId' failed to satisfy constraint",
    'page 1',
  ],
])('%s continues after the refusal "%s"', async (name, message, sent) => {
  const only = FORMATS[name];
  const script = playing([only, 1], [only, { kind: 'error', status: 400, message }], [only, 'done']);
  expect((await callScripted(server, reader(only), 'go', script)).output).toBe('done');
  expect(JSON.stringify(requests().at(-1)?.body)).toContain(sent);
  expect(JSON.stringify(requests().at(-1)?.body)).not.toMatch(/signature of|functions\.page/);
});
