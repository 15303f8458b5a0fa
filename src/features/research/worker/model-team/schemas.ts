import { z } from 'zod';
import { analysisSchema } from '../agents/schemas';
import type { Dropped } from './support';

const count = z.int().min(0);

const droppedSchema = z.object({
  unknown: count,
  unsupported: count,
  sentences: count,
}) satisfies z.ZodType<Dropped>;

/** Schema of an analysis by a model. The additional fields are absent if the agent has no model. */
export const weighedSchema = analysisSchema.extend({
  findings: z.array(
    analysisSchema.shape.findings.element.extend({
      claim: z.string().optional().describe('What the sentences say, in the words of the model'),
    }),
  ),
  withoutModel: z
    .boolean()
    .optional()
    .describe(
      'True if the findings are those of the built-in agent, since the model gave none that its citations support',
    ),
  dropped: droppedSchema.optional().describe("Parts of the model's answer that were left out"),
});

export type Weighed = z.output<typeof weighedSchema>;
