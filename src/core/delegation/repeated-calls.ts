/**
 * Keeps a fork from repeating a call of its original, and a replacement from repeating one of the failed agent. A model may word the same request differently, and only
 * a person can tell that from a new request.
 */
import { PERSON } from '../naming/names';
import type { Step } from '../task/plan';
import { hasStandingEffect } from '../event-log/standing-effects';
import {
  type StandingEffect,
  type TaskState,
  actorOf,
  agentOf,
  assignmentOf,
  planStep,
  policyOf,
  stepState,
} from '../event-log/state';
import { callersOf, subtreeOf } from './call-tree';
import { findCompensation } from '../saga/compensation-stack';
import { findRemainingWork } from './call-effects';

/** Returns the completed calls of agents that a fork has not made again. `added`: the calls that it makes now. */
export function listUnmatchedCalls(state: TaskState, added: readonly Step[] = []): Step[] {
  const matched = new Set(added.map(({ id }) => id));
  const isSpare = ({ id, call }: Step): boolean => call?.spare === true && !matched.has(id);
  return (state.plan?.steps ?? []).filter(
    (step) =>
      !(step.run ?? step.wait ?? step.vote) &&
      step.agent !== PERSON &&
      stepState(state, step.id).kind === 'completed' &&
      [step, ...callersOf(state, step.id)].some(isSpare),
  );
}

/** Returns the new calls of the step `by`, with an approval on each one that may repeat an earlier call. */
export function guardRepeatedCalls(state: TaskState, by: string, added: readonly Step[]): readonly Step[] {
  const guarded = guardReplacement(state, by, guardStandingEffects(state, guardFork(state, by, added)));
  return guarded.map((step) => guardOpenOriginal(state, step));
}

/**
 * Returns the step with an approval if it may write in the fork of an open task. A model agent asks before each of its
 * write tools instead: see `models/tools/forked-writes.ts`.
 */
export function guardOpenOriginal(state: TaskState, step: Step): Step {
  if (!state.isOriginalOpen || step.agent === PERSON || !startsAgent(state, step)) return step;
  const mayWrite =
    step.map !== undefined ||
    mayHaveEffect(state, step) ||
    policyOf(state, actorOf(state, step))?.writes === undefined;
  return mayWrite && step.vote === undefined ? { ...step, approval: step.approval ?? {} } : step;
}

/**
 * Asks before each call that equals one of the fork's original. A call may also be reworded, so each effect that no call
 * has claimed makes one other call of its agent ask. Further calls are new work, as in the rest of a loop.
 */
function guardStandingEffects(state: TaskState, added: readonly Step[]): readonly Step[] {
  const { standingEffects, plan } = state;
  if (standingEffects === undefined) return added;
  const wasRefused = ({ id }: Step): boolean =>
    stepState(state, id).kind === 'failed' && !state.attempted?.[id];
  const claimants = (plan?.steps ?? []).filter((step) => !step.call?.spare && !wasRefused(step));
  const claimed = new Set(claimants.map(({ call }) => call?.mayRepeat));
  return added.map((step) => {
    if (!startsAgent(state, step) || step.call?.mayRepeat !== undefined) return step;
    const ofAgent = standingEffects.filter(
      ({ agent, key, map }) => key !== undefined && agent === step.agent && map === step.map?.task,
    );
    const equal = ofAgent.filter(({ key }) => key === step.call?.key);
    const isOpen = (effect: StandingEffect): boolean => !claimed.has(effect.step);
    const earlier = equal.find(isOpen) ?? equal[0] ?? ofAgent.find(isOpen);
    if (earlier === undefined) return step;
    claimed.add(earlier.step);
    return withRepeatApproval(step, earlier.step);
  });
}

function guardReplacement(state: TaskState, by: string, added: readonly Step[]): readonly Step[] {
  if (state.assignments === undefined) return added;
  const callers = [by, ...callersOf(state, by).map(({ id }) => id)];
  const staying = new Map(
    callers.flatMap((id) => Object.entries(assignmentOf(state, id)?.stayingCalls ?? {})),
  );
  return added.map((step) => {
    const earlier = staying.get(step.agent ?? '');
    if (earlier === undefined || !startsAgent(state, step)) return step;
    return isWhollyUndone(state, step.agent) ? step : withRepeatApproval(step, earlier);
  });
}

/** Returns true if early undos have taken back everything that the discarded calls of `agent` have done. */
function isWhollyUndone(state: TaskState, agent: string | undefined): boolean {
  const isSpare = (step: Step): boolean =>
    [step, ...callersOf(state, step.id)].some(({ call }) => call?.spare);
  const calls = (state.plan?.steps ?? []).filter((step) => step.agent === agent && isSpare(step));
  const ids = new Set(calls.flatMap((step) => [step, ...subtreeOf(state, step.id)]).map(({ id }) => id));
  // An agent before the last one may have left work that has no compensation.
  if ([...ids].some((id) => assignmentOf(state, id) !== undefined)) return false;
  const entries = (state.stack ?? []).filter(({ step }) => ids.has(step));
  if (entries.length === 0 || calls.some((step) => findRemainingWork(state, step) !== undefined))
    return false;
  return entries.every((entry) => findCompensation(state, entry)?.kind === 'undone');
}

function guardFork(state: TaskState, by: string, added: readonly Step[]): readonly Step[] {
  const caller = state.guardsRepeats && planStep(state, by);
  if (caller === undefined) return added;
  const unmatched = listUnmatchedCalls(state, added);
  const callers = [caller, ...callersOf(state, caller.id)];
  return added.map((step) => {
    if (!startsAgent(state, step)) return step;
    const earlier = unmatched.find(({ agent, map }) => agent === step.agent && map?.task === step.map?.task);
    const isFromModel = [step, ...callers].some(({ call }) => call?.place !== undefined);
    // The code of an agent may pass on a model's text too. A task's function gets only recorded results.
    const mayVary = isFromModel || (callers.some(({ run }) => !run) && mayHaveEffect(state, earlier));
    if (earlier === undefined) return step;
    const stands = state.standingEffects !== undefined && hasStandingEffect(state, earlier);
    return mayVary || stands ? withRepeatApproval(step, earlier.id) : step;
  });
}

/** Returns false for votes, called tasks and waits, and for a call that gets the result of a completed step. */
function startsAgent(state: TaskState, step: Step): boolean {
  if (step.vote !== undefined || step.run || step.wait) return false;
  return stepState(state, step.id).kind !== 'completed';
}

function withRepeatApproval(step: Step, earlier: string): Step {
  if (step.vote !== undefined || step.call === undefined) return step;
  return { ...step, approval: step.approval ?? {}, call: { ...step.call, mayRepeat: earlier } };
}

/** Returns true if the step may have had an effect: it is a pivot, or there is a way to undo it. */
export function mayHaveEffect(state: TaskState, step: Step | undefined): boolean {
  if (step?.agent === undefined || step.compensate === false) return step?.kind === 'pivot';
  const agent = agentOf(state, step) ?? step.agent;
  return (
    step.kind !== undefined ||
    step.compensate !== undefined ||
    policyOf(state, agent)?.compensation !== undefined
  );
}
