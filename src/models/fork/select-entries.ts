/**
 * Selects the part of a conversation that a fork takes from its original. That part ends with an answer that calls
 * tools, so the fork's model always gives the final answer again.
 *
 * 1. It ends at the first answer with work that the fork lacks: a step that runs again, a call behind
 *    `ContinuedAgent.until`, or a failed write whose tool never completed later.
 * 2. It has at most one answer after the last completed call, because a fix may have repaired the calls that failed.
 * 3. It has only the completed calls of the last answer. The others run again.
 */
import type { LanguageModelV3GenerateResult } from '@ai-sdk/provider';
import type { RecordedOutcome } from '../../core/delegation/classify-call';
import type { CallRecord } from '../../core/delegation/types';
import type { ContinuedAgent } from '../../core/task/activity-payloads';
import { assertNever } from '../../core/values/json';
import { type CallEntry, type CallJournal, isWrite } from '../../storage/calls/call-journal';
import { readOutcome } from '../../storage/calls/read-writes';
import type { FinishedStep } from '../../storage/transcript/entries';
import { listChanges } from '../../storage/transcript/read-transcript';
import { mapConcurrently } from '../../util/map-concurrently';
import type { ToolRecord } from '../tools/tool-types';

export interface OriginalConversation extends Pick<ContinuedAgent, 'until'> {
  readonly journal: CallJournal;
  readonly id: string;
  /** The agent's calls of steps, as the fork has them from the original. */
  readonly steps: readonly CallRecord[];
}

interface RecordedAnswer {
  readonly entry: CallEntry;
  readonly calls: readonly RecordedCall[];
  /** Absent if the conversation has not continued after the answer. */
  readonly finished: FinishedStep | undefined;
}

interface RecordedCall {
  readonly place: string;
  readonly name: string;
  /** `lost`: the fork lacks its work. `failed`: a read has failed, or a call was refused. `absent`: it has no record. */
  readonly fate: 'completed' | 'lost' | 'failedWrite' | 'failed' | 'absent';
  readonly hasWorkspace?: boolean;
}

const READS_AT_ONCE = 8;

/** Returns the entries to copy, in their order. */
export async function selectEntries(original: OriginalConversation): Promise<CallEntry[]> {
  const answers = await readAnswers(original);
  const stop = answers.findIndex((answer, index) => !holds(answer, answers.slice(index + 1), original));
  const usable = stop < 0 ? answers : answers.slice(0, stop + 1);
  const worked = usable.findLastIndex(({ calls }) => calls.some(({ fate }) => fate === 'completed'));
  const next = usable[worked + 1];
  const last = next?.calls.some(({ fate }) => fate !== 'absent') ? next : usable[worked];
  if (last === undefined) return [];
  const { begun } = original.journal;
  const end = begun.findLastIndex(({ call }) => call === last.entry.call);
  const places = listKeptPlaces(last);
  return begun.filter(
    ({ place }, index) => index <= end || places.some((kept) => `${place}/`.startsWith(`${kept}/`)),
  );
}

/** Returns true if the fork's model can read the same results for this answer as the original's. */
function holds(
  { calls, finished }: RecordedAnswer,
  later: readonly RecordedAnswer[],
  { steps }: OriginalConversation,
): boolean {
  if (finished === undefined) return false;
  const { delegates = [] } = finished;
  if (!delegates.every(({ step }) => steps.some(({ id, reusable }) => id === step && reusable))) return false;
  const completesLater = (tool: string): boolean =>
    later.some((answer) => answer.calls.some(({ name, fate }) => name === tool && fate === 'completed'));
  return calls.every(({ name, fate }) => {
    if (fate === 'failedWrite') return completesLater(name);
    // The fork makes the calls of an answer with steps again. A call without a record may then end differently.
    return fate === 'absent' ? delegates.length === 0 : fate !== 'lost';
  });
}

/** A call that runs again may change the workspace, so the later versions of the workspace are outdated. */
function listKeptPlaces({ calls }: RecordedAnswer): string[] {
  const firstOpen = calls.findIndex(({ fate }) => fate !== 'completed');
  return calls
    .filter(({ hasWorkspace }, index) => !hasWorkspace || firstOpen < 0 || index < firstOpen)
    .flatMap(({ fate, place }) => (fate === 'completed' ? [place] : []));
}

async function readAnswers(original: OriginalConversation): Promise<RecordedAnswer[]> {
  const { journal, id } = original;
  const changes = listChanges(journal.begun, id);
  const finished = new Map(changes.flatMap(({ steps = [] }) => steps.map((step) => [step.answer, step])));
  const entries = changes.flatMap(({ position }) => journal.entryAt(`${id}/${position}`) ?? []);
  const answers = await mapConcurrently(entries, READS_AT_ONCE, async (entry): Promise<RecordedAnswer[]> => {
    const result = (await journal.recall(entry.call))?.result as LanguageModelV3GenerateResult | undefined;
    if (result === undefined) return [];
    const calls = result.content
      .filter((part) => part.type === 'tool-call')
      .flatMap(({ toolName, providerExecuted }, index) =>
        providerExecuted ? [] : [readCall(original, `${entry.place}/${index}`, toolName)],
      );
    return [{ entry, calls: await Promise.all(calls), finished: finished.get(entry.call) }];
  });
  return answers.flat();
}

async function readCall(original: OriginalConversation, place: string, name: string): Promise<RecordedCall> {
  const { journal, until } = original;
  const steps = original.steps.filter((step) => step.place === place);
  if (steps.length > 0)
    return { place, name, fate: steps.every(({ reusable }) => reusable) ? 'completed' : 'lost' };
  const entry = journal.entryAt(place);
  if (entry === undefined) return { place, name, fate: 'absent' };
  const writes = isWrite(entry) && !entry.use?.isRead;
  const record = (await journal.recall(entry.call))?.result as ToolRecord | undefined;
  // The user may have been deleted since, and a copy would bring the values back.
  const changesUser = record?.knowledge?.some(({ user }) => user !== undefined) === true;
  if (until === 'tool' || (until === 'write' && writes) || changesUser) return { place, name, fate: 'lost' };
  const fate = findFate(await readOutcome(journal, entry), writes);
  return { place, name, fate, hasWorkspace: record?.workspace !== undefined };
}

function findFate({ kind }: RecordedOutcome, writes: boolean): RecordedCall['fate'] {
  switch (kind) {
    case 'completed':
    case 'returned':
    case 'reused':
      return 'completed';
    case 'failed':
    case 'unanswered':
      return writes ? 'failedWrite' : 'failed';
    case 'denied':
    case 'expired':
    case 'refused':
      return 'failed';
    case 'notRun':
    case 'interrupted':
      return 'lost';
    default:
      return assertNever(kind);
  }
}
