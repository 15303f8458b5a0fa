/** Summarises the older part of a conversation, in as many calls as the model's context window needs. */
import { untrusted } from '../../util/untrusted';
import { isOverflow } from '../call/context-overflow';
import { firstCharacters } from '../../core/text/one-line';
import type { StoredFile } from '../../core/values/stored-file';
import { FILE_LIST, addFileList } from '../file-names/summary-files';
import type { LoopSettings } from './conversation-options';
import { wording } from '../../util/wording';

/** The settings that decide where a request goes, and what its provider may keep. */
export type Route = Pick<LoopSettings, 'model' | 'providerOptions' | 'headers'>;

export interface SummaryRequest {
  readonly route: Route;
  readonly instructions: string;
  readonly prompt: string;
}

/** Steps of format 3 have recorded calls with this text, so it must not change. */
export const THREAD_INSTRUCTIONS = [
  'Summarise the conversation for the assistant that continues it. Merge the earlier summary into yours.',
  "Keep the user's goals and preferences, names, ids, numbers, decisions and open questions.",
  'Say which actions were carried out, and which failed or were undone. Write at most 500 words.',
].join('\n');

export const STEP_INSTRUCTIONS = [
  'Summarise the work so far for the assistant that continues its task. Merge the earlier summary into yours.',
  'Keep all that the task still needs: findings, names, ids, paths, numbers, decisions and the next steps.',
  'Say which actions were carried out, so that none is repeated, and which failed. Write at most 1,000 words.',
].join('\n');

const FIRST_CHUNK_MINIMUM_LENGTH = 2000;
/** Small enough for a local model with a window of 512 tokens. */
const CHUNK_MINIMUM_LENGTH = 500;

export interface Summarised {
  readonly instructions: string;
  /** The task for which the work was done. */
  readonly task?: string;
  readonly earlier: string | undefined;
  readonly text: string;
  /** The files that the model can still pass to a tool after the summary. */
  readonly files?: readonly StoredFile[];
  /** Length of the first part of `text` that the model gets. It is halved until the model accepts it. */
  readonly length: number;
}

export async function summarise(
  { instructions, task, earlier = '', text, files = [], length: first }: Summarised,
  ask: (instructions: string, prompt: string) => Promise<string>,
): Promise<string> {
  let merged = earlier.replace(FILE_LIST, '');
  let rest = text;
  for (let length = Math.max(Math.ceil(first), FIRST_CHUNK_MINIMUM_LENGTH); rest !== '';) {
    const chunk = firstCharacters(rest, length) || rest;
    const prompt = [
      ...(task === undefined ? [] : [wording(untrusted('task', task))]),
      ...(merged === '' ? [] : [wording(untrusted('earlier summary', merged), { summary: merged })]),
      quoteChunk(chunk),
    ];
    try {
      merged = await ask(wording(instructions, { request: 'summary' }), prompt.join('\n\n'));
      rest = rest.slice(chunk.length);
    } catch (error) {
      if (!isOverflow(error) || chunk.length <= CHUNK_MINIMUM_LENGTH) throw error;
      length = Math.ceil(chunk.length / 2);
    }
  }
  return addFileList(merged, earlier, files);
}

/** A cassette compares the text, but not the marks around it. */
function quoteChunk(text: string): string {
  const marked = untrusted('conversation', text);
  wording(marked.slice(0, marked.indexOf('\n')));
  wording(marked.slice(marked.lastIndexOf('\n') + 1));
  return marked;
}
