/**
 * Prepares the conversation for a turn after earlier turns were replaced or undone.
 *
 * 1. The history, the handoff, the workspace and the delegates return to those before the replaced turns. Later summaries are lost.
 * 2. Budget, usage and the mark of untrusted text stay.
 * 3. A note in the history names the calls whose effects remain, those that were undone, and those that will be.
 * 4. The notices of jobs stay, unless their jobs are undone.
 */
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { LEFT_THREAD_MEMO } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import {
  type ChatMessage,
  type EndedTurn,
  NEW_THREAD,
  type SentText,
  type ThreadState,
} from '../../../core/thread/records';
import { appendExchange } from '../../../storage/thread/history-blocks';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { untrusted } from '../../../util/untrusted';
import { hasChangedFiles } from '../../workspace/client/turn-workspace';
import type { TurnDependencies } from './dependencies';
import { type EffectNews, readEffectNews } from './effect-news';
import { keepNotices, noticeOf } from './notice-turns';
import { listReplacedWrites } from './replaced-writes';
import type { ReplacedWrite } from '../../../core/thread/replaced-write';
import { isWorthWaitingFor, undoReplaced } from './undo-turns';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { dropUndoneHistories } from './delegate-histories';
import { ConversationNotes } from './conversation-notes';
import { withoutHiddenResults } from './hidden-results';
import { wording } from '../../../util/wording';

export interface Rewound {
  readonly state: ThreadState;
  /** Number of the last entry that stays in the conversation. Absent if no turn is replaced. */
  readonly after?: number;
  readonly keptNotices?: readonly number[];
  readonly replacedWrites?: readonly ReplacedWrite[];
}

const READS_AT_ONCE = 8;
const TOO_LATE =
  'Some of these calls are too old to be undone. If they changed anything, tell the user that it was not undone.';
const UNDONE_FILES = 'the changes that the undone turns made in the workspace';

/** Returns `waits` while a replaced turn is ending or being undone. */
export async function rewind(
  { key, turn, agent }: { readonly key: string; readonly turn: string; readonly agent: string },
  sent: SentText,
  before: ThreadState,
  dependencies: TurnDependencies,
): Promise<Rewound | 'waits'> {
  const { artifacts } = dependencies;
  const transcript = new Transcript(artifacts, key);
  const after = await findLastKept(transcript, before, sent.replaces);
  const replaced = after === undefined ? [] : await transcript.readEntries(after, before.ended);
  if (await isEnding(replaced.at(-1)?.turn, dependencies)) return 'waits';
  const lastOfUser = replaced.findLastIndex((entry) => noticeOf(entry) === undefined);
  const toUndo = sent.undo === 'all' ? replaced : sent.undo ? replaced.slice(lastOfUser) : [];
  const running =
    toUndo.length === 0 ? undefined : await undoReplaced({ key, turn }, toUndo, before, dependencies);
  if (running !== undefined && isWorthWaitingFor(running)) return 'waits';
  const restored = after === undefined ? before : await restore(transcript, before, after);
  const {
    news,
    state: informed,
    expired,
    undone,
  } = await readEffectNews(transcript, restored, replaced, dependencies);
  const notes = new ConversationNotes(artifacts, key, informed);
  for (const one of undone) await notes.addTakenBack({ turn: one, isReplaced: false }, before, dependencies);
  for (const entry of replaced)
    await notes.addTakenBack({ turn: entry.turn, isReplaced: true }, before, dependencies);
  const noted = { ...informed, ...omitUndefined({ conversationNotes: notes.toField() }) };
  const { state, keptNotices } = await keepNotices(
    artifacts,
    replaced,
    await dropUndoneHistories(await dropUndoneFiles(noted, artifacts), undone, artifacts),
  );
  if (await hasChangedFiles(artifacts, state.workspace?.version, restored.workspace?.version))
    news.undone.push(UNDONE_FILES);
  const isUntrusted = replaced.find((entry) => entry.untrusted)?.untrusted ?? before.untrusted;
  const wantsUndo = sent.undo !== undefined || restored.undoing !== undefined;
  const isTooLate = toUndo.some((entry) => expired.includes(entry.turn) && !entry.messages[0]?.imported);
  const shown = withoutHiddenResults(news, agent, dependencies.agents);
  const note = formatNote(shown, { wantsUndo, isTooLate, isUntrusted: isUntrusted !== undefined });
  const undoing = Object.keys(informed.undoing ?? {});
  const isRegenerate = repeatsMessage(sent, replaced);
  const writes = await listReplacedWrites(replaced, { undoing, isRegenerate }, dependencies);
  const replacedWrites = writes.length === 0 ? undefined : writes;
  if (note === undefined) return { state, ...omitUndefined({ after, keptNotices, replacedWrites }) };
  const cause =
    replaced.length === 0
      ? `Earlier turns ${state.undoing === undefined ? 'were' : 'are being'} undone`
      : 'I have replaced earlier messages, which you no longer see';
  const messages: ChatMessage[] = [
    {
      role: 'user',
      content: wording(`[${cause}.]`, { outcome: replaced.length === 0 ? 'undone' : 'replaced' }),
      writtenBy: 'cadre',
    },
    { role: 'assistant', content: note },
  ];
  const history = await appendExchange(artifacts, key, state.history, [{ agent, messages }]);
  return {
    state: { ...state, history, ...omitUndefined({ untrusted: isUntrusted }) },
    ...omitUndefined({ after, keptNotices, replacedWrites }),
  };
}

