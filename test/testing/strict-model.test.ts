// Sends requests that providers refuse to the scripted model, with and without the option `strict`.
import { ScriptedModel } from '../../src/testing/scripted-model';

type Body = Readonly<Record<string, unknown>>;
type Request = readonly [path: string, body: Body];

const PNG =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';
const PDF = `data:application/pdf;base64,${Buffer.from('%PDF-1.7').toString('base64')}`;
const AUDIO = { type: 'input_audio', input_audio: { data: 'AAAA', format: 'wav' } };
const FILE = { type: 'file', file: { filename: 'a.pdf', file_data: PDF } };
const image = (url: string): Body => ({ type: 'image_url', image_url: { url } });
const user = (content: unknown): Body[] => [{ role: 'user', content }];

const claude = (model: string, fields: Body = {}): Request => [
  'messages',
  { model: `claude-${model}`, max_tokens: 100, messages: user('Hi'), ...fields },
];
const responses = (model: string, fields: Body = {}): Request => [
  'responses',
  { model, input: user('Hi'), ...fields },
];
const chat = (model: string, fields: Body = {}): Request => [
  'chat/completions',
  { model, messages: user('Hi'), ...fields },
];

const anthropicError = (text: string, type = 'invalid_request_error'): Body => ({
  type: 'error',
  error: { type, message: expect.stringContaining(text) },
});
const error = (text: string, code: unknown): Body => ({
  error: { message: expect.stringContaining(text), code },
});
const googleError = (text: string, code = 400): Body[] => [error(text, code)];
const passedOn = (text: string): Body => ({
  error: { message: 'Provider returned error', code: 400, metadata: { raw: expect.stringContaining(text) } },
});

let strict: ScriptedModel;
let lenient: ScriptedModel;

beforeAll(async () => {
  strict = await ScriptedModel.start(() => 'Yes', { strict: true });
  lenient = await ScriptedModel.start(() => 'Yes');
});

afterAll(() => Promise.all([strict.close(), lenient.close()]));

async function post(
  { url }: ScriptedModel,
  [path, body]: Request,
): Promise<{ status: number; body: unknown }> {
  const response = await fetch(`${url}/${path}`, {
    method: 'POST',
    headers: { 'anthropic-version': '2023-06-01' },
    body: JSON.stringify(body),
  });
  return { status: response.status, body: await response.json() };
}

const effort = (level: string): Body => ({ output_config: { effort: level } });
const thinking = (type: string): Body => ({ thinking: { type } });

test.each<[string, Request, number, object]>([
  [
    'a retired Claude',
    claude('sonnet-4-5-20250929'),
    404,
    anthropicError('model: claude', 'not_found_error'),
  ],
  ['a retired GPT', responses('gpt-5-mini'), 404, error('has been deprecated', 'model_not_found')],
  ['a retired Gemini', chat('gemini-2.5-pro'), 404, googleError('no longer available', 404)],
  ['a retired model on OpenRouter', chat('openai/gpt-5-mini'), 404, error('No endpoints found', 404)],
  [
    'an effort for Haiku 4.5',
    claude('haiku-4-5', effort('low')),
    400,
    anthropicError('the effort parameter'),
  ],
  [
    'xhigh for Sonnet 4.6',
    claude('sonnet-4-6', effort('xhigh')),
    400,
    anthropicError('high, low, max, medium.'),
  ],
  [
    'disabled thinking for Sonnet 5.6',
    claude('sonnet-5-6', thinking('disabled')),
    400,
    anthropicError('type.disabled'),
  ],
  [
    'disabled thinking for Sonnet 5.5',
    claude('sonnet-5-5', thinking('disabled')),
    400,
    anthropicError('between_tools'),
  ],
  [
    'between_tools for Opus 5.5',
    claude('opus-5-5', thinking('between_tools')),
    400,
    anthropicError('between_tools'),
  ],
  [
    'adaptive thinking for Haiku 4.5',
    claude('haiku-4-5', thinking('adaptive')),
    400,
    anthropicError('adaptive'),
  ],
  [
    'a forced tool for Mythos 5.2',
    claude('mythos-5-2', { tool_choice: { type: 'any' } }),
    400,
    anthropicError('tool_choice'),
  ],
  [
    'a forced tool on OpenRouter',
    chat('anthropic/claude-opus-5.5', { tool_choice: 'required' }),
    400,
    passedOn('tool_choice'),
  ],
  [
    'minimal for GPT-5.5',
    responses('gpt-5.5', { reasoning: { effort: 'minimal' } }),
    400,
    error("'minimal' is not", 'unsupported_value'),
  ],
  [
    'an effort for GPT-4.1',
    chat('gpt-4.1', { reasoning_effort: 'low' }),
    400,
    error("'reasoning_effort'", 'unsupported_parameter'),
  ],
  [
    'minimal for Gemini 3.8',
    chat('gemini-3.8-flash', { reasoning_effort: 'minimal' }),
    400,
    googleError('level MINIMAL'),
  ],
  [
    'none for Gemini 3.8',
    chat('gemini-3.8-flash', { reasoning_effort: 'none' }),
    400,
    googleError('thinking mode'),
  ],
  [
    'none on OpenRouter',
    chat('openai/gpt-6.2-sol', { reasoning_effort: 'none' }),
    400,
    error('Reasoning is mandatory', 400),
  ],
  [
    'audio for GPT-6 Luna',
    chat('gpt-6-luna', { messages: user([AUDIO]) }),
    400,
    error('input_audio is only', null),
  ],
  [
    'audio for Claude on OpenRouter',
    chat('anthropic/claude-haiku-5.5', { messages: user([AUDIO]) }),
    404,
    error('support audio', 404),
  ],
  [
    'a file part for Gemini',
    chat('gemini-3.8-flash', { messages: user([FILE]) }),
    400,
    googleError('part type: file'),
  ],
  [
    'half an emoji for Claude',
    claude('haiku-5-5', { system: 'a\ud83d' }),
    400,
    anthropicError('no low surrogate'),
  ],
  ['half an emoji for GPT', responses('gpt-6-luna', { input: '\ude00' }), 400, error('JSON', 'invalid_json')],
  [
    'half an emoji for Gemini',
    chat('gemini-3.8-flash', { messages: user('\ud83d…') }),
    400,
    googleError('JSON'),
  ],
  [
    'half an emoji on OpenRouter',
    chat('anthropic/claude-haiku-5.5', { messages: user('\ud83d') }),
    400,
    passedOn('surrogate'),
  ],
])('only a strict model refuses %s', async (_name, request, status, body) => {
  expect(await post(strict, request)).toMatchObject({ status, body });
  expect((await post(lenient, request)).status).toBe(200);
});

