/**
 * Passes the gate's history on with a handoff. A few completed or refused calls fit into the task's state, as short
 * texts. Any other history is stored with the conversation, so that a long or troubled one loses no call.
 */
import type { AgentContext } from '../../activities/agent-context';
import type { AttemptState } from '../../activities/attempt/attempt-state';
import { formatHandedCall, parseHandedCall } from '../../core/delegation/handed-calls';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { Stored } from '../../core/values/stored';
import { load, store } from '../../storage/stored-values';
import type { EarlierCall } from './types';
import { mayHaveChanged } from './writes';

/** Stored data, so only add fields. */
export interface HandedEntry extends EarlierCall {
  readonly agent?: string | undefined;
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
    const { name, input, outcome, isWrite, isDenied, isSkipped, hasUsedOnce } = call;
    const isRefused = isDenied === true && !isSkipped && index >= messageAt;
    if (name === undefined || !(isRefused || mayHaveChanged(call))) return [];
    const { key, lasting, isUnanswered, hasOpenWork, isPartlyDone } = call;
    // The effects of `once` belong to one step, so a second try in another step would repeat them.
    const isUncertain = call.isUncertain ?? hasUsedOnce;
    const facts = { key, lasting, isUnanswered, hasOpenWork, isPartlyDone, isUncertain, hasUsedOnce };
    return [
      { name, input, outcome, isWrite, agent, ...(isRefused && { isDenied: true }), ...omitUndefined(facts) },
    ];
  });
}

/** Returns the texts for the task's state. There are none if the history is stored. */
export function formatHistory(history: HandedHistory): string[] {
  if (!fitsIntoState(history)) return [];
  return history.own.map(({ name = '', input, isDenied = false }) =>
    formatHandedCall({ name, input, isRefused: isDenied }),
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
      ...(isRefused ? { outcome: 'refused', isDenied: true } : { outcome: 'done' }),
    }),
  );
}

/** A history only grows, so each later handoff stores it too. */
function fitsIntoState({ earlier, own }: HandedHistory): boolean {
  const isPlain = ({ outcome, isDenied, hasOpenWork, lasting }: HandedEntry): boolean =>
    (outcome === 'done' || isDenied === true) && !hasOpenWork && !lasting;
  return earlier.length + own.length <= CALLS_IN_STATE && [...earlier, ...own].every(isPlain);
}
