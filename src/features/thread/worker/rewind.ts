/**
 * Prepares the conversation for a turn after earlier turns were replaced or undone.
 *
 * 1. The history, the handoff and the workspace return to those before the replaced turns. Later summaries are lost.
 * 2. Budget, usage and the mark of untrusted text stay.
 * 3. A note in the history names the calls whose effects remain, and those that were undone.
 */
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { lastState } from '../../../client/task/last-state';
import { describeResumes, undoStatusOf } from '../../../client/task/undo-status';
import { failureInfo } from '../../../core/failure-info';
import { NEEDS_ATTENTION } from '../../../core/names';
import { omitUndefined } from '../../../core/omit-undefined';
import {
  type EndedTurn,
  NEW_THREAD,
  type SentText,
  type ThreadState,
  type TurnEffects,
} from '../../../core/thread/records';
import { appendExchange } from '../../../storage/thread/history-blocks';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import { untrusted } from '../../../util/untrusted';
import { undo } from '../../undo/client/undo';
import type { TurnDependencies } from './dependencies';
import { describeEffects, describeParts } from './turn-effects';
import type { ArtifactStore } from '../../../storage/artifact-store';

export interface Rewound {
  readonly state: ThreadState;
  /** Number of the last entry that stays in the conversation. Absent if no turn is replaced. */
  readonly after?: number;
}

/** Time in ms for which a turn waits for the undo of the turn that it replaces. */
const UNDO_WAIT = 2 * 60_000;
const READS_AT_ONCE = 8;
const UNDONE_FILES = 'the changes that the undone turns made in the workspace';

/** Returns `waits` while the last turn is being undone. */
export async function rewind(
  { key, agent }: { readonly key: string; readonly agent: string },
  sent: SentText,
  before: ThreadState,
  dependencies: TurnDependencies,
): Promise<Rewound | 'waits'> {
  const { artifacts } = dependencies;
  const transcript = new Transcript(artifacts, key);
  const after = await findLastKept(transcript, before, sent.replaces);
  const replaced = after === undefined ? [] : await transcript.readEntries(after, before.ended);
  const last = replaced.at(-1);
  if (sent.undo && last !== undefined && (await isBeingUndone(last.turn, dependencies))) return 'waits';
  let state = after === undefined ? before : await restore(transcript, before, after);
  const undone = await transcript.readUndone(state.undosSeen ?? 0);
  if (undone.length > 0) state = { ...state, undosSeen: (state.undosSeen ?? 0) + undone.length };
  const earlier = state.workspace;
  state = await dropUndoneFiles(state, artifacts);
  const others = undone.filter((turn) => replaced.every((entry) => entry.turn !== turn));
  const effects = [
    ...(await mapConcurrently(others, READS_AT_ONCE, (turn) =>
      new TurnRecords(artifacts, turn).undone.read(),
    )),
    ...(await mapConcurrently(replaced, READS_AT_ONCE, (entry) => readEffects(entry, dependencies))),
  ].filter((one) => one !== undefined);
  const isUntrusted = before.untrusted ?? replaced.find((entry) => entry.untrusted)?.untrusted;
  if (state.workspace !== earlier) effects.push({ undone: [UNDONE_FILES], standing: [], undoneCalls: [] });
  const note = formatNote(effects, sent.undo === true, isUntrusted === true);
  if (note === undefined) return { state, ...omitUndefined({ after }) };
  const cause =
    last === undefined
      ? 'Earlier turns were undone'
      : 'I have replaced earlier messages, which you no longer see';
  const messages = [
    { role: 'user', content: `[${cause}.]` },
    { role: 'assistant', content: note },
  ];
  const history = await appendExchange(artifacts, key, state.history, [{ agent, messages }]);
  return {
    state: { ...state, history, ...omitUndefined({ untrusted: isUntrusted }) },
    ...omitUndefined({ after }),
  };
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

/** Starts the undo of `turn`. Returns false once it has ended, was refused, waits for a person or takes too long. */
async function isBeingUndone(turn: string, { temporal, artifacts }: TurnDependencies): Promise<boolean> {
  try {
    await undo({ temporal, artifacts }, turn);
  } catch (error) {
    if (['UndoRefused', 'TaskNotFound'].includes(failureInfo(error).type)) return false;
    throw error;
  }
  const last = (await describeResumes(temporal, turn)).at(-1);
  if (last === undefined || undoStatusOf(last) === 'done' || last.memo?.[NEEDS_ATTENTION]) return false;
  return Date.now() - last.startTime.getTime() < UNDO_WAIT;
}

async function readEffects(
  { turn, messages }: EndedTurn,
  { temporal, artifacts }: TurnDependencies,
): Promise<TurnEffects> {
  const undone = await new TurnRecords(artifacts, turn).undone.read();
  if (undone !== undefined) return undone;
  const parts = messages.at(-1)?.parts ?? [];
  const id = (await describeResumes(temporal, turn)).at(-1)?.workflowId ?? turn;
  const state = await lastState(temporal, id).catch(unlessNotFound);
  return state === undefined ? describeParts(parts) : describeEffects(state, parts, artifacts);
}

/** Returns undefined if no call had an effect. */
function formatNote(
  effects: readonly TurnEffects[],
  wantsUndo: boolean,
  isUntrusted: boolean,
): string | undefined {
  const list = (label: string, calls: readonly string[]): string[] => {
    const lines = calls.map((call) => `- ${call}`).join('\n');
    return calls.length === 0
      ? []
      : [`${label}:\n${isUntrusted ? untrusted('earlier calls', lines) : lines}`];
  };
  const remain = wantsUndo ? 'were not undone, so their effects remain' : 'ran, and their effects remain';
  const paragraphs = [
    ...list(
      'These earlier calls were undone and have no effect',
      effects.flatMap(({ undone }) => undone),
    ),
    ...list(
      `These earlier calls ${remain}. Do not repeat them, and tell the user if they no longer fit`,
      effects.flatMap(({ standing }) => standing),
    ),
  ];
  return paragraphs.length === 0 ? undefined : `[${paragraphs.join('\n')}]`;
}