test.each<[string, Request]>([
  ['an unknown model with any effort', chat('own', { reasoning_effort: 'max', messages: user([AUDIO]) })],
  ['a supported effort', claude('sonnet-4-6', effort('max'))],
  ['disabled thinking for Haiku 5.5', claude('haiku-5-5', thinking('disabled'))],
  ['disabled thinking for Haiku 4.5', claude('haiku-4-5', thinking('disabled'))],
  ['between_tools for Sonnet 5.5', claude('sonnet-5-5', thinking('between_tools'))],
  ['a forced tool for Haiku 5.5', claude('haiku-5-5', { tool_choice: { type: 'any' } })],
  ['an effort that OpenRouter replaces', chat('openai/gpt-5.5', { reasoning_effort: 'minimal' })],
  [
    'an image and a PDF for GPT',
    chat('gpt-6-luna', { messages: user([image(`data:image/png;base64,${PNG}`), FILE]) }),
  ],
  [
    'audio, and a PDF as an image, for Gemini',
    chat('gemini-3.8-flash', { messages: user([AUDIO, image(PDF)]) }),
  ],
  ['an emoji, and text that looks like an escape', claude('haiku-5-5', { system: '😀 \\ud83d' })],
])('a strict model accepts %s', async (_name, request) => {
  expect(await post(strict, request)).toMatchObject({ status: 200 });
});

test('a PDF as an image is refused for other models than Gemini', async () => {
  expect((await post(lenient, chat('gpt-6-luna', { messages: user([image(PDF)]) }))).status).toBe(400);
});

test('retirement depends on the date of the table, not on the clock', async () => {
  const now = jest.spyOn(Date, 'now');
  try {
    now.mockReturnValue(Date.parse('2100-01-01'));
    expect((await post(strict, responses('gpt-5.1'))).status).toBe(200);
    now.mockReturnValue(Date.parse('2026-01-01'));
    expect((await post(strict, responses('gpt-5-mini'))).status).toBe(404);
  } finally {
    now.mockRestore();
  }
});

const signed = { google: { thought_signature: 'signature of c1' } };
const call = { id: 'c1', function: { name: 'find', arguments: '{}' }, extra_content: signed };
const CALLED = { messages: [...user('Hi'), { role: 'assistant', tool_calls: [call] }, ...user('And?')] };
const toolUse = { role: 'assistant', content: [{ type: 'tool_use', id: 'c1', name: 'find', input: {} }] };

test.each<[string, Request, object]>([
  [
    'Anthropic',
    claude('haiku-5-5', { messages: [...user('Hi'), toolUse, ...user('And?')] }),
    anthropicError(
      'messages.1: `tool_use` ids were found without `tool_result` blocks immediately after: c1.',
    ),
  ],
  [
    'Anthropic, for a result alone',
    claude('haiku-5-5', { messages: user([{ type: 'tool_result', tool_use_id: 'c1' }]) }),
    anthropicError('messages.0: unexpected `tool_use_id`'),
  ],
  [
    'Responses',
    responses('gpt-6-luna', {
      input: [{ type: 'function_call', call_id: 'c1', name: 'find', arguments: '{}' }],
    }),
    error('No tool output found for function call c1.', null),
  ],
  ['Chat Completions', chat('gpt-6-luna', CALLED), error('did not have response messages: c1', null)],
  ['Google', chat('gemini-3.8-flash', CALLED), googleError('number of function response parts')],
  ['OpenRouter', chat('anthropic/claude-haiku-5.5', CALLED), passedOn('`tool_use` ids were found without')],
])(
  'an unpaired tool call is always refused, by a strict model in the words of %s',
  async (_name, request, body) => {
    expect(await post(strict, request)).toMatchObject({ status: 400, body });
    expect((await post(lenient, request)).status).toBe(400);
  },
);
