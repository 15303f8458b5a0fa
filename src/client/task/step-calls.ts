/** Reads the calls of models and tools that a step has made. */
import { idempotencyKey } from '../../core/attempt/envelope';
import { omitUndefined } from '../../core/values/omit-undefined';
import { splitMark } from '../../core/streams/entry';
import { type TaskState, agentOf, planStep, policyOf, rootOfStep } from '../../core/event-log/state';
import { type Vote, ballotStep } from '../../core/task/vote';
import { fallbackOf } from '../../core/attempt/policy';
import type { ModelUsage } from '../../core/budget/usage';
import { CallJournal } from '../../storage/calls/call-journal';
import { hasNotRun } from '../../storage/calls/read-writes';
import { mapConcurrently } from '../../util/map-concurrently';
import type { PromptMessage } from '../../core/prompts/prompt-message';
import type { CallStore } from '../../storage/calls/call-places';
import type { RecordCache } from '../../storage/calls/record-cache';
import type { ArtifactStore } from '../../storage/artifact-store';
import { TranscriptReader } from '../../storage/transcript/read-transcript';
import { findStepId } from '../../core/naming/display-names';

/** A call of a model or a tool. */
export interface StepCall {
  readonly kind: 'model' | 'tool';
  /** Name of the model or the tool. */
  readonly name: string;
  /** Number of this try of the call, from 1. */
  readonly try: number;
  /** The answer of the model, or the `output` or `error` of the tool. Absent if the call has not succeeded. */
  readonly result?: unknown;
  /** Present if this try has ended before its tool began, for example to wait for an approval. */
  readonly notRun?: true;
  /** For an aborted call, this is an estimate with `unseen: 1`. */
  readonly usage?: ModelUsage;
  /** Number of the attempt that made the call. Earlier versions recorded neither this nor the following fields. */
  readonly attempt?: number;
  /** The worker's clock, in ms since 1970. */
  readonly startedAt?: number;
  /** In ms. Absent if the call has no result. */
  readonly duration?: number;
  /** The messages that the model was sent. Present only with the option `messages`. */
  readonly messages?: readonly PromptMessage[];
  /** The agent that made the call. Present only in a vote, whose calls are listed voter by voter. */
  readonly voter?: string;
}

export interface CallsOptions {
  /** Adds `messages` to the calls of models. Default false. */
  readonly messages?: boolean;
}

export interface ReadOptions extends CallsOptions {
  /** An earlier agent of the step. Default: its current agent. */
  readonly agent?: string;
  /** The store with the calls of a row. Default: the artifact store. */
  readonly store?: CallStore;
  /** Keeps the records for a reader that asks again. */
  readonly cache?: RecordCache;
}

const READ_AT_ONCE = 8;

/** Returns the calls of `step` by its current agent, in the order of their starts. Empty if it made none. */
export async function readStepCalls(
  state: TaskState,
  step: string,
  artifacts: ArtifactStore,
  options: ReadOptions = {},
): Promise<StepCall[]> {
  const id = findStepId(step, state.plan?.steps);
  const vote = planStep(state, id)?.vote;
  const calls =
    vote === undefined
      ? await readMarkedCalls(state, id, artifacts, options)
      : await readVoterCalls(state, { id, vote }, artifacts, options);
  return calls.map((call) => ('result' in call ? { ...call, result: splitMark(call.result).result } : call));
}

async function readVoterCalls(
  state: TaskState,
  { id, vote }: { readonly id: string; readonly vote: Vote },
  artifacts: ArtifactStore,
  options: ReadOptions,
): Promise<StepCall[]> {
  const ballots = vote.agents.flatMap((voter, index) =>
    listWithFallbacks(state, voter).map((agent) => ({ step: ballotStep(id, index + 1), agent })),
  );
  const calls = await mapConcurrently(ballots, READ_AT_ONCE, async ({ step, agent }) => {
    const own = await readMarkedCalls(state, step, artifacts, { ...options, agent });
    return own.map((call) => ({ ...call, voter: agent }));
  });
  return calls.flat();
}

/** Returns the agents that may have cast the ballot of `voter`. */
function listWithFallbacks(state: TaskState, voter: string): string[] {
  const agents = new Set([voter]);
  for (const agent of agents) {
    const fallback = fallbackOf(policyOf(state, agent));
    if (fallback !== undefined) agents.add(fallback);
  }
  return [...agents];
}

/** Returns the same calls with the marks that link their results to the task's stream. */
export async function readMarkedCalls(
  state: TaskState,
  step: string,
  artifacts: ArtifactStore,
  options: ReadOptions = {},
): Promise<StepCall[]> {
  const planned = planStep(state, step);
  const agent = options.agent ?? (planned && agentOf(state, planned));
  if (agent === undefined) return [];
  const journal = new CallJournal(
    options.store ?? artifacts,
    idempotencyKey({ root: rootOfStep(state, step, agent), step, kind: 'act' }),
    agent,
    undefined,
    options.cache,
  );
  await journal.open();
  const prompts = options.messages ? await new TranscriptReader(journal, artifacts).readPrompts() : [];
  const calls = await mapConcurrently([...journal.begun.entries()], READ_AT_ONCE, async ([index, entry]) => {
    const { call, kind, name, try: number, attempt, at: startedAt } = entry;
    const record = await journal.recall(call);
    const own = record?.try === number ? record : undefined;
    const { result, ms: duration } = own ?? {};
    const usage = own === undefined ? await journal.readEstimate(entry) : own.usage;
    const messages = prompts[index];
    const notRun = kind === 'tool' && own === undefined && (await hasNotRun(journal, entry));
    return {
      kind,
      name,
      try: number,
      ...omitUndefined({ result, usage, attempt, startedAt, duration, messages }),
      ...(notRun && { notRun }),
    };
  });
  journal.keepInCache();
  return calls;
}
