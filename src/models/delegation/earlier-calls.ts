/**
 * The earlier calls of a delegate with `remembers`, in the attempt of its next call. They are text at the start of its
 * prompt, as after a handoff. `core/delegation/remembered-calls.ts` decides which calls count.
 */
import type { ModelMessage } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import type { Remembering } from '../../core/delegation/types';
import { omitUndefined } from '../../core/values/omit-undefined';
import { lastCharacters } from '../../core/text/one-line';
import type { ArtifactReference, Stored } from '../../core/values/stored';
import type { StoredFile } from '../../core/values/stored-file';
import { isWithWorkspace } from '../../core/values/stored-folder';
import { turnOfTask } from '../../core/thread/turn-of-task';
import { load, storeResult } from '../../storage/stored-values';
import { TurnRecords } from '../../storage/thread/thread-store';
import { asText } from '../../storage/transcript/as-text';
import { withOpening } from '../../storage/transcript/view';
import { untrusted } from '../../util/untrusted';
import { truncateBytes } from '../cut-bytes';
import { storedFilesOf } from '../file-parts';
import { withFiles } from '../handed-files';
import type { Compaction } from '../loop/compaction';
import type { Conversing } from '../loop/transcript';
import { toMessages } from '../prompt';

/** The content of a history. Stored data, so only add fields. */
export interface EarlierCalls {
  readonly text: string;
  readonly files: readonly StoredFile[];
  /** Present if one of the calls has read untrusted text. */
  readonly untrusted?: true;
}

const NEXT_CALL = '[The above was an earlier call of you, which has ended. The next call follows.]';
const LEFT_OUT = '[Older calls are left out here, because the conversation is too long.]';
/** Number of characters from which a history is summarised. About 16,000 tokens. */
const TEXT_MAXIMUM_LENGTH = 64_000;
/** Number of the last characters that stay after a summary. */
const KEPT_LENGTH = 16_000;
const SUMMARY_MAXIMUM_BYTES = 16_000;
const FILES_MAXIMUM = 10;

/** Returns undefined before the first call. Throws ArtifactMissing. */
export async function readEarlierCalls(
  remembering: Remembering | undefined,
  context: Pick<AgentContext, 'artifacts' | 'task'>,
): Promise<EarlierCalls | undefined> {
  const stored = remembering?.earlier ?? (await findInThread(remembering?.key, context));
  return stored && load(context.artifacts, stored as Stored<EarlierCalls>);
}

async function findInThread(
  key: string | undefined,
  { artifacts, task }: Pick<AgentContext, 'artifacts' | 'task'>,
): Promise<ArtifactReference | undefined> {
  const turn = turnOfTask(task);
  if (key === undefined || turn === undefined) return undefined;
  const start = await new TurnRecords(artifacts, turn).start.read();
  return start?.kind === 'started' ? start.state.delegates?.[key]?.history : undefined;
}

/** Puts the earlier calls before the first message of `prompt` that is no system message. */
export async function withEarlierCalls(
  prompt: string | ModelMessage[],
  earlier: EarlierCalls | undefined,
  { artifacts }: Pick<AgentContext, 'artifacts'>,
): Promise<string | ModelMessage[]> {
  if (earlier === undefined) return prompt;
  const messages = toMessages(prompt);
  const firstOther = messages.findIndex(({ role }) => role !== 'system');
  const start = firstOther < 0 ? messages.length : firstOther;
  const opened = withOpening(`${earlier.text}\n\n${NEXT_CALL}`, messages.slice(start));
  return [...messages.slice(0, start), ...toMessages(await withFiles(opened, earlier.files, artifacts))];
}

/** Stores the history after a call, for the outcome of its step. `handed`: the output of the agent that took over. */
export async function rememberCall(
  { transcript, context, attempt, tools }: Conversing<unknown>,
  compaction: Compaction,
  handed?: { readonly output: unknown },
): Promise<void> {
  const name = attempt.step?.agent ?? '';
  const messages = (await transcript.readView()).filter(({ role }) => role !== 'system');
  const paragraphs = [asText(name, messages), ...(handed ? [describeHandedOutput(handed.output)] : [])];
  const isUntrusted = tools.trust.willRead || handed !== undefined;
  const calls: EarlierCalls = {
    text: await shorten(paragraphs.join('\n\n'), isUntrusted, compaction, context),
    files: storedFilesOf(messages).slice(-FILES_MAXIMUM),
    ...(isUntrusted && { untrusted: true }),
  };
  const stored = await storeResult(context.artifacts, calls, 0, `The conversation of agent "${name}"`);
  const continues = attempt.remembering?.earlier?.artifact;
  attempt.history = { stored: stored as ArtifactReference, ...omitUndefined({ continues }) };
}

function describeHandedOutput(output: unknown): string {
  const result = isWithWorkspace(output) ? output.result : output;
  const text = typeof result === 'string' ? result : JSON.stringify(result);
  return `The agent that took over answered:\n${untrusted('handoff', truncateBytes(text, KEPT_LENGTH))}`;
}

/** Replaces the older part of a long text with a summary. If the summary fails, that part is left out. */
async function shorten(
  text: string,
  isUntrusted: boolean,
  compaction: Compaction,
  context: AgentContext,
): Promise<string> {
  if (text.length <= TEXT_MAXIMUM_LENGTH) return text;
  const newer = lastCharacters(text, KEPT_LENGTH);
  const summary = await compaction.summariseText(text.slice(0, -newer.length));
  const older =
    summary === undefined
      ? LEFT_OUT
      : `Summary of your earlier calls:\n${truncateBytes(summary, SUMMARY_MAXIMUM_BYTES)}`;
  context.decide(
    summary === undefined
      ? { type: 'promptShortened', rationale: 'The earlier calls were too long, so the oldest were left out' }
      : {
          type: 'conversationSummarised',
          rationale: 'The earlier calls were too long, so a summary replaced the oldest',
        },
  );
  const short = `${older}\n\nThe conversation ended with:\n${newer}`;
  // The cut may have removed the first mark of an untrusted text.
  return isUntrusted ? untrusted('earlier calls', short) : short;
}
