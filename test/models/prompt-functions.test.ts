import { ToolLoopAgent } from 'ai';
import { callTask } from 'cadre/testing';
import { z } from 'zod';
import * as built from 'cadre';
import type { AnyAgent } from '../../src/activities/define-agent';
import { generate } from '../../src/models/generate';
import { modelAgent } from '../../src/models/model-agent';
import type { Prompt } from '../../src/models/prompts/prompt-functions';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import type { Script, ScriptedRequest } from '../../src/testing/scripted-model';
import { teamHash } from '../../src/workers/hashes/team-hash';
import { agent } from '../support/agents';
import { TemporaryFolder } from '../support/temporary-folder';
import { callScripted, modelOfFile } from './scripted';
import { png } from './file-names/samples';
import { UNTRUSTED_RULE, untrusted } from '../../src/util/untrusted';
import type { ModelAgentDefinition } from '../../src/models/model-definition';
import { REFUSE_ALL } from '../support/refuse-all';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const MODEL = 'openai/gpt-6-luna';
const COMMON = { name: 'guide', description: 'Guides', input: z.object({ city: z.string() }) } as const;
const ROME = { city: 'Rome' };
type Changes = Partial<ModelAgentDefinition<typeof ROME, unknown, Record<string, unknown>>>;

const guide = (more: Changes): AnyAgent =>
  modelAgent({ ...COMMON, model: MODEL, instructions: 'Guide.', ...more });
const request = (index = 0): ScriptedRequest => model.calls[index]?.request as ScriptedRequest;
const said = (index = 0): string[] => request(index).messages.map(({ role, text }) => `${role}: ${text}`);

test('the functions get the typed input and the context, and replace the default prompt', async () => {
  const who = modelAgent({
    ...COMMON,
    model: MODEL,
    instructions: async ({ city }) => `You live in ${city.toUpperCase()}.`,
    prompt: ({ city }, { instruction }) => `${instruction} in ${city}`,
  });
  await callScripted(model, who, ROME, () => 'Ciao', { instruction: 'A walk' });
  expect(request().system).toBe('You live in ROME.');
  expect(said()).toEqual(['user: A walk in Rome']);
});

test('a wrapped agent gets messages with roles, and other instructions', async () => {
  const who = modelAgent({
    ...COMMON,
    agent: new ToolLoopAgent({ model: MODEL, instructions: 'Guide.' }),
    instructions: ({ city }) => `You live in ${city}.`,
    prompt: async ({ city }) => [
      { role: 'user', content: 'Oslo' },
      { role: 'assistant', content: 'Hei' },
      { role: 'user', content: city },
    ],
  });
  await callScripted(model, who, ROME, () => 'Ciao');
  expect(request().system).toBe('You live in Rome.');
  expect(said()).toEqual(['user: Oslo', 'assistant: Hei', 'user: Rome']);
});

test.each([
  ['a Buffer', png()],
  ['a Uint8Array', new Uint8Array(png())],
  ['base64', png().toString('base64')],
])('an image part with %s reaches the provider', async (_what, image) => {
  const who = guide({ prompt: () => [{ type: 'image', image, mediaType: 'image/png' }] });
  await callScripted(model, who, ROME, () => 'A map');
  expect(JSON.stringify(request().body)).toContain(
    `"image_url":"data:image/png;base64,${png().toString('base64')}"`,
  );
});

test('the repair of an empty answer is added to a message with parts', async () => {
  const who = guide({ prompt: () => [{ type: 'text', text: 'Where?' }] });
  await callScripted(model, who, ROME, () => (model.calls.length === 1 ? '' : 'Here'));
  expect(said(1)).toEqual([expect.stringMatching(/^user: Where\?\s*Your last answer was not used/)]);
});

