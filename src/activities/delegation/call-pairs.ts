/** Pairs recorded calls with the calls that changed code makes in their places. See `core/delegation/acceptance.ts`. */
import { nameCallee } from '../../core/delegation/call-results';
import type { CallChange } from '../../core/delegation/changed-call';
import type { CallRecord } from '../../core/delegation/types';
import { INLINE_MINIMUM_BYTES, type Step } from '../../core/task/plan';
import type { ArtifactStore } from '../../storage/artifact-store';
import { store } from '../../storage/stored-values';

export interface CallPair {
  readonly record: CallRecord;
  readonly step: Step;
}

/** A failure must stay small. A caller with more changes is parked again after each acceptance. */
const CHANGES_MAXIMUM = 100;

/**
 * Pairs the calls of one callee in their order. They must have been made after the same results. Returns no pair if
 * the numbers differ, because the code has then added or removed a call.
 */
export function pairCalls(
  first: CallRecord,
  missing: readonly CallRecord[],
  added: readonly Step[],
): CallPair[] {
  // A model's call is found by its place, and a `receive` with another name waits for another message.
  if (first.after === undefined || first.wait?.message !== undefined) return [];
  const callee = first.callee ?? first.agent;
  const records = missing.filter((one) => one.after === first.after && (one.callee ?? one.agent) === callee);
  const steps = added.filter((step) => nameCallee(step) === callee);
  if (records.length !== steps.length) return [];
  return records.map((record, index) => ({ record, step: steps[index] as Step }));
}

/** Pairs the calls of an agent's attempt, which ends at its first new calls. Returns no pair unless all have one. */
export function pairFirstCalls(missing: readonly CallRecord[], added: readonly Step[]): CallPair[] {
  const round = missing.filter(({ after }) => after === missing[0]?.after);
  const firsts = new Map(round.map((record) => [record.callee ?? record.agent, record]));
  const pairs = [...firsts.values()].flatMap((record) => pairCalls(record, round, added));
  return pairs.length === round.length ? pairs : [];
}

/** Returns true if the code still makes one of the replaced calls, at another place. An acceptance would repeat it. */
export function isShifted(
  pairs: readonly CallPair[],
  added: readonly Step[],
  recorded: readonly CallRecord[],
): boolean {
  const replaced = new Set([
    ...pairs.map(({ record }) => record.key),
    ...recorded.flatMap(({ firstKey }) => firstKey ?? []),
  ]);
  return [...pairs.map(({ step }) => step), ...added].some(({ call }) => call && replaced.has(call.key));
}

export function storeChanges(pairs: readonly CallPair[], artifacts: ArtifactStore): Promise<CallChange[]> {
  const changes = pairs.slice(0, CHANGES_MAXIMUM).map(async ({ record, step }): Promise<CallChange> => {
    const request = { input: step.input ?? null, instruction: step.instruction };
    const now = await store(artifacts, request, INLINE_MINIMUM_BYTES, 'The input');
    return { step: record.id, key: step.call?.key ?? '', now };
  });
  return Promise.all(changes);
}
