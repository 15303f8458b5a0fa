// A provider numbers the calls of each answer from 0. The page has both of the SDK's `sendAutomaticallyWhen` helpers.
import type { LanguageModelV3, LanguageModelV3Prompt, LanguageModelV3StreamPart } from '@ai-sdk/provider';
import {
  getToolName,
  isToolUIPart,
  lastAssistantMessageIsCompleteWithApprovalResponses as hasResponses,
  lastAssistantMessageIsCompleteWithToolCalls as hasOutputs,
  simulateReadableStream,
} from 'ai';
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../../src';
import { chatHandler } from '../../../../src/entries/http';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

const usage = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 },
};

/** A script such as `<look pay,locate>` lists the calls of each answer. Without `own`, it is the user's message. */
function makeModel(name: string, own?: string): LanguageModelV3 {
  const answer = (prompt: LanguageModelV3Prompt) => {
    const all = JSON.stringify(prompt);
    const round = prompt.filter(({ role }) => role === 'assistant').length;
    const names = (own ?? /<([\w ,]+)>/.exec(all)?.[1])?.split(',')[round]?.split(' ') ?? [];
    const calls = names.map((toolName, index) => ({
      type: 'tool-call' as const,
      toolName,
      toolCallId: `call-${index}`,
      input: JSON.stringify({ label: `${name}-${round}-${index}` }),
    }));
    const finishReason = { unified: calls.length > 0 ? 'tool-calls' : 'stop', raw: '' } as const;
    return { calls, finishReason, text: `${name} says ${round}.` };
  };
  return {
    specificationVersion: 'v3',
    provider: 'openai',
    modelId: 'gpt-6-luna',
    supportedUrls: {},
    doGenerate: async ({ prompt }) => {
      const { calls, finishReason, text } = answer(prompt);
      return { content: [{ type: 'text', text }, ...calls], finishReason, usage, warnings: [] };
    },
    doStream: async ({ prompt }) => {
      const { calls, finishReason, text } = answer(prompt);
      const chunks: LanguageModelV3StreamPart[] = [
        { type: 'text-start', id: 't' },
        { type: 'text-delta', id: 't', delta: text },
        { type: 'text-end', id: 't' },
        ...calls,
        { type: 'finish', finishReason, usage },
      ];
      return { stream: simulateReadableStream({ chunks }) };
    },
  };
}

const base = { description: 'For tests', input: z.object({ label: z.string() }) };
function makeAgent(name: string, more: object, script?: string) {
  return modelAgent({
    name,
    description: 'For tests',
    instructions: 'Help.',
    model: makeModel(name, script),
    tools: {
      locate: { ...base, effect: 'read' },
      erase: { ...base, approval: true },
      look: { ...base, effect: 'read', run: ({ label }) => label },
      pay: { ...base, approval: true, run: ({ label }) => label },
    },
    ...more,
  });
}
const clerk = makeAgent('clerk', { input: base.input, stream: true }, 'look,locate,pay');
const agents = [makeAgent('live', { agents: [clerk], stream: true }), makeAgent('quiet', { stream: false })];

let cadre: ServerCadre;
let chats = 0;
beforeAll(async () => {
  cadre = await startServerCadre([...defineTeam({ agents }).agents]);
});
afterAll(() => cadre.close());

/** Approves and runs all calls. Each call returns its label. */
async function converse(agent: string, text: string) {
  const id = `chat-${chats++}`;
  const handler = chatHandler({
    client: () => cadre.client,
    authorize: () => ({ thread: id, agent, approver: 'ada', approvesAfterUntrusted: true }),
  });
  const asked: string[] = [];
  const chat: BrowserChat = new BrowserChat(handler, {
    id,
    sendAutomaticallyWhen: (state) => hasOutputs(state) || hasResponses(state),
    onToolCall: ({ toolCall: { toolName: tool, toolCallId, input } }) => {
      asked.push(`run ${tool} ${labelOf(input)}`);
      void chat.addToolOutput({ tool, toolCallId, output: labelOf(input) });
    },
  });
  const listCalls = () => chat.lastMessage?.parts.filter(isToolUIPart) ?? [];
  await chat.sendMessage({ text });
  for (;;) {
    await until(
      () =>
        chat.status === 'error' ||
        (chat.status === 'ready' &&
          (chat.approvalId !== '' || chat.lastMessage?.metadata?.status === 'completed')),
    );
    expect(chat.error).toBeUndefined();
    const call = listCalls().find(({ state }) => state === 'approval-requested');
    if (call === undefined) break;
    asked.push(`approve ${getToolName(call)} ${labelOf(call.input)}`);
    await chat.addToolApprovalResponse({ id: chat.approvalId, approved: true });
  }
  return {
    asked,
    outputs: listCalls().map(({ output }) => output),
    history: await handler.messages({ thread: id }),
  };
}

function labelOf(input: unknown): string {
  return base.input.parse(input).label;
}

test('each approval of an agent that does not stream shows its own tool and input', async () => {
  const { asked, outputs } = await converse('quiet', '<locate,pay,pay,erase>');
  expect(asked).toEqual([
    'run locate quiet-0-0',
    'approve pay quiet-1-0',
    'approve pay quiet-2-0',
    'approve erase quiet-3-0',
    'run erase quiet-3-0',
  ]);
  expect(outputs).toEqual(['quiet-0-0', 'quiet-1-0', 'quiet-2-0', 'quiet-3-0']);
});

test("the page gets no other call of a delegate, and the delegate's output goes to its own call", async () => {
  const { outputs, history } = await converse('live', '<clerk>');
  expect(outputs).toEqual(['clerk says 3.', 'clerk-1-0', 'clerk-2-0']);
  expect(JSON.stringify(history)).not.toContain('tool-look');
});

test("a browser's output does not overwrite earlier calls", async () => {
  const { outputs } = await converse('live', '<look,locate pay>');
  expect(outputs).toEqual(['live-0-0', 'live-1-0', 'live-1-1']);
});
