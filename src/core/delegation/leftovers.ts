/**
 * The work that a model agent has left behind when its row starts again. No undo has taken it back, so it still counts for
 * the option `calls`. Otherwise a retry would send the one allowed mail a second time.
 */
import { idempotencyKey } from '../attempt/envelope';
import { type TaskState, actorOf, policyOf, rootOfStep, stepState } from '../event-log/state';
import { listReplacedAgents } from '../task/replacement';
import type { Step } from '../task/plan';
import { findRemainingWork } from './call-effects';
import type { Leftovers } from './call-tally';
import { callsOf } from './call-tree';

/** Returns the leftovers of the model agents that run again in `after`. */
export function collectLeftovers(before: TaskState, after: TaskState): TaskState['leftovers'] {
  const all = new Map(Object.entries(before.leftovers ?? {}));
  for (const step of before.plan?.steps ?? []) {
    const agent = actorOf(before, step);
    if (policyOf(before, agent)?.steerable !== true || stepState(after, step.id).kind === 'completed')
      continue;
    const { tries = [], calls = [] } = findLeftovers(before, step) ?? {};
    const action = idempotencyKey({ root: rootOfStep(before, step.id), step: step.id, kind: 'act' });
    const allTries = [...tries, ...listReplacedAgents(before, step.id), { agent, action }];
    const dropped = callsOf(before, step.id).filter(({ id }) => !Object.hasOwn(after.steps, id));
    all.set(identifyStep(step), {
      tries: [...new Map(allTries.map((one) => [`${one.agent} ${one.action}`, one])).values()],
      calls: [...calls, ...dropped.flatMap((call) => findRemainingWork(before, call) ?? [])],
    });
  }
  return all.size === 0 ? undefined : Object.fromEntries(all);
}

export function findLeftovers({ leftovers }: TaskState, step: Step): Leftovers | undefined {
  return leftovers?.[identifyStep(step)];
}

/** The id of a dropped call may get another input, which is other work. */
function identifyStep({ id, call }: Step): string {
  return `${id} ${call?.key ?? ''}`;
}
