import { z } from 'zod';
import type { AgentContext } from '../../../../activities/agent-context';
import { defineAgent } from '../../../../activities/define-agent';
import { locatorOf } from '../documents/locator';
import { runInWorkerThread } from '../worker-thread-pool';
import { countOf } from '../../../../core/text/count-of';
import { indexFolder } from './index-folder';
import { type ModelReport, composeReport } from './report';
import { analysisSchema, docsSchema, encodingSchema, questionSchema, reportSchema } from './schemas';

/** Input of {@link writer}. */
export const writerInput = z.object({
  question: questionSchema,
  docs: docsSchema,
  encoding: encodingSchema,
  analysis: analysisSchema,
});

/** Writes a report of quoted sentences with their locations, and checks each quote against its source. */
export const writer = defineAgent({
  name: 'writer',
  description: 'Writes a report whose every sentence is quoted from a source and cited',
  skills: ['write', 'cite'],
  input: writerInput,
  output: reportSchema,
  policy: { startToClose: '1 minute' },
  act: (request, context) => writeCheckedReport(request, context),
});

/**
 * Composes the report and looks up each quote in its source again. `written` is an answer in the words of a
 * model. `notes` are added to the notes of the report.
 */
export async function writeCheckedReport(
  { question, docs, encoding, analysis }: z.output<typeof writerInput>,
  { signal, decide }: AgentContext,
  written?: ModelReport,
  notes: readonly string[] = [],
): Promise<z.output<typeof reportSchema>> {
  const draft = composeReport(question, analysis, [], written, notes);
  const unconfirmed = await runInWorkerThread(
    'checkCitations',
    { docs, encoding, citations: draft.cited, index: indexFolder() },
    signal,
  );
  const { report, cited } = composeReport(question, analysis, unconfirmed, written, notes);
  const checked = cited.length - unconfirmed.length;
  const files = new Set(unconfirmed.map((citation) => citation.file)).size;
  const changed = files === 0 ? '' : ` of ${cited.length}; ${countOf(files, 'file')} changed meanwhile`;
  decide({
    type: 'reportWritten',
    rationale: `${countOf(cited.length, 'sentence')}, ${countOf(checked, 'citation')} checked${changed}`,
    evidence: { unconfirmed: unconfirmed.map(locatorOf) },
  });
  return { report, sentences: cited.length, citations: cited.length, cited, unconfirmed };
}
