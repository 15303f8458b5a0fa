/** Finds the effects of a task that its fork may repeat. `delegation/repeated-calls.ts` asks before such a call. */
import { isClosed, callStep } from '../delegation/call-tree';
import { findStepEffect } from '../delegation/step-effect';
import { PERSON } from '../naming/names';
import type { Step } from '../task/plan';
import { listReplacedAgents } from '../task/replacement';
import { omitUndefined } from '../values/omit-undefined';
import {
  type StandingEffect,
  type TaskState,
  actorOf,
  isOpen,
  isUnwinding,
  pivotPassed,
  policyOf,
  stepState,
} from './state';

/**
 * Returns the steps of `latest`, the last state of the original task, whose effects the fork does not share. They
 * include steps after the fork's event, and those that the original has inherited as a fork.
 */
export function listStandingEffects(
  latest: TaskState,
  fork: TaskState,
  undone: ReadonlySet<string>,
): StandingEffect[] {
  const own = (latest.plan?.steps ?? [])
    .filter((step) => !isKeptByFork(fork, step.id) && hasStandingEffect(latest, step, undone))
    .map(({ id, agent = '', call, map }) => ({
      step: id,
      agent,
      ...omitUndefined({ key: call?.key, map: map?.task }),
    }));
  const all = [...(latest.standingEffects ?? []), ...own];
  return [...new Map(all.map((one) => [JSON.stringify(one), one])).values()];
}

/** Returns true if the task may still begin a write. A fork inherits that from its original, whose end it does not see. */
export function mayStillWrite(latest: TaskState): boolean {
  if (latest.isOriginalOpen) return true;
  const isEnding = latest.phase.kind === 'cancelling' || (isUnwinding(latest) && !pivotPassed(latest));
  return isOpen(latest.phase) && !isEnding;
}

/** Returns true if the fork has the result of the step. It also keeps the failures that a task's function has caught. */
export function isKeptByFork(fork: TaskState, id: string): boolean {
  if (stepState(fork, id).kind === 'completed') return true;
  return callStep(fork, id) !== undefined && isClosed(fork, id) && !callStep(fork, id)?.call?.spare;
}

/**
 * Returns true if the step may have changed something that no undo takes back. A step that has thrown or was interrupted
 * counts. The tools of a model agent without a compensation do not: see `models/tools/forked-writes.ts`.
 */
export function hasStandingEffect(
  state: TaskState,
  step: Step,
  undone: ReadonlySet<string> = new Set(),
): boolean {
  if (step.agent === undefined || step.agent === PERSON || step.run || step.wait) return false;
  const current = actorOf(state, step);
  return [...listReplacedAgents(state, step.id).map(({ agent }) => agent), current].some((agent) => {
    const effect = findStepEffect(state, step, agent);
    if (effect === undefined) return false;
    // The undo of a map leaves the writes of its rows that have no compensation.
    if (step.map !== undefined) return true;
    if (effect.undo === 'none') return policyOf(state, agent)?.writes !== 'none';
    return effect.undo !== 'undone' && !(agent === current && undone.has(step.id));
  });
}

/** Returns the step of an earlier task or agent that `step` may repeat, if it needs an approval for that reason. */
export function findRepeatedStep(state: TaskState, step: string): string | undefined {
  const call = callStep(state, step)?.call;
  if (call !== undefined) return call.mayRepeat;
  return state.standingEffects?.some((one) => one.step === step) ? step : undefined;
}
