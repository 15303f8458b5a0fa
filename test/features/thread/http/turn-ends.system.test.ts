// Turns without a final text, and approvals that a provider requests. The page has both `sendAutomaticallyWhen` helpers.
import type { LanguageModelV3, LanguageModelV3Content, LanguageModelV3Prompt } from '@ai-sdk/provider';
import {
  lastAssistantMessageIsCompleteWithApprovalResponses as hasResponses,
  lastAssistantMessageIsCompleteWithToolCalls as hasOutputs,
} from 'ai';
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../../src';
import { chatHandler } from '../../../../src/entries/http';
import { imitateHostedMcp } from '../../../models/tools/hosted-mcp';
import { until } from '../../../support/cli';
import { rounds } from '../../../support/size';
import { loadSdk } from '../../../support/sdk-versions';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

const usage = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 },
};
/** The next answers of all agents. A word is a picture, a text with a full stop, or the end of a tool's name. `...` cuts a text off. */
let script: string[] = [];
let lastPrompt: LanguageModelV3Prompt = [];
const model: LanguageModelV3 = {
  specificationVersion: 'v3',
  provider: 'openai',
  modelId: 'gpt-6-luna',
  supportedUrls: {},
  doStream: () => Promise.reject(new Error('This model does not stream')),
  doGenerate: async ({ prompt, tools = [] }) => {
    lastPrompt = prompt;
    const answer = script.shift() ?? '';
    const content = answer.split(' ').flatMap((word): LanguageModelV3Content | LanguageModelV3Content[] => {
      if (word.startsWith('hosted_')) {
        const call = { toolName: word, toolCallId: word, providerExecuted: true };
        return [
          { ...call, type: 'tool-call', input: '{}' },
          { ...call, type: 'tool-result', result: 'ok' },
        ];
      }
      if (word === 'picture')
        return { type: 'file', mediaType: 'image/png', data: new Uint8Array([1, 2, 3]) };
      if (word === '' || word.endsWith('.')) return { type: 'text', text: word || '\n' };
      const toolName = tools.find(({ name }) => name.endsWith(word))?.name ?? word;
      return { type: 'tool-call', toolName, toolCallId: `${word}-${script.length}`, input: '{}' };
    });
    const hasCalls = content.some((part) => part.type === 'tool-call' && !part.providerExecuted);
    const unified = answer.endsWith('...') ? 'length' : hasCalls ? 'tool-calls' : 'stop';
    return { content, finishReason: { unified, raw: '' }, usage, warnings: [] };
  },
};

const compensate = jest.fn();
const inputSchema = z.object({});
const tool = { inputSchema, execute: () => 'ok' };
const base = { description: 'For tests', instructions: 'Help.', model, input: inputSchema };
const expert = modelAgent({ ...base, name: 'expert' });
const reader = modelAgent({ ...base, name: 'reader', handoffs: [expert] });
const writer = modelAgent({ ...base, name: 'writer', tools: { save: tool } });

const write = { type: 'provider', id: 'openai.shell', args: {}, inputSchema } as const;
const search = { ...write, id: 'openai.web_search' } as const;

function makeDesk(name: string, more: object = {}) {
  const { ToolLoopAgent, hasToolCall, stepCountIs } = loadSdk(7);
  const tools = {
    book: tool,
    look: tool,
    pay: tool,
    done: { inputSchema },
    hosted_write: write,
    hosted_search: search,
  };
  return modelAgent({
    name,
    description: 'For tests',
    agent: new ToolLoopAgent({
      model,
      tools,
      stopWhen: [hasToolCall('pay'), hasToolCall('done'), stepCountIs(3)],
    }),
    rights: {
      book: { trusted: true, compensate },
      look: { effect: 'read', trusted: true },
      pay: { approval: true },
    },
    ...more,
  });
}

function makeHosted(name: string, stream: boolean) {
  const { model: hosted, tracker } = imitateHostedMcp();
  const agent = new (loadSdk(7).ToolLoopAgent)({ model: hosted, tools: { tracker } });
  return modelAgent({ name, description: 'For tests', agent, stream });
}

let cadre: ServerCadre;
let chats = 0;
beforeAll(async () => {
  const agents = [
    makeDesk('team', { agents: [reader, writer], handoffs: [expert] }),
    makeDesk('whole', { stream: false }),
    makeDesk('typed', { output: z.object({ total: z.number() }) }),
    modelAgent({
      ...base,
      input: z.string(),
      name: 'brief',
      maxOutputTokens: 9,
      tools: { book: { ...tool, trusted: true, compensate } },
    }),
    makeHosted('live', true),
    makeHosted('quiet', false),
  ];
  cadre = await startServerCadre([...defineTeam({ agents }).agents]);
});
afterAll(() => cadre.close());

async function converse(agent: string, answers: string, approved = true) {
  script = answers.split(',');
  compensate.mockClear();
  const id = `chat-${chats++}`;
  const handler = chatHandler({
    client: () => cadre.client,
    authorize: () => ({ thread: id, agent, approver: 'ada' }),
    onError: () => undefined,
  });
  const chat: BrowserChat = new BrowserChat(handler, {
    id,
    sendAutomaticallyWhen: (state) => hasOutputs(state) || hasResponses(state),
    onToolCall: ({ toolCall: { toolCallId } }) =>
      void chat.addToolOutput({ tool: 'done', toolCallId, output: 'ok' }),
  });
  await chat.sendMessage({ text: 'Go.' });
  if (chat.approvalId !== '') await chat.respond(approved);
  await until(
    () =>
      chat.status === 'error' ||
      (chat.status === 'ready' && chat.lastMessage?.metadata?.status === 'completed'),
  );
  const reloaded = new BrowserChat(handler, { messages: await handler.messages({ thread: id }) });
  return { chat, pages: [chat, reloaded], answer: (await cadre.client.thread(id).messages()).at(-1) };
}

