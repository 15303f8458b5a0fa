/**
 * The sentences that Cadre has added to requests since a release. Comparisons leave them out, so that earlier cassettes match.
 * A new sentence needs only a row here. Never add one that states a user's text, schema or rules: their change must mismatch.
 */
import { FILE_LIST } from '../../../models/file-names/summary-files';
import { REPORT_LINES } from '../../../core/delegation/report-line';
import { ACCOUNT_START } from '../../../core/delegation/account';
import { FAILED_CALLS_NOTE } from '../../../models/delegation/failed-calls';
import { CALLS_NOT_RUN, COMPLETED_WRITES } from '../../../models/loop/dropped-call';
import { NOT_REPEATED } from '../../../models/memory/chat-memory';

const ADDED_SENTENCES: readonly RegExp[] = [
  // The ending of a delegate, and whether it began a write
  REPORT_LINES,
  // The failed calls of a delegate that remembers
  FAILED_CALLS_NOTE,
  // The account of a failed or dismissed turn, also in the words of 0.5.0
  new RegExp(` ?(?:${ACCOUNT_START}|These calls ran and were not undone): [^\\n]*?\\.(?=[ \\]]|$)`, 'g'),
  // The writes of a provider's tools in an answer that goes back
  / These tools have already run, so do not repeat their calls: [^\n]*/g,
  // The calls that a cut-off answer has lost, and the writes before it
  new RegExp(` ${CALLS_NOT_RUN}\\.| ${COMPLETED_WRITES} [^\\n]*`, 'g'),
  // The files of summarised messages
  FILE_LIST,
  // A fact that a chat has saved
  new RegExp(NOT_REPEATED, 'g'),
  // The limit of a search in a workspace
  /(?<=\[No line contains the text\.) Binary files were not searched\.(?=\])/g,
];

export function removeAddedSentences(text: string): string {
  return ADDED_SENTENCES.reduce((rest, sentence) => rest.replace(sentence, ''), text);
}
