/** The agents of the rows of shared knowledge and memory. They have the default retries. */
import { randomUUID } from 'node:crypto';
import { type AnyAgent, defineAgent, modelAgent } from 'cadre';
import { z } from 'zod';
import type { StepInput } from './job';
import { send } from './send';
import { MODEL_POLICY } from './model-policy';

const input = z.object({ cell: z.string(), id: z.string(), previous: z.unknown() });

/**
 * Makes a model agent whose model calls the tool `count` twice. The tool increments the cell's counter, and sends
 * `STEP saw N` with the value before. With `per`, the counter belongs to the user, and the model also saves a fact.
 */
function counter(name: string, per?: string): AnyAgent {
  return modelAgent({
    name,
    description: name,
    model: 'openai/scripted',
    // Each process has other instructions, so each restart is a deployment.
    instructions: `Count twice, then answer.${name.startsWith('released') ? ` Release ${randomUUID()}` : ''}`,
    input,
    policy: MODEL_POLICY,
    ...(per !== undefined && { memory: { per } }),
    tools: {
      count: {
        description: 'Counts',
        input: input.omit({ previous: true }),
        effect: 'read',
        async run(step, context) {
          const count = (per === undefined ? context.knowledge : context.knowledge.per(per)).counter(
            step.cell,
          );
          const before = await count.value();
          count.increment();
          return send(step, `saw ${before}`, context);
        },
      },
    },
  });
}

const collector = counter('collector');

export const knowledgeAgents: readonly AnyAgent[] = [
  collector,
  counter('released-collector'),
  counter('assistant', 'user.id'),
  counter('released-assistant', 'user.id'),
  defineAgent<StepInput, number>({
    name: 'surveyor',
    description: 'Increments the counter, and then delegates',
    input,
    output: z.number(),
    async act(step, context) {
      const { cell, id } = step;
      const count = context.knowledge.counter(cell);
      const before = await count.value();
      count.increment();
      await send(step, `read ${before}`, context);
      // Another value after a resume would make this another call.
      await context.call(collector, { cell, id: `${id}${before}`, previous: null });
      return count.value();
    },
  }),
];
