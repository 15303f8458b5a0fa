// Code hides card numbers from the models, and a model checks the question and the answer.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const guard = modelAgent({
  name: 'guard',
  description: 'Checks a text against the rules',
  instructions: 'Allow only texts about banking that give no investment tips.',
  output: z.object({ allowed: z.boolean() }),
});

const assistant = modelAgent({
  name: 'assistant',
  description: 'Answers customers of a bank',
  instructions: 'Answer the question.',
});

export const advice = defineTask({
  name: 'advice',
  description: 'Answers a question within the rules',
  input: z.object({ text: z.string() }),
  async run({ text }, { call }) {
    // The task's history still contains the original input.
    const question = text.replace(/\d(?:[ -]?\d){12,18}/g, '[card]');
    if (!(await call(guard, question)).allowed) return { blocked: 'question' };
    const answer = await call(assistant, question);
    if (!(await call(guard, answer)).allowed) return { blocked: 'answer' };
    return { answer };
  },
});

export default defineTeam({ agents: [guard, assistant], tasks: [advice] });
