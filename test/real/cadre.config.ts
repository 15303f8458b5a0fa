/** The team of `npm run test:real`, with default settings. All agents use `CADRE_MODEL`. */
import { appendFileSync } from 'node:fs';
import { ToolLoopAgent, tool } from 'ai';
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const model = process.env['CADRE_MODEL'] ?? '';
const isSmall = model.endsWith('/smol');
/** The small model must answer alike in each run. A hosted model may refuse a temperature, or only reason within a low limit. */
const settings = isSmall ? { temperature: 0 } : ({ reasoningEffort: 'none' } as const);
const instructions = 'Answer in one short sentence.';

const talker = modelAgent({ name: 'talker', description: 'Answers', instructions, ...settings });

const storyteller = modelAgent({
  name: 'storyteller',
  description: 'Tells a story that exceeds its limit',
  instructions: 'Tell a long story.',
  maxOutputTokens: 16,
  ...settings,
});

const reader = modelAgent({
  name: 'reader',
  description: 'Reads a booking',
  instructions: 'Extract the booking.',
  input: z.string(),
  prompt: (text) => text,
  output: z.object({ room: z.enum(['single', 'double']), arrival: z.iso.date() }),
  ...settings,
});

const desk = modelAgent({
  name: 'desk',
  description: 'Books a day',
  agent: new ToolLoopAgent({
    model,
    instructions: `Book the day. ${instructions}`,
    tools: {
      book: tool({
        description: 'Books a day',
        inputSchema: z.object({ day: z.enum(['Monday', 'Friday']) }),
        execute: ({ day }) => {
          appendFileSync('bookings.log', `${day}\n`);
          return 'Booked.';
        },
      }),
    },
    prepareStep: ({ stepNumber }) => (stepNumber === 0 ? { toolChoice: 'required' } : { activeTools: [] }),
    ...(isSmall && { temperature: 0, maxOutputTokens: 48 }),
  }),
  rights: { book: { effect: 'write', trusted: true } },
});

const input = z.object({ text: z.string() });

export default defineTeam({
  agents: [talker, storyteller, reader, desk],
  tasks: [
    defineTask({ name: 'ask', description: 'Asks', input, run: ({ text }, { call }) => call(talker, text) }),
    defineTask({
      name: 'read',
      description: 'Reads',
      input,
      run: ({ text }, { call }) => call(reader, text),
    }),
    defineTask({
      name: 'tell',
      description: 'Tells',
      input,
      run: ({ text }, { call }) => call(storyteller, text),
    }),
  ],
  // A call reserves its longest answer, and the call of the killed worker keeps that reservation.
  budget: { calls: 40, tokens: 80_000 },
});
