/** Policies of agents, with checks and defaults. A policy sets how Temporal runs an agent. */
import type { Duration } from '@temporalio/common';
import { CadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import {
  POLICY_FIELDS,
  type ResolvedCompensation,
  type ResolvedPolicy,
  type RetrySettings,
  type TimeLimits,
} from '../../core/attempt/policy';
import type { BreakerPolicy, OnOpenPolicy } from '../breaker/policy';
import { milliseconds, refuseUnknown } from './policy-fields';

/**
 * Settings with which Temporal runs an agent. Durations are milliseconds or strings such as `'30s'`. All
 * fields are optional.
 */
export interface AgentPolicy extends Partial<TimeLimits<Duration>> {
  retry?: Partial<RetrySettings<Duration>>;
  /**
   * Runs the agent as a local activity, inside the workflow task. This saves round trips, but there are no
   * heartbeats, and a crash may run the step again. Use it only for short, idempotent agents. Default false.
   */
  local?: boolean;
  /**
   * Circuit breaker that all workers share. While the agent fails too often or is too slow, no worker calls
   * it. `{}` uses the defaults, which suit calls of models. Default: none.
   */
  breaker?: BreakerPolicy;
  /**
   * Behaviour of a step while the breaker refuses calls:
   * - `wait` (default): the step waits until the breaker admits it. This does not use up an attempt.
   * - `fail`: the step fails with BreakerOpen, and the leader looks for another agent.
   * - `{ fallback }`: the agent `fallback` runs the step. Only its own breaker applies to it.
   */
  onOpen?: OnOpenPolicy;
}

/**
 * Settings with which Temporal runs an agent's `compensate`. All fields are optional and have the ranges of
 * {@link AgentPolicy}.
 */
export type CompensationPolicy = Pick<AgentPolicy, 'startToClose' | 'heartbeatTimeout' | 'retry'>;

type Field = keyof typeof POLICY_FIELDS;
const FIELDS = Object.keys(POLICY_FIELDS) as Field[];
const TIME_LIMITS = FIELDS.filter((field): field is keyof TimeLimits => !field.startsWith('retry.'));
const RETRY_FIELDS = FIELDS.filter((field) => field.startsWith('retry.')).map((field) => field.slice(6));
const COMPENSATION_ATTEMPTS = 10;

/** Returns the policy of `agent` with defaults filled in, but without its breaker. Throws PolicyInvalid. */
export function resolvePolicy(
  agent: string,
  policy: AgentPolicy = {},
): Omit<ResolvedPolicy, 'breaker' | 'compensation' | 'pool'> {
  refuseUnknown(agent, 'policy', withoutDefaults(policy), [
    ...TIME_LIMITS,
    'retry',
    'local',
    'breaker',
    'onOpen',
  ]);
  const limits = TIME_LIMITS.map((field) => [
    field,
    duration(agent, field, policy[field]) ?? POLICY_FIELDS[field].default,
  ]);
  return {
    ...(omitUndefined(Object.fromEntries(limits)) as TimeLimits),
    retry: resolveRetry(agent, policy.retry ?? {}),
    defaults: policy.heartbeatTimeout === undefined ? ['heartbeatTimeout'] : [],
    local: policy.local ?? false,
  };
}

/**
 * Returns the policy of `compensate`. The time limits of `policy` apply unless `compensation` has its own.
 * Throws PolicyInvalid.
 */
export function resolveCompensation(
  agent: string,
  policy: AgentPolicy = {},
  compensation: CompensationPolicy = {},
): ResolvedCompensation {
  refuseUnknown(agent, 'compensation', withoutDefaults(compensation), [
    'startToClose',
    'heartbeatTimeout',
    'retry',
  ]);
  const limits = { ...policy, ...compensation };
  const {
    startToClose,
    heartbeatTimeout,
    retry,
    defaults = [],
  } = resolvePolicy(agent, {
    ...omitUndefined({ startToClose: limits.startToClose, heartbeatTimeout: limits.heartbeatTimeout }),
    retry: { maximumAttempts: COMPENSATION_ATTEMPTS, ...compensation.retry },
  });
  return { startToClose, heartbeatTimeout, retry, defaults };
}

/** A policy may be a copy of another agent's `resolvedPolicy`. All its values then count as set. */
function withoutDefaults(policy: object): object {
  const { defaults, perCall: _perCall, ...rest } = policy as Pick<ResolvedPolicy, 'defaults' | 'perCall'>;
  return Array.isArray(defaults) ? rest : policy;
}

function resolveRetry(agent: string, retry: NonNullable<AgentPolicy['retry']>): ResolvedPolicy['retry'] {
  refuseUnknown(agent, 'policy.retry', retry, RETRY_FIELDS);
  const maximumAttempts = retry.maximumAttempts ?? POLICY_FIELDS['retry.maximumAttempts'].default;
  if (maximumAttempts !== Infinity && !Number.isInteger(maximumAttempts)) {
    throw new CadreError(
      'PolicyInvalid',
      `Expected \`policy.retry.maximumAttempts\` of agent "${agent}" to be a whole number, got ${JSON.stringify(maximumAttempts)}`,
    );
  }
  const initialInterval =
    duration(agent, 'retry.initialInterval', retry.initialInterval) ??
    POLICY_FIELDS['retry.initialInterval'].default;
  const longest = POLICY_FIELDS['retry.maximumInterval'];
  return {
    maximumAttempts:
      maximumAttempts === Infinity ? 0 : inRange(agent, 'retry.maximumAttempts', maximumAttempts),
    initialInterval,
    backoffCoefficient: inRange(
      agent,
      'retry.backoffCoefficient',
      retry.backoffCoefficient ?? POLICY_FIELDS['retry.backoffCoefficient'].default,
    ),
    maximumInterval:
      duration(agent, 'retry.maximumInterval', retry.maximumInterval, [initialInterval, longest.range[1]]) ??
      Math.max(longest.default, initialInterval),
  };
}

type Range = readonly [minimum: number, maximum: number];

/** Returns a duration in ms, or undefined if the policy does not have the field. */
function duration(
  agent: string,
  field: Field,
  value: AgentPolicy['startToClose'],
  range?: Range,
): number | undefined {
  return value === undefined ? undefined : inRange(agent, field, milliseconds(agent, field, value), range);
}

function inRange(
  agent: string,
  field: Field,
  value: number,
  [minimum, maximum]: Range = POLICY_FIELDS[field].range,
): number {
  if (typeof value === 'number' && value >= minimum && value <= maximum) return value;
  throw new CadreError(
    'PolicyInvalid',
    `Expected \`policy.${field}\` of agent "${agent}" to be from ${minimum} to ${maximum}, got ${value}`,
  );
}
