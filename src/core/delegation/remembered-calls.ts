/**
 * The calls with `remembers` or `conversation`. Each one is an ordinary step, which continues the history of the one before.
 *
 * 1. A *history* is the delegate's conversation so far. It is always an artifact, so a task has only references.
 * 2. The calls that share a history run one at a time, in the order in which they were made.
 * 3. A call counts only if it has completed and is not discarded, and so do all calls in its history.
 * 4. In a turn, the calls of an agent that answers the user continue those of the thread's earlier turns.
 */
import { omitUndefined } from '../values/omit-undefined';
import type { ArtifactReference } from '../values/stored';
import type { Step } from '../task/plan';
import { type TaskState, stepState } from '../event-log/state';
import { ANSWER_STEP } from '../thread/turn';
import { callResult } from './call-results';
import { callersOf, callsOf, wasUnfinished } from './call-tree';
import type { Remembering, WorkSource } from './types';
import { listWorkOfCall } from './work-sources';

const CONVERSATION_PREFIX = '#';

/** Returns true if `step` must not start, because an earlier call of its delegate has not ended. */
export function waitsForEarlierCall(
  state: TaskState,
  step: Step,
  { running, reassigns }: { readonly running: ReadonlySet<string>; readonly reassigns: boolean },
): boolean {
  if (!step.call?.remembers || stepState(state, step.id).kind !== 'waiting') return false;
  const isOpen = (other: Step): boolean =>
    running.has(other.id) || callResult(state, other, reassigns) === undefined;
  const earlier = hasOtherCallers(state, step)
    ? listContinued(state, step).filter((other) => !isGivenUp(state, other))
    : listBefore(callsOf(state, step.call.by), step);
  return earlier.some((other) => !other.call?.spare && isOpen(other));
}

/** Parallel steps of a turn may share a conversation. A call inside another conversation could wait for its own caller. */
function hasOtherCallers(state: TaskState, { id, call }: Step): boolean {
  if (call?.conversationName === undefined) return false;
  return callersOf(state, id).every((caller) => caller.call?.conversationName === undefined);
}

/** Returns the earlier calls that share their history with `step`. */
function listContinued(state: TaskState, step: Step): Step[] {
  const key = findThreadKey(state, step);
  return listBefore(state.plan?.steps ?? [], step).filter((other) =>
    key === undefined ? other.call?.by === step.call?.by : findThreadKey(state, other) === key,
  );
}

/** Returns the history that `step` continues. Undefined if its delegate does not remember. */
export function describeRemembering(state: TaskState, step: Step): Remembering | undefined {
  if (!step.call?.remembers) return undefined;
  const key = findThreadKey(state, step);
  const earlier = listContinued(state, step);
  return omitUndefined({
    earlier: findLastHistory(state, earlier),
    key,
    failed: listFailedSince(state, earlier),
    isConversation: step.call.conversationName === undefined ? undefined : (true as const),
  });
}

/** Returns the work of the failed calls after the last completed one, whose history mentions all earlier ones. */
function listFailedSince(state: TaskState, calls: readonly Step[]): WorkSource[] | undefined {
  const own = calls.filter(({ call }) => !call?.spare);
  const last = own.findLastIndex(
    (step) => stepState(state, step.id).kind === 'completed' && !isGivenUp(state, step),
  );
  const work = own
    .slice(last + 1)
    .flatMap((step) => listWorkOfCall(state, step, isGivenUp(state, step)) ?? []);
  return work.length === 0 ? undefined : work;
}

/** Returns the histories that a completed turn leaves for the next ones, by their keys. */
export function listThreadHistories(state: TaskState): Map<string, ArtifactReference> {
  const histories = new Map<string, ArtifactReference>();
  for (const [key, calls] of groupByThreadKey(state)) {
    const history = findLastHistory(state, calls);
    if (history !== undefined) histories.set(key, history);
  }
  return histories;
}

/** Returns the calls with `conversation` that continue in the next turns, by their keys. */
export function listConversationCalls(state: TaskState): [string, Step[]][] {
  return [...groupByThreadKey(state)].filter(([key]) => isConversationKey(key));
}

export function isConversationKey(key: string): boolean {
  return key.startsWith(CONVERSATION_PREFIX);
}

function groupByThreadKey(state: TaskState): Map<string, Step[]> {
  const groups = new Map<string, Step[]>();
  for (const step of state.plan?.steps ?? []) {
    const key = step.call?.remembers && findThreadKey(state, step);
    if (key !== undefined) groups.set(key, [...(groups.get(key) ?? []), step]);
  }
  return groups;
}

/** Returns the calls with the same history that are before `step` in `steps`. */
function listBefore(steps: readonly Step[], step: Step): Step[] {
  const before = steps.slice(
    0,
    steps.findIndex((other) => other.id === step.id),
  );
  return before.filter((other) => other.call?.remembers && nameHistory(other) === nameHistory(step));
}

function nameHistory({ agent, call }: Step): string | undefined {
  return call?.conversationName === undefined ? agent : CONVERSATION_PREFIX + call.conversationName;
}

/** Returns the key of the step's history in a thread. Undefined if its caller does not answer the user. */
function findThreadKey(state: TaskState, step: Step): string | undefined {
  const callers = callersOf(state, step.id);
  if (!answersUser([step, ...callers])) return undefined;
  return step.call?.conversationName === undefined ? `${callers[0]?.agent}/${step.agent}` : nameHistory(step);
}

/** `chain`: a step and its callers, the nearest first. */
function answersUser(chain: readonly Step[]): boolean {
  let isPassedOn = chain[0]?.call?.conversationName !== undefined;
  for (const { id, call, conversation } of chain.slice(1)) {
    if (call === undefined) return id === ANSWER_STEP;
    isPassedOn ||= call.conversationName !== undefined;
    // A guard may call a router, which passes the conversation on.
    const isByCode = isPassedOn && call.place === undefined;
    if (conversation === undefined && !isByCode) return false;
  }
  return false;
}

/** Returns true if the callers do not use the call: one has failed, was replaced, or has returned without it. */
export function isGivenUp(state: TaskState, step: Step): boolean {
  const callers = callersOf(state, step.id);
  if (callers.some(({ id }) => ['failed', 'cancelled'].includes(stepState(state, id).kind))) return true;
  return [step, ...callers].some(({ id, call }) => call?.spare === true || wasUnfinished(state, id));
}

function findLastHistory(state: TaskState, calls: readonly Step[]): ArtifactReference | undefined {
  const standing: ArtifactReference[] = [];
  for (const step of calls) {
    const now = stepState(state, step.id);
    if (now.kind !== 'completed' || now.history === undefined) continue;
    if (isGivenUp(state, step)) continue;
    // A fork or a replacement may reuse a call without the one before it, whose work is then undone.
    const { stored, continues } = now.history;
    if (continues === undefined || standing.some(({ artifact }) => artifact === continues))
      standing.push(stored);
  }
  return standing.at(-1);
}