const ENDS = [
  ['team', 'book,Paying. pay', 'stopWhen', 'Paying.'],
  ['whole', 'picture', 'file', ''],
  ['team', 'book,expert,', 'silence', ''],
  ['team', 'look,,Repaired.', undefined, 'Repaired.'],
  ['whole', 'One. look,look,Three. look', 'stopWhen', 'One.\n\nThree.'],
  ['team', 'done', 'stopWhen', ''],
  ['team', 'picture', 'file', ''],
  ['whole', 'book,look,', 'silence', ''],
  ['team', 'Here. look,', 'silence', 'Here.'],
  ['team', 'writer,save,Saved.,', 'silence', ''],
  ['team', 'expert,,Repaired.', undefined, 'Repaired.'],
  ['team', 'reader,Over. expert,,Read.,,Repaired.', undefined, 'Repaired.'],
] as const;

test.each(ENDS.slice(0, rounds(4, ENDS.length)))(
  '%s completes "%s" with the reason %s, and the chat continues',
  async (agent, answers, stopReason, text) => {
    const { chat, pages, answer } = await converse(agent, answers);
    expect([answer?.failure, answer?.stopReason, answer?.text, script]).toEqual([
      undefined,
      stopReason,
      text,
      [],
    ]);
    expect(compensate).not.toHaveBeenCalled();
    for (const page of pages) {
      expect(page.lastMessage?.metadata).toEqual({ status: 'completed', stopReason });
      expect(
        page.shown.filter((line) => line.trim() !== '' && !line.endsWith('output-available')).join('\n\n'),
      ).toBe(text);
      expect(JSON.stringify(page.lastMessage).includes('data:image/png;base64,AQID')).toBe(
        stopReason === 'file',
      );
      expect(hasOutputs(page) || hasResponses(page)).toBe(false);
    }
    script = ['Welcome.'];
    await chat.sendMessage({ text: 'Thanks.' });
    expect(chat.shown).toEqual(['Welcome.']);
    expect(lastPrompt.map(({ role }) => role).join()).not.toMatch(/tool,user|user,user|assistant,assistant/);
    expect(JSON.stringify(lastPrompt)).not.toMatch(/"text":"(\\n)?"|"content":\[\]/);
  },
);

test('a text that reaches `maxOutputTokens` ends its turn, which keeps its effects', async () => {
  const { pages, answer } = await converse('brief', 'book,Once...');
  expect(answer).toMatchObject({ text: 'Once...', finishReason: 'length' });
  expect(compensate).not.toHaveBeenCalled();
  for (const page of pages) {
    expect(page.lastMessage?.metadata).toEqual({ status: 'completed', finishReason: 'length' });
    expect(page.shown).toEqual(['book output-available', 'Once...']);
  }
});

test('a repeated answer replaces the cut-off text, but not the tool that the provider has run', async () => {
  script = ['hosted_write Once...', 'Whole.'];
  const thread = cadre.client.thread('repeated', { agent: 'team' });
  const turn = await thread.send('Go.');
  await turn.result();
  const answer = (await thread.messages({ ui: true })).at(-1);
  expect(answer).toMatchObject({ text: 'Whole.', parts: [{ tool: 'hosted_write' }, { type: 'text' }] });
  expect(JSON.stringify(answer)).toContain('tool-hosted_write');
  const parts = [];
  for await (const part of turn.parts()) parts.push(part);
  const [first] = parts.flatMap((part) => (part.type === 'text' ? [part.block] : []));
  expect(parts.filter(({ type }) => type === 'reset')).toMatchObject([{ blocks: [first] }]);
});

test.each([
  ['hosted_write', 'silence'],
  ['hosted_search,Found.', undefined],
])('the answers "%s" of a provider\'s tool end with the reason %s', async (answers, stopReason) => {
  const { answer } = await converse('team', answers);
  expect([answer?.failure, answer?.stopReason, script]).toEqual([undefined, stopReason, []]);
});

test('a turn without its structured output fails at `stopWhen`', async () => {
  const { answer } = await converse('typed', 'look,look,look');
  expect(answer?.failure?.message).toContain('`stopWhen`');
});

test.each([
  ['live', true],
  ['live', false],
  ['quiet', true],
])("the page of %s answers a provider's request for approval with %s", async (agent, approved) => {
  const { chat, pages, answer } = await converse(agent, '', approved);
  const end = approved ? ['mcp.close output-available', 'Closed.'] : ['mcp.close output-denied', 'Fine.'];
  for (const page of pages) expect(page.shown.toSorted()).toEqual(['Closing.', ...end].toSorted());
  expect(answer?.parts.map(({ type }) => type)).toEqual(['text', 'tool', 'text']);
  await chat.sendMessage({ text: 'Thanks.' });
  expect(chat.shown).toEqual(['Fine.']);
});
