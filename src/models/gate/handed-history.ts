/**
 * Passes the gate's history on with a handoff. A few completed or refused calls fit into the task's state, as short
 * texts. Any other history is stored with the conversation, so that a long or troubled one loses no call.
 */
import type { AgentContext } from '../../activities/agent-context';
import type { AttemptState } from '../../activities/attempt/attempt-state';
import type { CallOutcome } from '../../core/delegation/call-outcome';
import { formatHandedCall, parseHandedCall } from '../../core/delegation/handed-calls';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { Stored } from '../../core/values/stored';
import { load, store } from '../../storage/stored-values';
import { type StoredOutcome, decodeOutcome, encodeOutcome } from '../../storage/transcript/stored-call';
import type { EarlierCall } from './types';
import { mayHaveChanged } from './writes';

/** Stored data, so only add fields. */
export interface HandedEntry extends StoredOutcome {
  readonly name: string;
  /** Hash of the input. */
  readonly input: string;
  readonly isWrite: boolean;
  readonly agent?: string | undefined;
  /** Present for an unanswered write whose failure the program tolerates. */
  readonly isTolerated?: true;
  readonly followsYes?: true;
}

/** The calls of the agents that have had the conversation, and those of the agent that hands it over. */
export interface HandedHistory {
  readonly earlier: readonly HandedEntry[];
  readonly own: readonly HandedEntry[];
}

interface HistoryField {
  readonly history?: Stored<readonly HandedEntry[]>;
}

type Context = Pick<AgentContext, 'conversation' | 'artifacts'>;

const CALLS_IN_STATE = 25;

/** Returns the calls that the next agent must know. `messageAt`: the number of calls before a person's latest message. */
export function selectForHandoff(calls: readonly EarlierCall[], agent: string, messageAt = 0): HandedEntry[] {
  return calls.flatMap((call, index): HandedEntry[] => {
    const { name, input, isWrite, followsYes } = call;
    const passed = passOn(call.outcome, index < messageAt);
    if (name === undefined || !(passed.kind === 'denied' || mayHaveChanged(call))) return [];
    // The next agent needs no other flags. The fields keep their order, because the history is named by its hash.
    const { outcome, isDenied, key, lasting, isUnanswered, ...flags } = encodeOutcome(passed);
    const {
      hasOpenWork,
      isPartlyDone,
      isUncertain,
      hasUsedOnce,
      isReported,
      hasReadKey,
      hasUnanswered,
      shownInput,
    } = flags;
    const kept = {
      isDenied,
      key,
      lasting,
      isUnanswered,
      hasOpenWork,
      isPartlyDone,
      isUncertain,
      hasUsedOnce,
      isReported,
      hasReadKey,
      hasUnanswered,
      shownInput,
      isTolerated: ((isUnanswered ?? hasUnanswered) && call.isTolerated) || undefined,
      followsYes,
    };
    return [{ name, input, outcome, isWrite, agent, ...omitUndefined(kept) }];
  });
}

/** Returns the outcome as the next agent must see it. */
function passOn(outcome: CallOutcome, isBeforeMessage: boolean): CallOutcome {
  // A no lasts only until a person's next message.
  if (outcome.kind === 'denied' && isBeforeMessage) return { ...outcome, kind: 'refused' };
  // The effects of `once` belong to one step, so a second try in another step would repeat them.
  if (outcome.kind === 'failed' && outcome.hasUsedOnce) return { ...outcome, effect: 'uncertain' };
  return outcome.kind === 'unanswered' && outcome.hasUsedOnce ? withoutProtection(outcome) : outcome;
}

function withoutProtection<Outcome extends { readonly hasReadKey?: true }>(outcome: Outcome): Outcome {
  const { hasReadKey: _read, ...rest } = outcome;
  return rest as Outcome;
}

/** Returns the texts for the task's state. There are none if the history is stored. */
export function formatHistory(history: HandedHistory): string[] {
  if (!fitsIntoState(history)) return [];
  return history.own.map((entry) =>
    formatHandedCall({ ...entry, isRefused: decodeOutcome(entry).kind === 'denied' }),
  );
}

/** Returns the field for the stored conversation. It is empty, and nothing is stored, if the history fits into the state. */
export async function storeHistory({ artifacts }: Context, history: HandedHistory): Promise<HistoryField> {
  if (fitsIntoState(history)) return {};
  return { history: await store(artifacts, [...history.earlier, ...history.own], 0) };
}

/** Throws ArtifactMissing. */
export async function readHistory(
  { conversation, artifacts }: Context,
  { handedWrites = [] }: AttemptState,
): Promise<readonly HandedEntry[]> {
  const stored = (conversation as HistoryField | undefined)?.history;
  if (stored !== undefined) return load(artifacts, stored);
  return handedWrites.map(parseHandedCall).map(
    ({ isRefused, ...call }): HandedEntry => ({
      ...call,
      isWrite: true,
      ...encodeOutcome(isRefused ? { kind: 'denied', effect: 'none' } : { kind: 'completed' }),
    }),
  );
}

/** A history only grows, so each later handoff stores it too. */
function fitsIntoState({ earlier, own }: HandedHistory): boolean {
  const isPlain = (entry: HandedEntry): boolean => {
    if (entry.followsYes) return false;
    const outcome = decodeOutcome(entry);
    return outcome.kind === 'completed' || (outcome.kind === 'denied' && outcome.effect === 'none');
  };
  return earlier.length + own.length <= CALLS_IN_STATE && [...earlier, ...own].every(isPlain);
}