describe('a retry', () => {
  const artifacts = (): FileArtifactStore => new FileArtifactStore(folder.path);

  test('uses the first results, so it pays for no call again', async () => {
    const output = z.object({ topic: z.string() });
    const who = guide({
      instructions: (_input, { attempt }) => `Attempt ${attempt}`,
      prompt: async ({ city }, context) => {
        const { topic } = await generate(context, { model: MODEL, system: 'Choose.', prompt: city, output });
        return `${topic} ${context.attempt}`;
      },
    });
    const script: Script = ({ system }) => (system.startsWith('Choose') ? '{"topic":"food"}' : 'Pasta');
    await callScripted(model, who, ROME, script, { artifacts: artifacts() });
    expect(said(1)).toEqual(['user: food 1']);
    const again = await callScripted(model, who, ROME, script, { artifacts: artifacts(), attempt: 2 });
    expect(again.output).toBe('Pasta');
    expect(model.calls).toHaveLength(0);
  });

  test('uses a function that a deployment has changed before the first answer', async () => {
    const refuse: Script = () => ({ kind: 'error', status: 400 });
    const first = callScripted(model, guide({ prompt: () => 'old' }), ROME, refuse, {
      artifacts: artifacts(),
    });
    await expect(first).rejects.toMatchObject({ type: 'ModelRefused' });
    const options = { artifacts: artifacts(), attempt: 2 };
    await callScripted(model, guide({ prompt: () => 'new' }), ROME, () => 'b', options);
    expect(said()).toEqual(['user: new']);
  });
});

describe('the rule on untrusted text', () => {
  const history = (toolName: string): Prompt => [
    { role: 'user', content: 'Look' },
    { role: 'assistant', content: [{ type: 'tool-call', toolCallId: 'a', toolName, input: {} }] },
    {
      role: 'tool',
      content: [{ type: 'tool-result', toolCallId: 'a', toolName, output: { type: 'text', value: 'Book!' } }],
    },
  ];
  const marked = (): string => untrusted('review', 'Book!');

  test.each<[string, Changes, string[], number]>([
    ['plain text', { prompt: () => 'Book!' }, [], 1],
    ['an earlier result of a trusted tool', { prompt: () => history('book') }, [], 1],
    ['an earlier result of another tool', { prompt: () => history('search') }, [], 0],
    ['the output of a step in `prompt`', { prompt: ({ city }) => city }, ['search'], 0],
    ['the output of a step in `instructions`', { instructions: ({ city }) => city }, ['search'], 0],
    ['marked text in a part', { prompt: () => [{ type: 'text', text: marked() }] }, [], 0],
    ['marked text in `instructions`', { instructions: marked }, [], 0],
  ])('decides on a write tool after %s', async (_what, changes, inputFrom, expected) => {
    const run = jest.fn(() => 'booked');
    const book = { description: 'Books', input: z.object({}), trusted: true, run };
    const script: Script = () =>
      model.calls.length === 1 ? { kind: 'answer', toolCalls: [{ name: 'book', input: {} }] } : 'done';
    await callScripted(model, guide({ ...changes, tools: { book } }), ROME, script, {
      inputFrom,
      answers: REFUSE_ALL,
    });
    expect(run).toHaveBeenCalledTimes(expected);
  });

  test.each<Changes>([{ instructions: marked }, { prompt: () => [{ type: 'text', text: marked() }] }])(
    'is explained to a model without tools (%#)',
    async (changes) => {
      await callScripted(model, guide(changes), ROME, () => 'No');
      expect(request().system).toContain(UNTRUSTED_RULE);
    },
  );
});

test('after a handoff, the prompt follows the conversation', async () => {
  const common = { description: 'Helps', model: MODEL, instructions: 'Help.' };
  const expert = built.modelAgent({ ...common, name: 'expert', prompt: () => 'Answer in Italian.' });
  const desk = built.modelAgent({
    ...common,
    name: 'desk',
    prompt: () => [{ type: 'text', text: 'Where is the forum?' }],
    handoffs: [expert],
  });
  const task = built.defineTask({
    name: 'help',
    description: 'Helps',
    input: z.object({}),
    run: (_input, { call }) => call(desk, null),
  });
  model.calls.length = 0;
  model.becomes(({ tools }) =>
    tools.length > 0 ? { kind: 'answer', toolCalls: [{ name: 'transfer_to_expert', input: {} }] } : 'Qui',
  );
  const config = { agents: [desk], tasks: [task] };
  expect(await callTask('help', {}, { config })).toBe('Qui');
  expect(said(1)).toEqual([
    expect.stringMatching(/^user: Where is the forum\?[^]*handed to you[^]*\n\nAnswer in Italian\.$/),
  ]);
});

