import { z } from 'zod';
import type { AgentContext } from '../../../../activities/agent-context';
import { defineAgent } from '../../../../activities/define-agent';
import { locatorOf } from '../documents/locator';
import { runInWorkerThread } from '../worker-thread-pool';
import type { Analysis } from '../worker-threads/analyse';
import { countOf } from '../../../../core/text/count-of';
import { analysisSchema, questionSchema, shardFindingsSchema, statisticsSchema } from './schemas';

/** Input of {@link analysis}. */
export const analysisInput = z.object({
  question: questionSchema,
  shards: z.array(shardFindingsSchema),
  statistics: statisticsSchema.optional(),
});

/**
 * Evaluates the findings of all researchers: answers to the question, differences between sources, and gaps.
 */
export const analysis = defineAgent({
  name: 'analysis',
  description: 'Weighs found passages: what answers the question, where sources differ, what is missing',
  skills: ['rank', 'compare'],
  input: analysisInput,
  output: analysisSchema,
  policy: { startToClose: '1 minute' },
  async act(request, context) {
    const result = await runInWorkerThread('analyse', request, context.signal);
    recordAnalysis(result, context);
    return result;
  },
});

/** Records the results of the analysis as decisions. */
export function recordAnalysis({ differences, gaps, findings }: Analysis, { decide }: AgentContext): void {
  for (const { left, right } of differences) {
    decide({
      type: 'sourcesDiffer',
      rationale: `${left.file} says ${left.says}, ${right.file} says ${right.says}`,
      evidence: { left, right },
    });
  }
  for (const gap of gaps) {
    decide({ type: 'gapFound', rationale: `no source answers "${gap.part}"`, evidence: gap });
  }
  decide({
    type: 'findingsChosen',
    rationale: [
      countOf(findings.length, 'finding'),
      `${countOf(differences.length, 'place')} where sources differ`,
      countOf(gaps.length, 'gap'),
    ].join(', '),
    evidence: findings.map(locatorOf),
  });
}
