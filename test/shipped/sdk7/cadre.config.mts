// The team of sdk7.long.test.ts. It compiles and runs with the newest AI SDK 7, and with the newest 6 as `ai6`.
import { appendFileSync } from 'node:fs';
import { anthropic } from '@ai-sdk/anthropic';
import { Output, type Tool, ToolLoopAgent, isStepCount, tool } from 'ai';
import * as ai6 from 'ai6';
import { defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const note = (line: string): string => (appendFileSync('notes.txt', `${line}\n`), line);
const inputSchema = z.object({ order: z.string() });
const PIXEL = 'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';
const look = tool({
  inputSchema,
  description: () => 'Looks an order up',
  execute: ({ order }) => note(`look ${order}`),
  toModelOutput: ({ output }) => ({
    type: 'content',
    value: [
      { type: 'text', text: output },
      { type: 'file', mediaType: 'image/png', data: { type: 'data', data: PIXEL } },
    ],
  }),
});
const refund = tool({ inputSchema, execute: ({ order }) => note(`refund ${order}`) });
const search = anthropic.tools.webSearch_20250305({ maxUses: 1 });
const model = anthropic('claude-haiku-5-5');
const trusted = { trusted: true };

const seven = modelAgent({
  name: 'seven',
  description: 'A ToolLoopAgent of AI SDK 7',
  agent: new ToolLoopAgent({
    model,
    instructions: 'Help.',
    // `ai` and the provider may use different versions of @ai-sdk/provider-utils.
    tools: { look, refund, search: search as unknown as Tool },
    output: Output.object({ schema: z.object({ done: z.boolean() }) }),
    toolApproval: { refund: ({ order }) => (order === 'stolen' ? { type: 'denied', reason: 'not ours' } : 'user-approval') },
    prepareStep: ({ stepNumber, steps, model: own }) => (note(`step ${stepNumber} of ${steps.length}`), { model: own }),
    stopWhen: isStepCount(10),
  }),
  rights: { look: trusted, refund: trusted },
});

const six = modelAgent({
  name: 'six',
  description: 'Tools of the newest AI SDK 6',
  model: 'anthropic/claude-haiku-5-5',
  instructions: 'Help.',
  tools: {
    look: { ...ai6.tool({ inputSchema, execute: ({ order }) => note(`look ${order}`) }), ...trusted },
    refund: { ...ai6.tool({ inputSchema, needsApproval: true, execute: ({ order }) => note(`refund ${order}`) }), ...trusted },
  },
});

const mixed = modelAgent({
  name: 'mixed',
  description: 'Tools and a model of AI SDK 7 in a model agent',
  model: [model, 'openai/gpt-6-luna'],
  instructions: 'Help.',
  tools: {
    look: { ...look, trusted: true },
    refund: { ...refund, trusted: true, approval: ({ order }) => order.length > 0 },
    search,
  },
});

export default defineTeam({ agents: [seven, six, mixed] });
