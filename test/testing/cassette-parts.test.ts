// A cassette notices a change of each part that the user supplies, and names it.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { createOpenAI } from '@ai-sdk/openai';
import { type LanguageModelMiddleware, ToolLoopAgent, wrapLanguageModel } from 'ai';
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, fetchTool, generate, modelAgent } from '../../src';
import { Cassette, type ScriptedReply, callAgent, callTask } from '../../src/testing';
import type { CassetteMode } from '../../src/testing/cassette';
import { addressOf } from '../../src/testing/loopback';
import { UNTRUSTED_RULE } from '../../src/util/untrusted';
import { png } from '../models/pictures/png';
import { startModel } from '../models/scripted';
import { connectModels } from '../released/cassettes/scenarios';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const environment = { ...process.env };
afterEach(() => void (process.env = { ...environment }));

const [GPT, CLAUDE, LOCAL] = ['openai/gpt-6-luna', 'anthropic/claude-haiku-5-5', 'compatible/local'] as const;
const [INSTRUCTIONS, INPUT, RESULT] = ['the instructions', 'the input or a message', 'the result of a tool'];
const order = z.object({ order: z.string() });
const find = { description: 'Finds', input: order, effect: 'read', run: (): string => 'found' };
const use = (name: string, input: object = { order: 'A' }): ScriptedReply => ({
  kind: 'answer',
  toolCalls: [{ name, input }],
});
const ORDER = '{"order":"A"}';

let model: string = GPT;

function define(options: object = {}): ReturnType<typeof defineAgent<unknown, unknown>> {
  return modelAgent({
    name: 'desk',
    description: 'Helps',
    instructions: 'Help.',
    model,
    ...options,
  }) as never;
}

function call(options: object, input: unknown = 'Hello.', context: object = {}): Promise<unknown> {
  return callAgent(define(options), input, context);
}

function callInTask(options: object, answers = {}): Promise<unknown> {
  const desk = define(options);
  const task = defineTask({
    name: 'help',
    description: 'Helps',
    input: z.string(),
    run: (text, context) => context.call(desk, text),
  });
  return callTask('help', 'Hello.', { config: defineTeam({ agents: [desk], tasks: [task] }), answers });
}

function inCode(name: string, act: Parameters<typeof defineAgent>[0]['act']): ReturnType<typeof define> {
  return defineAgent({ name, description: 'Works', input: z.unknown(), output: z.unknown(), act });
}

function callWrapped(settings: object): Promise<unknown> {
  const agent = new ToolLoopAgent({ model, ...settings });
  return callAgent(modelAgent({ name: 'desk', description: 'Helps', agent }), 'Hello.');
}

function callWithMiddleware(text: string): Promise<unknown> {
  const middleware: LanguageModelMiddleware = {
    specificationVersion: 'v3',
    transformParams: async ({ params }) => ({
      ...params,
      prompt: [{ role: 'system', content: text }, ...params.prompt],
    }),
  };
  return call({ model: wrapLanguageModel({ model: createOpenAI()('gpt-6-luna'), middleware }) });
}

function fail(message: string): never {
  throw new Error(message);
}

/** The part that a miss names, the program with a text that changes, and the model's replies before "Done.". */
type Row = readonly [
  part: string,
  run: (text: string, isChanged: boolean) => Promise<unknown>,
  replies?: readonly ScriptedReply[],
];

/** These parts have another place in each API. */
const OF_EACH_API: Record<string, Row> = {
  model: ['the model', (text) => call({ model: `${model}-${text}` })],
  instructions: [INSTRUCTIONS, (text) => call({ instructions: text })],
  input: [INPUT, (text) => call({}, { text })],
  "tool's description": [
    'the tool find',
    (text) => call({ tools: { find: { ...find, description: text } } }),
  ],
  "tool's result": [RESULT, (text) => call({ tools: { find: { ...find, run: () => text } } }), [use('find')]],
  'output schema': ['the output schema', (text) => call({ output: order.describe(text) }), [ORDER]],
};

