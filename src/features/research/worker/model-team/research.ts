import { z } from 'zod';
import { countOf } from '../../../../core/text/count-of';
import { findInShard, research, researchInput, recordFindings } from '../agents/research';
import { defineAgent } from '../../../../activities/define-agent';
import { generate } from '../../../../models/generate';
import { modelPolicy } from '../../../../models/policy';
import { rankCandidates, showPassages } from './passages';
import { wording } from '../../../../util/wording';

/**
 * Defines the researcher that uses a model: the model selects the relevant ones among the passages that were
 * found.
 */
export function modelResearch(model: string, fallback: string) {
  return defineAgent({
    name: research.name,
    description: research.description,
    input: researchInput,
    output: research.output,
    skills: research.skills,
    memory: { ...research.memory },
    policy: modelPolicy(model, { startToClose: '30 minutes', onOpen: { fallback } }),
    async act(request, context) {
      const findings = await findInShard(request, context);
      const { text, byId } = showPassages(rankCandidates(request.question, [findings], request.statistics));
      if (byId.size === 0) {
        recordFindings(findings, context);
        return findings;
      }
      const { passages } = await generate(context, {
        model,
        system: wording(SYSTEM, { role: 'researcher' }),
        prompt: wording(`Question: ${request.question}\n\nPassages:\n${text}`, {
          question: request.question,
          text,
        }),
        output: CHOICE,
        answerTokens: 500,
      });
      const chosen = new Set(passages.flatMap((id) => byId.get(id) ?? []));
      const unknown = passages.filter((id) => !byId.has(id)).length;
      if (unknown > 0) {
        context.decide({
          type: 'citationsDropped',
          rationale: `${model} selected ${countOf(unknown, 'passage')} that ${unknown === 1 ? 'does' : 'do'} not exist`,
        });
      }
      if (chosen.size === 0) {
        const rationale = `${model} selected no passage, so all passages that were found are used`;
        context.decide({ type: 'passagesKept', rationale });
        recordFindings(findings, context);
        return findings;
      }
      const kept = { ...findings, candidates: findings.candidates.filter((one) => chosen.has(one)) };
      recordFindings(kept, context);
      return kept;
    },
  });
}

const SYSTEM = `You choose passages of documents that help to answer a question. Each passage begins with its number in square brackets.
Answer with the numbers of all passages that answer a part of the question, that say something else on it than another passage, or that are needed to understand one of these. Leave out what only uses the same words. Answer with an empty list where no passage helps.`;

const CHOICE = z.object({
  passages: z.array(z.int()).describe('The numbers of the passages that help, the most helpful first'),
});
