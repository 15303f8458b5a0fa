/** The option `throttle` of an agent, and the interface through which an attempt gets its permit. */
import type { Envelope } from '../core/attempt/envelope';
import { fieldError } from '../core/errors/failures';
import type { HandedBack } from '../core/attempt/handed-back';
import { isRecord } from '../core/values/json';
import { isKey } from '../core/naming/key';
import type { ScopeFields } from '../core/task/task-scope';
import type { AgentLog } from './agent-log';
import { refuseUnknown } from './definition/policy-fields';

/** Limits for the attempts of an agent on all workers together. Set `atOnce`, `perSecond` or both. */
export interface AgentThrottle {
  /**
   * Agents with the same key share the limits. A function gets the task's `tenant` and `context`, and must return the
   * same key each time. Keys appear in workflow ids, which are never encrypted. Default: the agent's name.
   */
  key?: string | ((task: ScopeFields) => string);
  /** Maximum number of attempts that run at the same time. 1 to 1,000. Default: no limit. */
  atOnce?: number;
  /**
   * Maximum number of attempts that start in any second: a whole number up to 100, or a fraction from 0.01 to 1.
   * 0.1 allows one attempt in 10 seconds. Default: no limit.
   */
  perSecond?: number;
}

/** The throttles of a team, as one worker uses them. */
export interface Throttles {
  /** Resolves when the attempt may run. Throws the failure with which it waits otherwise. */
  acquire(
    agent: { readonly name: string; readonly throttle: AgentThrottle },
    envelope: Envelope,
    attempt: ThrottledAttempt,
  ): Promise<ThrottlePermit>;
}

export interface ThrottledAttempt {
  readonly context: { readonly signal: AbortSignal; readonly log: Pick<AgentLog, 'warn'> };
  /** In ms. */
  readonly timeLeft: number;
  /** See {@link HandedBack.throttled}. */
  readonly throttled?: number | undefined;
  kept(): HandedBack;
  abort(reason: Error): void;
}

/** Permission for one attempt. The worker renews it until {@link release}. */
export interface ThrottlePermit {
  /** The failure with which the attempt was aborted because the permit could not be renewed. */
  readonly lost: Error | undefined;
  /** Call it just before the agent runs. Throws {@link lost}. */
  begin(): void;
  /** Call it when the agent's function has been called. `perSecond` counts this moment. */
  reportStart(): void;
  release(): void;
}

export const KEY_EXPECTED = '1 to 200 characters without control characters';

/** Throws PolicyInvalid. `isLocal`: the agent's `policy.local`. */
export function checkThrottle(agent: string, throttle: unknown, isLocal: boolean): void {
  if (throttle === undefined) return;
  const invalid = (field: string, expected: string, got: unknown): Error =>
    fieldError('PolicyInvalid', `\`${field}\` of agent "${agent}"`, expected, got);
  const limits = 'an object with `atOnce`, `perSecond` or both';
  if (!isRecord(throttle)) throw invalid('throttle', limits, throttle);
  refuseUnknown(agent, 'throttle', throttle, ['key', 'atOnce', 'perSecond']);
  const { key, atOnce, perSecond } = throttle;
  if (atOnce === undefined && perSecond === undefined) throw invalid('throttle', limits, throttle);
  if (key !== undefined && typeof key !== 'function' && !isKey(key))
    throw invalid('throttle.key', `a function or ${KEY_EXPECTED}`, key);
  if (atOnce !== undefined && !isCount(atOnce, 1000))
    throw invalid('throttle.atOnce', 'a whole number from 1 to 1000', atOnce);
  const isFraction = typeof perSecond === 'number' && perSecond >= 0.01 && perSecond < 1;
  if (perSecond !== undefined && !isFraction && !isCount(perSecond, 100))
    throw invalid('throttle.perSecond', 'a whole number up to 100, or a fraction from 0.01 to 1', perSecond);
  // A local activity blocks its workflow while it waits for a permit.
  if (isLocal) throw invalid('policy.local', 'false, because the agent has a `throttle`', isLocal);
}

function isCount(value: unknown, maximum: number): boolean {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= maximum;
}