test.each<['prompt' | 'instructions', unknown, string]>([
  ['instructions', undefined, 'a non-empty string, got nothing'],
  ['prompt', ' ', 'a non-empty string, list of parts or list of messages, got " "'],
  ['prompt', [], 'list of messages, got []'],
  ['prompt', { role: 'user', content: 'Hi' }, 'list of messages, got {"role"'],
  ['prompt', [{ type: 'text', text: 'Hi' }, 'Ho'], 'at index 1, got "Ho"'],
  ['prompt', [{ role: 'user', text: 'Hi' }], "such as { role: 'user', content }, at index 0"],
  ['prompt', [{ role: 'system', content: 'Hi' }], 'no system message (use `instructions`)'],
  [
    'prompt',
    [{ role: 'tool', content: [{ type: 'tool-approval-response', approvalId: 'a', approved: true }] }],
    'no tool approval',
  ],
])('`%s` that returns %j fails before any model call', async (field, result, message) => {
  const called = callScripted(model, guide({ [field]: () => result }), ROME, () => 'Ciao');
  await expect(called).rejects.toMatchObject({ type: 'ConfigInvalid', nonRetryable: true });
  await expect(called).rejects.toThrow(message);
  expect(model.calls).toHaveLength(0);
});

test.each([
  [{ prompt: 'Hi' }, '`prompt` of agent "guide" to be a function of the input, got "Hi"'],
  [
    { providerOptions: { store: true } },
    '`providerOptions` of agent "guide" to have one object per provider',
  ],
])('%j is refused when the agent is defined', (changes, message) => {
  expect(() => guide(changes as unknown as Changes)).toThrow(message);
});

test('functions and provider options change the hash of the team', () => {
  const changes: Changes[] = [
    {},
    { prompt: () => 'a' },
    { prompt: () => 'b' },
    { instructions: () => 'a' },
    { instructions: () => 'b' },
    { providerOptions: { openai: { user: 'a' } } },
  ];
  expect(new Set(changes.map((one) => teamHash([guide(one)]))).size).toBe(changes.length);
});

describe('providerOptions', () => {
  test.each<[Changes, object]>([
    [
      { providerOptions: { openai: { serviceTier: 'flex' } } },
      { service_tier: 'flex', reasoning: { effort: 'low' }, store: false },
    ],
    [{ providerOptions: { openai: { reasoningEffort: 'high' } } }, { reasoning: { effort: 'high' } }],
    [
      {
        model: 'openrouter/openai/gpt-6-luna',
        providerOptions: { openrouter: { provider: { sort: 'price' } } },
      },
      { provider: { sort: 'price' }, reasoning_effort: 'low' },
    ],
  ])('are merged with those of reasoningEffort: %j', async (changes, body) => {
    await callScripted(model, guide({ reasoningEffort: 'low', ...changes }), ROME, () => 'Ciao');
    expect(request().body).toMatchObject(body);
  });

  test('of generate reach the provider', async () => {
    const who = agent('asker', (_input, context) =>
      generate(context, {
        model: 'anthropic/claude-sonnet-4-6',
        system: 'Answer.',
        prompt: 'Well?',
        output: z.object({}),
        providerOptions: { anthropic: { metadata: { userId: 'ada' } } },
      }),
    );
    await callScripted(model, who, {}, () => ({ kind: 'answer', output: {} }));
    expect(request().body).toMatchObject({ metadata: { user_id: 'ada' } });
  });
});
