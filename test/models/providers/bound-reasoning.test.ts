// Conversations whose beginning changes, against a model that binds its thinking as Claude does.
import { join } from 'node:path';
import { createAnthropic } from '@ai-sdk/anthropic';
import { generateText } from 'ai';
import { z } from 'zod';
import { defineAgent } from '../../../src/activities/define-agent';
import { modelAgent } from '../../../src/models/model-agent';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { callAgent } from '../../../src/testing/call-agent';
import { Cassette } from '../../../src/testing/cassette';
import { type ScriptedReply, type ScriptedRequest, ScriptedModel } from '../../../src/testing/scripted-model';
import { TemporaryFolder } from '../../support/temporary-folder';
import { callScripted } from '../scripted';

const folder = TemporaryFolder.ofEachTest();
let model: ScriptedModel;
beforeAll(async () => {
  model = await ScriptedModel.start(() => '', { strict: true });
});
beforeEach(() => {
  Object.assign(process.env, {
    ANTHROPIC_BASE_URL: model.url,
    ANTHROPIC_API_KEY: 'key-of-the-test',
    OPENROUTER_BASE_URL: model.url,
  });
});
afterAll(() => model.close());

const CLAUDE = 'anthropic/claude-haiku-5-5';
/** The packages for Bedrock and Vertex give Anthropic's model another provider name. */
const hosted = (name: string) =>
  createAnthropic({ name, baseURL: model.url, apiKey: 'key' })('claude-haiku-5-5');
const HOSTS = [
  ['Anthropic', () => CLAUDE],
  ['OpenRouter', () => 'openrouter/anthropic/claude-haiku-5.5'],
  ['Bedrock', () => hosted('bedrock.anthropic.messages')],
  ['Vertex', () => hosted('vertex.anthropic.messages')],
] as const;

const reader = (options: object) =>
  modelAgent({
    name: 'reader',
    description: 'Reads pages',
    model: CLAUDE,
    instructions: 'Read.',
    tools: {
      page: {
        description: 'Returns a page',
        input: z.object({ number: z.number() }),
        effect: 'read',
        run: ({ number }) => `page ${number} `.repeat(1000),
      },
    },
    ...options,
  });

const readsUntil =
  (last: number) =>
  ({ turn, tools }: ScriptedRequest): ScriptedReply =>
    turn > last || tools.length === 0
      ? 'the end'
      : {
          kind: 'answer',
          reasoning: `thought ${turn}`,
          toolCalls: [{ name: 'page', input: { number: turn } }],
        };

/** Returns the numbers of the thoughts in each request. OpenRouter gets each one as text and as a detail. */
const thoughtsSent = (): string[] =>
  model.calls.map(({ request }) =>
    [...new Set(JSON.stringify(request.body).match(/(?<=thought )\d/g))].join(''),
  );
const types = (decisions: readonly { type: string }[]): string[] => decisions.map(({ type }) => type);

describe.each(HOSTS)('Claude at %s', (_host, open) => {
  test('gets all its reasoning back while nothing changes', async () => {
    const { decisions } = await callScripted(model, reader({ model: open() }), 'go', readsUntil(3));
    expect(thoughtsSent()).toEqual(['', '1', '12', '123']);
    expect(decisions).toEqual([]);
  });

  test('answers in its last allowed call, and only answered calls are charged', async () => {
    const agent = reader({ model: open(), maxSteps: 3 });
    const { output, decisions, usage } = await callScripted(model, agent, 'go', readsUntil(9));
    expect(output).toBe('the end');
    expect(thoughtsSent()).toEqual(['', '1', '']);
    expect(model.calls.at(-1)?.request.messages.filter(({ role }) => role === 'tool')).toHaveLength(2);
    expect(types(decisions)).toEqual(['toolsEnded', 'reasoningDropped']);
    expect(usage).toMatchObject([{ calls: 3 }]);
  });

  test('gets no earlier reasoning after a summary, so it refuses no request', async () => {
    const script = (request: ScriptedRequest): ScriptedReply =>
      request.turn === 3 && !request.messages[0]?.text.includes('Summary')
        ? { kind: 'error', status: 400, message: 'prompt is too long' }
        : readsUntil(3)(request);
    const { output, decisions } = await callScripted(model, reader({ model: open() }), 'go', script);
    expect(output).toBe('the end');
    expect(thoughtsSent()).toEqual(['', '1', '12', '', '', '2', '23']);
    expect(types(decisions)).toEqual(['conversationSummarised']);
  });
});

test('a retry finds the record of a call that was sent without reasoning', async () => {
  const artifacts = new FileArtifactStore(folder.path);
  await callScripted(model, reader({ maxSteps: 3 }), 'go', readsUntil(9), { artifacts });
  const again = await callScripted(model, reader({ maxSteps: 3 }), 'go', readsUntil(9), {
    artifacts,
    attempt: 2,
  });
  expect(again.output).toBe('the end');
  expect(model.calls).toEqual([]);
});

test('a cassette replays the refusal and the answer after it', async () => {
  const file = join(folder.path, 'claude.json');
  model.becomes(readsUntil(9));
  for (const mode of ['record', 'replay'] as const) {
    model.calls.length = 0;
    const cassette = await Cassette.open(file, { mode });
    process.env['ANTHROPIC_BASE_URL'] = cassette.anthropic;
    expect((await callAgent(reader({ maxSteps: 3 }), 'go')).output).toBe('the end');
    await cassette.close();
    expect(model.calls).toHaveLength(mode === 'record' ? 3 : 0);
  }
});

test('an agent that asks Anthropic for an error gets it', async () => {
  const thinking = { type: 'adaptive', blockBinding: { prefixMismatchBehavior: 'error' } };
  const agent = reader({ maxSteps: 3, providerOptions: { anthropic: { thinking } } });
  await expect(callScripted(model, agent, 'go', readsUntil(9))).rejects.toMatchObject({
    type: 'ModelRefused',
    message: expect.stringContaining('bound to a different conversation'),
  });
});

test('text that was cut inside an emoji is sent with a replacement character', async () => {
  await callScripted(model, reader({ prompt: () => `😀 ${'😀'.slice(0, 1)}` }), 'go', () => 'fine');
  expect(model.calls[0]?.request.messages[0]?.text).toBe('😀 \uFFFD');
});

test('context.model logs that the reasoning was dropped', async () => {
  const agent = defineAgent({
    name: 'editor',
    description: 'Edits',
    input: z.string(),
    output: z.string(),
    act: async (content, context) => {
      const asked = { role: 'user', content } as const;
      const first = await generateText({ model: context.model(CLAUDE), system: 'Draft.', messages: [asked] });
      const messages = [asked, ...first.response.messages, asked];
      return (await generateText({ model: context.model(CLAUDE), system: 'Edit.', messages })).text;
    },
  });
  const { decisions } = await callScripted(model, agent, 'go', () => 'text');
  expect(decisions.map(({ type }) => type)).toEqual(['reasoningDropped']);
});
