/** Finds the model agents whose conversations a fork continues. `models/fork` copies their records. */
import { idempotencyKey } from '../attempt/envelope';
import { callersOf } from '../delegation/call-tree';
import { mayHaveEffect } from '../delegation/repeated-calls';
import type { ContinuedAgent } from '../task/activity-payloads';
import type { Step } from '../task/plan';
import { canonicalJson } from '../values/json';
import { isKeptByFork } from './standing-effects';
import { type TaskState, actorOf, planStep, policyOf, rootOfStep } from './state';

/** `begun`: the steps of `original` that had begun at the fork's event. `latest`: the last state of that task. */
export function listContinuedAgents(
  begun: readonly Step[],
  [original, latest]: readonly [atEvent: TaskState, latest: TaskState],
  fork: TaskState,
): ContinuedAgent[] {
  if (fork.goal !== original.goal) return [];
  return begun.flatMap((planned): ContinuedAgent[] => {
    const step = planned.id;
    const agent = actorOf(original, planned);
    const policy = policyOf(original, agent);
    // A task may have the name of an agent.
    if (!policy?.steerable || planned.run) return [];
    if (planned.call?.spare || isKeptByFork(fork, step)) return [];
    const forked = planStep(fork, step);
    if (forked === undefined || formatRequest(fork, forked) !== formatRequest(original, planned)) return [];
    // A compensation in the fork would undo the original's writes, unless the original has done that already.
    const isCompensated = [planned, ...callersOf(original, step)].some((one) => mayHaveEffect(original, one));
    // The records do not show the writes that a provider or a user's function around `act` has made.
    if (isCompensated && policy.writes === undefined) return [];
    const action = idempotencyKey({ root: rootOfStep(original, step), step, kind: 'act' });
    // The fork drops the notes of an unfinished step, and any tool may have posted them.
    if (latest.board?.some((note) => note.step === step)) return [{ step, agent, action, until: 'tool' }];
    return [{ step, agent, action, ...(isCompensated && { until: 'write' }) }];
  });
}

function formatRequest(state: TaskState, step: Step): string {
  return canonicalJson([actorOf(state, step), step.instruction, step.input ?? null]);
}
