import { z } from 'zod';
import { analysis, analysisInput, recordAnalysis } from '../agents/analysis';
import { defineAgent } from '../../../../activities/define-agent';
import { runInWorkerThread } from '../worker-thread-pool';
import type { Analysis } from '../worker-threads/analyse';
import type { Difference, Quote } from '../worker-threads/find-differences';
import { generate } from '../../../../models/generate';
import { modelPolicy } from '../../../../models/policy';
import { rankCandidates, showSentences } from './passages';
import { weighedSchema, type Weighed } from './schemas';
import { addDropped, describeDropped, NOTHING_DROPPED, supportedOf } from './support';
import { wording } from '../../../../util/wording';

/**
 * Defines the analysis agent that uses a model. The sentences that the model cites are checked, and
 * unsupported findings are dropped.
 */
export function modelAnalysis(model: string, fallback: string) {
  return defineAgent({
    name: analysis.name,
    description: analysis.description,
    input: analysisInput,
    output: weighedSchema,
    skills: analysis.skills,
    policy: modelPolicy(model, { onOpen: { fallback } }),
    async act(request, context) {
      const plain = await runInWorkerThread('analyse', request, context.signal);
      const { text, byId } = showSentences(
        rankCandidates(request.question, request.shards, request.statistics),
      );
      if (byId.size === 0) {
        recordAnalysis(plain, context);
        return plain;
      }
      const parts = plain.parts.map((part, index) => `${index + 1}. ${part}`).join('\n');
      const said = await generate(context, {
        model,
        system: wording(SYSTEM, { role: 'analyst' }),
        prompt: wording(`Question: ${request.question}\n\nIts parts:\n${parts}\n\nPassages:\n${text}`, {
          question: request.question,
          parts,
          text,
        }),
        output: SAID,
        answerTokens: 2000,
      });
      const weighed = checkedAnalysis(said, plain, byId);
      const dropped = describeDropped(weighed.dropped ?? NOTHING_DROPPED, model);
      if (dropped !== undefined) {
        context.decide({ type: 'citationsDropped', rationale: dropped, evidence: weighed.dropped });
      }
      if (weighed.withoutModel === true) {
        const rationale = `${model} gave no finding that its citations support, so the findings are those of the built-in agent`;
        context.decide({ type: 'findingsReplaced', rationale });
      }
      recordAnalysis(weighed, context);
      return weighed;
    },
  });
}

const SYSTEM = `You weigh what documents say on a question. You get the question, its parts, and passages whose sentences each begin with their number in square brackets.
- findings: what answers a part of the question. Each is one statement that keeps to the words and numbers of the documents, with the numbers of all sentences that say so.
- differences: two sentences of different files that cannot both be right, such as two different numbers for the same thing; with the words of each sentence that differ, copied from it.
- gaps: parts of the question that no sentence answers, with the words that the documents do not mention.
State nothing that no sentence says.`;

const id = z.int().describe('The number of a sentence');

const SAID = z.object({
  findings: z.array(
    z.object({
      part: z.int().describe('The number of the part of the question'),
      statement: z.string(),
      sentences: z.array(id),
    }),
  ),
  differences: z.array(z.object({ left: id, leftWords: z.string(), right: id, rightWords: z.string() })),
  gaps: z.array(
    z.object({
      part: z.int().describe('The number of the part of the question'),
      missing: z.array(z.string()),
    }),
  ),
});

type Said = z.output<typeof SAID>;

/**
 * Combines the model's answer with the analysis of the built-in agent. Keeps only findings that the cited
 * sentences support.
 */
function checkedAnalysis(said: Said, plain: Analysis, byId: ReadonlyMap<number, Quote>): Weighed {
  const claims = said.findings.map(({ part, statement, sentences }) => ({
    part: clampPart(part, plain),
    text: statement,
    ids: sentences,
  }));
  const { kept, dropped } = supportedOf(claims, byId);
  const differences = said.differences.flatMap((one) => differenceOf(one, byId) ?? []);
  const findings = kept.map(({ claim, by: { text, quotes } }) => {
    const [first, ...support] = quotes;
    return { ...first, part: claim.part, support, claim: text };
  });
  const withoutModel = findings.length === 0 && plain.findings.length > 0;
  return {
    ...plain,
    ...(withoutModel ? { withoutModel } : { findings }),
    differences: [...plain.differences, ...differences.filter((one) => !plain.differences.some(sameAs(one)))],
    gaps: said.gaps.flatMap(({ part, missing }) => {
      const text = plain.parts[part - 1];
      return text === undefined ? [] : [{ part: text, missing }];
    }),
    dropped: addDropped(dropped, {
      ...NOTHING_DROPPED,
      unsupported: said.differences.length - differences.length,
    }),
  };
}

/** Returns a valid index for the part of the question. The model counts from 1. */
function clampPart(part: number, { parts }: Analysis): number {
  return Math.min(Math.max(part - 1, 0), Math.max(parts.length - 1, 0));
}

/**
 * Returns the difference if both sentences exist, come from different files, and contain the words that the
 * model quotes.
 */
function differenceOf(
  { left, leftWords, right, rightWords }: Said['differences'][number],
  byId: ReadonlyMap<number, Quote>,
): Difference | undefined {
  const [one, other] = [byId.get(left), byId.get(right)];
  if (one === undefined || other === undefined || one.file === other.file) return undefined;
  if (!says(one, leftWords) || !says(other, rightWords)) return undefined;
  return { kind: 'opposite', left: { ...one, says: leftWords }, right: { ...other, says: rightWords } };
}

function says({ text }: Quote, words: string): boolean {
  return words.trim() !== '' && text.toLowerCase().includes(words.trim().toLowerCase());
}

function sameAs(difference: Difference): (other: Difference) => boolean {
  const places = ({ left, right }: Difference): string =>
    [left, right]
      .map(({ file, line }) => `${file}\n${line}`)
      .sort()
      .join('\n');
  return (other) => places(other) === places(difference);
}