const OTHERS: Record<string, Row> = {
  'result of `instructions`': [INSTRUCTIONS, (text) => call({ instructions: () => text })],
  'result of `prompt`': [INPUT, (text) => call({ prompt: () => text })],
  'file in a prompt': [
    INPUT,
    (text) => call({ prompt: () => [{ type: 'file', mediaType: 'image/png', data: png(text, 90) }] }),
  ],
  goal: [INPUT, (text) => call({}, 'Hello.', { goal: text })],
  "step's instruction": [INPUT, (text) => call({}, 'Hello.', { instruction: text })],
  'provider option': ['the setting user', (text) => call({ providerOptions: { openai: { user: text } } })],
  temperature: [
    'the setting temperature',
    (_text, isChanged) => call({ model: LOCAL, temperature: isChanged ? 1 : 0 }),
  ],
  "tool's name": ['the tools', (text) => call({ tools: { [text]: find } })],
  "tool's schema": [
    'the tool find',
    (text) => call({ tools: { find: { ...find, input: order.describe(text) } } }),
  ],
  "tool's error": [
    RESULT,
    (text) => call({ tools: { find: { ...find, run: () => fail(text) } } }),
    [use('find')],
  ],
  "built-in tool's option": [
    'the tool fetch',
    (text) => call({ tools: { fetch: fetchTool({ allow: [`${text}.invalid`] }) } }),
  ],
  'note of a refusal': [
    RESULT,
    (note) =>
      callInTask({ tools: { find: { ...find, approval: true } } }, { '1.approval': { answer: 'no', note } }),
    [use('find')],
  ],
  'rule in `calls`': [
    INSTRUCTIONS,
    (_text, isChanged) => callInTask({ tools: { find }, calls: { find: { max: isChanged ? 1 : 2 } } }),
  ],
  'problem from `check`': [
    INPUT,
    (text) => callInTask({ check: (answer: string) => (answer === 'Done.' ? undefined : text) }),
    ['Maybe.'],
  ],
  "schema's message": [
    INPUT,
    (text) => call({ output: order.refine((one) => one.order === 'A', text) }),
    ['{"order":"B"}', ORDER],
  ],
  "delegate's description": [
    'the tool clerk',
    (text) => callInTask({ agents: [define({ name: 'clerk', description: text })] }),
  ],
  "delegate's instructions": [
    INSTRUCTIONS,
    (text) => callInTask({ agents: [define({ name: 'clerk', instructions: text })] }),
    [use('clerk', { input: 'Go.' })],
  ],
  "delegate's output": [
    RESULT,
    (text) => callInTask({ agents: [inCode('clerk', () => text)] }),
    [use('clerk', { input: 'Go.' })],
  ],
  "handoff's description": [
    'the tool transfer_to_boss',
    (text) => callInTask({ handoffs: [define({ name: 'boss', description: text })] }),
  ],
  'result that only a handoff reads': [
    INPUT,
    (text) =>
      callInTask({ tools: { find: { ...find, run: () => text } }, handoffs: [define({ name: 'boss' })] }),
    [
      {
        kind: 'answer',
        toolCalls: [
          { name: 'find', input: { order: 'A' } },
          { name: 'transfer_to_boss', input: {} },
        ],
      },
    ],
  ],
  'result of `prepareStep`': [
    INPUT,
    (content) => callWrapped({ prepareStep: () => ({ messages: [{ role: 'user', content }] }) }),
  ],
  'text from middleware': [INSTRUCTIONS, callWithMiddleware],
  'prompt of `generate`': [
    INPUT,
    (prompt) =>
      callAgent(
        inCode('coder', (_input, context) =>
          generate(context, { model, system: 'Read.', prompt, output: order }),
        ),
        null,
      ),
    [ORDER],
  ],
  "instructions that repeat Cadre's words": [
    INSTRUCTIONS,
    (_text, isChanged) =>
      call({ tools: { find }, instructions: isChanged ? `Help.\n\n${UNTRUSTED_RULE}` : 'Help.' }),
  ],
  "result that repeats Cadre's words": [
    RESULT,
    (_text, isChanged) =>
      call({ tools: { find: { ...find, run: () => (isChanged ? `found\n${UNTRUSTED_RULE}` : 'found') } } }),
    [use('find')],
  ],
};

