import { z } from 'zod';
import type { ModelReport } from '../agents/report';
import { reportSchema } from '../agents/schemas';
import { writeCheckedReport, writer, writerInput } from '../agents/writer';
import { defineAgent } from '../../../../activities/define-agent';
import type { Quote } from '../worker-threads/find-differences';
import { generate } from '../../../../models/generate';
import { modelPolicy } from '../../../../models/policy';
import { showQuotes } from './passages';
import { weighedSchema, type Weighed } from './schemas';
import { addDropped, type Dropped, describeDropped, NOTHING_DROPPED, supportedOf } from './support';
import { untrusted } from '../../../../util/untrusted';
import { wording } from '../../../../util/wording';

/** Defines the writer that uses a model. The report contains only sentences that a cited source supports. */
export function modelWriter(model: string, fallback: string) {
  return defineAgent({
    name: writer.name,
    description: 'Writes a report whose every sentence cites the sources that support it',
    input: writerInput.extend({ analysis: weighedSchema }),
    output: reportSchema,
    skills: writer.skills,
    policy: modelPolicy(model, { onOpen: { fallback } }),
    async act(request, context) {
      const { question, analysis } = request;
      if (analysis.findings.length === 0) return writeCheckedReport(request, context);
      const { text, byId } = showQuotes(quotesOf(analysis));
      const claims = analysis.findings.flatMap(({ claim }) => claim ?? []);
      const analysed =
        claims.length === 0
          ? ''
          : `\n\nWhat the analysis says of them:\n${untrusted('analysis', claims.join('\n'))}`;
      const said = await generate(context, {
        model,
        system: wording(SYSTEM, { role: 'writer' }),
        prompt: wording(`Question: ${question}\n\nSentences:\n${text}${analysed}`, {
          question,
          text,
          analysed,
        }),
        output: SAID,
        answerTokens: 2500,
      });
      const { written, notes, dropped } = checkedReport(said, byId, model, analysis.dropped);
      if (dropped !== undefined) context.decide({ type: 'citationsDropped', rationale: dropped });
      const analysedBy = analysis.withoutModel === true ? [ANALYSED_WITHOUT] : [];
      const isEmpty = written.short.length === 0 && written.sections.length === 0;
      return isEmpty
        ? writeCheckedReport(request, context, undefined, [...notes, ...analysedBy, WRITTEN_WITHOUT])
        : writeCheckedReport(request, context, written, [...notes, ...analysedBy]);
    },
  });
}

const ANALYSED_WITHOUT =
  'The built-in agent selected the sentences, since the model cited none that support its findings.';
const WRITTEN_WITHOUT =
  'The built-in agent wrote this answer, since the sources that the model cited support none of its sentences.';

/** Defines the writer that is used if `model` is unavailable. Its report contains a note about this. */
export function plainWriter(model: string, name: string) {
  const note = `The built-in agent wrote this instead of ${model}. The log of the task gives the reason.`;
  return defineAgent({
    ...writer,
    name,
    act: (request, context) => writeCheckedReport(request, context, undefined, [note]),
  });
}

const SYSTEM = `You write a report that answers a question from sentences of documents. Each sentence begins with its number in square brackets.
- answer: the answer in short, one to three sentences for each part of the question.
- sections: what else the documents say on it, by subject; none where the answer says it all.
Each of your sentences states one thing, keeps to the words and numbers of the documents, and names the numbers of the sentences that it rests on. Write no sentence that rests on none. Plain text, without Markdown and without the numbers in it.`;

const sentence = z.object({
  text: z.string(),
  sentences: z.array(z.int()).describe('The numbers of the sentences that it rests on'),
});

const SAID = z.object({
  answer: z.array(sentence),
  sections: z.array(z.object({ title: z.string(), sentences: z.array(sentence) })),
});

function quotesOf({ findings, differences }: Weighed): Quote[] {
  return [
    ...findings.flatMap((finding) => [finding, ...finding.support]),
    ...differences.flatMap(({ left, right }) => [left, right]),
  ].map(({ text, file, line }) => ({ text, file, line }));
}

/**
 * Returns the supported sentences of the model. `notes` describes everything that was dropped since the
 * analysis, `dropped` only what was dropped here.
 */
function checkedReport(
  said: z.output<typeof SAID>,
  byId: ReadonlyMap<number, Quote>,
  model: string,
  before: Dropped = NOTHING_DROPPED,
): { written: ModelReport; notes: readonly string[]; dropped: string | undefined } {
  let dropped = NOTHING_DROPPED;
  const checked = (sentences: readonly z.output<typeof sentence>[]) => {
    const claims = sentences.map(({ text, sentences: ids }) => ({ text, ids }));
    const found = supportedOf(claims, byId);
    dropped = addDropped(dropped, found.dropped);
    return found.kept.map(({ by }) => by);
  };
  const short = checked(said.answer);
  const sections = said.sections
    .map(({ title, sentences }) => ({ title, sentences: checked(sentences) }))
    .filter(({ sentences }) => sentences.length > 0);
  const all = describeDropped(addDropped(before, dropped), model);
  return {
    written: { by: model, short, sections },
    notes: all === undefined ? [] : [all],
    dropped: describeDropped(dropped, model),
  };
}