/** Returns true for Regenerate, and false for an edit. */
function repeatsMessage({ text, replaces }: SentText, replaced: readonly EndedTurn[]): boolean {
  const messages = replaced.flatMap((entry) => entry.messages);
  return messages.findLast(({ role, id }) => role === 'user' && id === replaces)?.text === text;
}

/** A turn is in the transcript just before its task ends. Until then, its undo would be refused. */
async function isEnding(turn: string | undefined, { temporal }: TurnDependencies): Promise<boolean> {
  const task =
    turn === undefined ? undefined : await temporal.workflow.getHandle(turn).describe().catch(unlessNotFound);
  // A stopped turn that has left early may wait for a person for days.
  if (task?.memo?.[LEFT_THREAD_MEMO]) return false;
  return task?.status.name === 'RUNNING';
}

/** Returns undefined if the conversation does not have the message, because its turn was withdrawn or replaced. */
async function findLastKept(
  transcript: Transcript,
  { ended }: ThreadState,
  replaces: string | undefined,
): Promise<number | undefined> {
  if (replaces === undefined) return undefined;
  for await (const { messages, after, number } of transcript.conversation(ended, READS_AT_ONCE))
    if (messages.some(({ role, id }) => role === 'user' && id === replaces)) return after ?? number - 1;
  return undefined;
}

async function restore(transcript: Transcript, now: ThreadState, after: number): Promise<ThreadState> {
  const then = (after === 0 ? undefined : await transcript.entry(after).read())?.state ?? NEW_THREAD;
  const { ended, usage, steps, budget, beforeAccount, untrustedOrigin } = now;
  const first = after === 0 ? ended + 1 : then.first;
  const refusedReplaced = now.refused && (now.refusedReplaced ?? 0) + 1;
  return {
    ...then,
    ended,
    usage,
    steps,
    ...omitUndefined({
      untrusted: now.untrusted,
      untrustedOrigin,
      budget,
      beforeAccount,
      first,
      refusedReplaced,
    }),
  };
}

/** Takes back the changes of undone turns, from the last one. It stops at a turn whose changes must stay. */
async function dropUndoneFiles(state: ThreadState, artifacts: ArtifactStore): Promise<ThreadState> {
  const { workspace, ...rest } = state;
  if (workspace === undefined || !state.undosSeen) return state;
  const records = new TurnRecords(artifacts, workspace.turn);
  const start = (await records.undone.read()) && (await records.start.read());
  if (start?.kind !== 'started') return state;
  return dropUndoneFiles({ ...rest, ...omitUndefined({ workspace: start.state.workspace }) }, artifacts);
}

/** Returns undefined if no call had an effect. */
function formatNote(
  { undone, pending, standing }: EffectNews,
  { wantsUndo, isTooLate, isUntrusted }: Readonly<Record<'wantsUndo' | 'isTooLate' | 'isUntrusted', boolean>>,
): string | undefined {
  const list = (label: string, calls: readonly string[]): string[] => {
    const lines = calls.map((call) => `- ${call}`).join('\n');
    return calls.length === 0
      ? []
      : [`${label}:\n${isUntrusted ? untrusted('earlier calls', lines) : lines}`];
  };
  const remain = wantsUndo ? 'were not undone, so their effects remain' : 'ran, and their effects remain';
  const paragraphs = [
    ...list('These earlier calls were undone and have no effect', undone),
    ...list(
      'These earlier calls were not undone yet, so their effects may remain. Their undo continues. Do not repeat or reverse them',
      pending,
    ),
    ...list(
      `These earlier calls ${remain}. Do not repeat them, and tell the user if they no longer fit`,
      standing,
    ),
    ...(isTooLate ? [TOO_LATE] : []),
  ];
  return paragraphs.length === 0
    ? undefined
    : wording(`[${paragraphs.join('\n')}]`, { undone, pending, standing });
}
