import type { AgentPolicy } from '../activities/definition/agent-policy';
import { omitUndefined } from '../core/values/omit-undefined';
import type { ResolvedPolicy } from '../core/attempt/policy';

/**
 * Returns the policy of an agent that uses `model`: 5 minutes per attempt, 5 attempts, and a circuit breaker
 * that all agents with the same model share. Fields in `changes` take precedence. If `model` is undefined,
 * the agent has its own breaker.
 */
export function modelPolicy(model: string | undefined, changes: AgentPolicy = {}): AgentPolicy {
  return {
    startToClose: '5 minutes',
    ...changes,
    retry: { maximumAttempts: 5, ...changes.retry },
    breaker: { ...omitUndefined({ key: model }), ...changes.breaker },
  };
}

/** Returns the limits that a model agent has not set. They apply to each call, instead of the whole step. */
export function perCallLimits({
  startToClose,
  retry,
}: AgentPolicy = {}): NonNullable<ResolvedPolicy['perCall']> {
  return [
    ...(startToClose === undefined ? (['startToClose'] as const) : []),
    ...(retry?.maximumAttempts === undefined ? (['maximumAttempts'] as const) : []),
  ];
}
