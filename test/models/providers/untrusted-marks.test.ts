// A provider's package may wrap a tool's output in JSON. The model would then not recognise the marks of untrusted text.
import { createAnthropic } from '@ai-sdk/anthropic';
import { createOpenAI } from '@ai-sdk/openai';
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { ToolLoopAgent, type LanguageModel } from 'ai';
import { createAnthropic as createAnthropic6 } from 'anthropic-6';
import { createOpenAI as createOpenAI6 } from 'openai-6';
import { z } from 'zod';
import { modelAgent } from '../../../src/models/model-agent';
import { untrusted } from '../../../src/util/untrusted';
import { callScripted, modelOfFile } from '../scripted';
import { inOrder, resultsIn } from '../loop/attempts';

const server = modelOfFile();
const [GPT, CLAUDE] = ['gpt-6-luna', 'claude-haiku-5-5'];
const access = () => ({
  baseURL: process.env['OPENAI_BASE_URL'] ?? '',
  apiKey: process.env['OPENAI_API_KEY'] ?? '',
});
const inputSchema = z.object({});
const tools = {
  read: { inputSchema, execute: () => 'A "page"' },
  fail: { inputSchema, execute: (): Promise<string> => Promise.reject(new Error('No "page"')) },
};
const READS = { effect: 'read' } as const;

test.each<[string, () => LanguageModel]>([
  ['OpenAI by name', () => `openai/${GPT}`],
  ['Anthropic by name', () => `anthropic/${CLAUDE}`],
  ['a compatible server by name', () => 'compatible/local'],
  ['Responses of AI SDK 7', () => createOpenAI(access()).responses(GPT)],
  ['Chat Completions of AI SDK 7', () => createOpenAI(access()).chat(GPT)],
  ['Anthropic of AI SDK 7', () => createAnthropic(access())(CLAUDE)],
  ['a compatible server of AI SDK 7', () => createOpenAICompatible({ name: 'own', ...access() })('local')],
  ['Responses of AI SDK 6', () => createOpenAI6(access()).responses(GPT)],
  ['Chat Completions of AI SDK 6', () => createOpenAI6(access()).chat('gpt-5.4-mini')],
  ['Anthropic of AI SDK 6', () => createAnthropic6(access())(CLAUDE)],
])("%s gets a tool's result and error in unescaped marks", async (_title, open) => {
  const common = { name: 'desk', description: 'Helps' };
  const agents = [
    modelAgent({
      ...common,
      instructions: 'Help.',
      model: open(),
      tools: { read: { ...tools.read, ...READS }, fail: { ...tools.fail, ...READS } },
    }),
    modelAgent({
      ...common,
      agent: new ToolLoopAgent({ model: open(), tools }),
      rights: { read: READS, fail: READS },
    }),
  ];
  const toolCalls = Object.keys(tools).map((name) => ({ name, input: {} }));
  for (const agent of agents) {
    await callScripted(server, agent, 'Go.', inOrder({ kind: 'answer', toolCalls }));
    expect(resultsIn(server.calls.at(-1)?.request)).toEqual([
      untrusted('tool read', 'A "page"'),
      expect.stringContaining(untrusted('tool fail', 'No "page"')),
    ]);
  }
});
