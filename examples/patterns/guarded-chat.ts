// Code guards a chat. The agent that answers remembers only the messages that the code has passed on.
import { defineAgent, defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const guard = modelAgent({
  name: 'guard',
  description: 'Checks a message against the rules',
  instructions: 'Allow only messages about banking.',
  output: z.object({ allowed: z.boolean() }),
  // A boolean cannot carry an instruction.
  trusted: true,
});

const support = modelAgent({
  name: 'support',
  description: 'Answers customers of a bank',
  instructions: 'Answer the customer.',
});

const front = defineAgent({
  name: 'front',
  description: 'Hides card numbers, and blocks other subjects',
  input: z.string(),
  output: z.string(),
  async act(text, { call }) {
    const message = text.replace(/\d(?:[ -]?\d){12,18}/g, '[card]');
    const { allowed } = await call(guard, message);
    if (!allowed) return 'I can only help with banking.';
    return call(support, message, { conversation: true });
  },
});

export const ask = defineTask({
  name: 'ask',
  description: 'Answers one message outside a chat',
  input: z.object({ text: z.string() }),
  run: ({ text }, { call }) => call(front, text),
});

export default defineTeam({ agents: [front, guard, support], tasks: [ask] });
