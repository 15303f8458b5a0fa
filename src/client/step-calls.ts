/** Reads the calls of models and tools that a step has made. */
import type { RowState } from '../core/batch/row-state';
import { idempotencyKey } from '../core/envelope';
import { omitUndefined } from '../core/omit-undefined';
import { splitMark } from '../core/streams/entry';
import { type TaskState, agentOf, planStep, rootOfStep } from '../core/task/state';
import type { ModelUsage } from '../core/usage';
import { CallJournal, type CallStore } from '../storage/call-journal';
import { mapConcurrently } from './map-concurrently';

/** A call of a model or a tool. */
export interface StepCall {
  readonly kind: 'model' | 'tool';
  /** Name of the model or the tool. */
  readonly name: string;
  /** Number of this try of the call, from 1. */
  readonly try: number;
  /** The answer of the model, or the `output` or `error` of the tool. Absent if the call has not succeeded. */
  readonly result?: unknown;
  readonly usage?: ModelUsage;
}

const READ_AT_ONCE = 8;

/** Returns the store that has the records of a row's calls. */
export function callStoreOfRow({ facts, calls }: RowState, artifacts: CallStore): CallStore {
  if (!facts.journalsCalls) return artifacts;
  return {
    record: () => Promise.reject(new Error('Only the worker of a range writes to its journal')),
    recall: async (name) => (calls[name] === undefined ? undefined : Buffer.from(calls[name])),
  };
}

/** Returns the calls of `step` by its current agent, in the order of their starts. Empty if it made none. */
export async function readStepCalls(
  state: TaskState,
  step: string,
  artifacts: CallStore,
): Promise<StepCall[]> {
  const calls = await readMarkedCalls(state, step, artifacts);
  return calls.map((call) => ('result' in call ? { ...call, result: splitMark(call.result).result } : call));
}

/** Returns the same calls with the marks that link their results to the task's stream. */
export async function readMarkedCalls(
  state: TaskState,
  step: string,
  artifacts: CallStore,
): Promise<StepCall[]> {
  const planned = planStep(state, step);
  const agent = planned && agentOf(state, planned);
  if (agent === undefined) return [];
  const journal = new CallJournal(
    artifacts,
    idempotencyKey({ root: rootOfStep(state, step), step, kind: 'act' }),
    agent,
  );
  await journal.open();
  return mapConcurrently(journal.begun, READ_AT_ONCE, async ({ call, kind, name, try: number }) => {
    const record = await journal.recall(call);
    const { result, usage } = record?.try === number ? record : {};
    return { kind, name, try: number, ...omitUndefined({ result, usage }) };
  });
}