/** Returns the messages of the misses. */
async function play(mode: CassetteMode, run: () => Promise<unknown>): Promise<string[]> {
  const cassette = await Cassette.open(join(folder.path, 'cassette.json'), { mode });
  connectModels(cassette);
  try {
    await run();
  } catch (error) {
    if (cassette.misses.length === 0) throw error;
  } finally {
    await cassette.close().catch(() => undefined);
  }
  return cassette.misses.map(({ message }) => message);
}

const CASES = [
  ...[GPT, CLAUDE, LOCAL].flatMap((name) =>
    Object.entries(OF_EACH_API).map((entry) => [...entry, name] as const),
  ),
  ...Object.entries(OTHERS).map((entry) => [...entry, GPT] as const),
].map(([title, row, name]) => ({ title, row, name }));

test.each(CASES)('a changed $title is a miss ($name)', async ({ row: [part, run, replies = []], name }) => {
  model = name;
  const provider = await startModel({ strict: false });
  provider.becomes((request) => replies[request.call - 1] ?? 'Done.');
  const recorded = await play('record', () => run('first', false));
  await provider.close();
  expect(recorded).toEqual([]);
  expect(await play('replay', () => run('first', false))).toEqual([]);
  for (const mode of ['replay', 'upgrade'] as const)
    expect((await play(mode, () => run('second', true)))[0]).toContain(` in ${part}. First difference`);
});

test.each([true, false])(
  'a recording with `trusted: %s` on a delegate replays with the opposite',
  async (trusted) => {
    model = GPT;
    const run = (isTrusted: boolean) => (): Promise<unknown> => {
      const writer = define({ name: 'writer', trusted: isTrusted });
      const desk = define({ agents: [writer] });
      const task = defineTask({
        name: 'help',
        description: 'Helps',
        input: z.string(),
        run: async (text, context) => context.call(writer, await context.call(desk, text)),
      });
      return callTask('help', 'Hello.', { config: defineTeam({ agents: [desk], tasks: [task] }) });
    };
    const provider = await startModel();
    provider.becomes((request) =>
      request.call === 1 ? use('writer', { input: 'Write.' }) : 'A "draft".\nDone.',
    );
    expect(await play('record', run(trusted))).toEqual([]);
    await provider.close();
    expect(await play('replay', run(!trusted))).toEqual([]);
  },
);

test('the provider gets the same requests with and without a cassette, and no others', async () => {
  model = LOCAL;
  const seen: unknown[] = [];
  const provider = createServer((request, response) => {
    const { host: _host, ...headers } = request.headers;
    void request.toArray().then((chunks) => {
      seen.push({ url: request.url, headers, body: chunks.join('') });
      const choices = [{ message: { role: 'assistant', content: 'Done.' }, finish_reason: 'stop' }];
      response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify({ choices }));
    });
  });
  await new Promise<void>((resolve) => provider.listen(0, '127.0.0.1', resolve));
  process.env['CADRE_MODEL_URL'] = addressOf(provider);
  const run = (): Promise<unknown> => call({ tools: { find }, stream: false });
  try {
    await run();
    await play('record', run);
  } finally {
    provider.close();
  }
  expect(seen).toEqual([seen[0], seen[0]]);
});

test('a secret in a text of Cadre is not recorded, and does not keep the text from being recognised', async () => {
  model = GPT;
  const provider = await startModel();
  process.env['SHOP_PASSWORD'] = 'canary-"password"';
  await play('record', () => call({}, 'Hello.', { goal: 'Use canary-"password"' }));
  await provider.close();
  const text = readFileSync(join(folder.path, 'cassette.json'), 'utf8');
  expect(text).not.toContain('canary');
  const [{ supplied }] = (JSON.parse(text) as { exchanges: [{ supplied: unknown }] }).exchanges;
  expect(JSON.stringify(supplied)).not.toContain('Goal:');
});
