import type { Duration } from '@temporalio/common';
import { BREAKER_DEFAULTS, type BreakerSettings, settingsProblems } from '../../core/breaker/settings';
import { CadreError } from '../../core/errors/failures';
import { isRecord, valueAt } from '../../core/values/json';
import { isKey } from '../../core/naming/key';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { OnOpen, ResolvedBreaker } from '../../core/attempt/policy';
import type { Outcome } from '../../core/errors/outcome';
import { milliseconds, refuseUnknown } from '../definition/policy-fields';

/**
 * Settings of an agent's circuit breaker. All fields are optional. Durations are milliseconds or strings such
 * as `'30s'`. Agents that share a key must have the same settings.
 */
export interface BreakerPolicy {
  /**
   * Name of the breaker. Agents with the same key share one breaker, so name the provider, the account and
   * the model family. 1 to 200 characters of any script. Default: the agent's name.
   */
  key?: string;
  /** Share of failed calls in the window at which the breaker opens. Default 0.5; 0.001 to 1. */
  failureRate?: number;
  /** Share of slow calls in the window at which the breaker opens. Default 1; 0.001 to 1. */
  slowCallRate?: number;
  /**
   * Duration above which a call is slow. Default 1 minute; 1 ms to 1 day. A call in which a model has streamed
   * content can be slow only if you set this or `slowCallRate`.
   */
  slowCallDuration?: Duration;
  /**
   * Calls that the breaker looks at: the last 1 to 1,000 calls, or those of the last 1 to 86,400 seconds.
   * Default 60 seconds. A window of seconds drops its oldest tenth at once, so 60 covers the last 54 to 60 seconds.
   */
  window?: { calls: number } | { seconds: number };
  /**
   * Minimum number of calls in the window before the breaker can open. Default 10, or `window.calls` if that
   * is smaller; 1 to 1,000,000. Unless you set this or such a window, a failing step counts only once per window.
   */
  minimumCalls?: number;
  /**
   * Time for which the breaker first stays open, plus up to a tenth at random. It doubles after each failed
   * probe in a row. Default 30 seconds; 10 ms to 7 days.
   */
  cooldown?: Duration;
  /** Maximum cooldown. Default 10 minutes, or `cooldown` if that is longer; up to 7 days. */
  cooldownMax?: Duration;
  /**
   * Number of test calls that all workers together make after the cooldown. Their outcomes decide whether the
   * breaker closes. Default 1; 1 to 100.
   */
  probes?: number;
  /**
   * Maximum duration of a probe. A longer one is aborted, its outcome is ignored, and another call can probe.
   * Default 2 minutes; 10 ms to 1 day. Unless you set this, a probe succeeds and continues if a model has streamed content
   * in the second half of this time.
   */
  maxProbeTime?: Duration;
  /**
   * Classifies an error, in place of the default table in docs/reference/concurrency.md:
   * - `failure` counts as a failure.
   * - `ignored` does not count.
   * - `final` does not count, and the call is not retried.
   * - `{ paced: ms }` pauses calls for that time.
   * - undefined leaves the decision to the table.
   */
  classify?: (error: unknown) => Outcome | undefined;
}

/**
 * Behaviour while the breaker refuses calls: see {@link AgentPolicy.onOpen}. `fallback`: an agent of the
 * team, or its name.
 */
export type OnOpenPolicy = 'wait' | 'fail' | { readonly fallback: string | { readonly name: string } };

/**
 * Returns the breaker of a policy with defaults filled in. Undefined if the policy has no breaker. Throws
 * PolicyInvalid.
 */
export function resolveBreaker(
  agent: string,
  policy: { readonly breaker?: BreakerPolicy; readonly onOpen?: OnOpenPolicy } = {},
): { breaker: ResolvedBreaker; settings: BreakerSettings } | undefined {
  const { breaker, onOpen } = policy;
  if (breaker === undefined) {
    if (onOpen === undefined) return undefined;
    throw invalid(agent, 'onOpen', 'omitted, because the policy has no `breaker`', onOpen);
  }
  if (!isRecord(breaker)) throw invalid(agent, 'breaker', 'an object', breaker);
  const { key = agent, classify } = breaker as BreakerPolicy;
  if (!isKey(key)) {
    throw invalid(agent, 'breaker.key', '1 to 200 characters without control characters', key);
  }
  if (classify !== undefined && typeof classify !== 'function') {
    throw invalid(agent, 'breaker.classify', 'a function', classify);
  }
  return { breaker: { key, onOpen: onOpenOf(agent, onOpen) }, settings: settingsOf(agent, breaker) };
}

/** Returns true if each failed retry counts, because the user has chosen the number of calls that opens the breaker. */
export function countsRetries({ minimumCalls, window }: BreakerPolicy = {}): boolean {
  const isSmall = window !== undefined && 'calls' in window && window.calls < BREAKER_DEFAULTS.minimumCalls;
  return minimumCalls !== undefined || isSmall;
}

const FIELDS = [...Object.keys(BREAKER_DEFAULTS), 'key', 'classify'];
const DURATIONS = ['slowCallDuration', 'cooldown', 'cooldownMax', 'maxProbeTime'] as const;

function settingsOf(agent: string, given: BreakerPolicy): BreakerSettings {
  refuseUnknown(agent, 'policy.breaker', given, FIELDS);
  const { key: _key, classify: _classify, ...numbers } = given;
  const durations: Partial<Record<(typeof DURATIONS)[number], number>> = {};
  for (const field of DURATIONS) {
    const value = given[field];
    if (value !== undefined) durations[field] = milliseconds(agent, `breaker.${field}`, value);
  }
  const set = { ...omitUndefined(numbers), ...durations } as Partial<BreakerSettings>;
  const { window = BREAKER_DEFAULTS.window, cooldown = BREAKER_DEFAULTS.cooldown } = set;
  const most = valueAt(window, ['calls']);
  const settings: BreakerSettings = {
    ...BREAKER_DEFAULTS,
    minimumCalls: Math.min(BREAKER_DEFAULTS.minimumCalls, Number.isInteger(most) ? Number(most) : Infinity),
    cooldownMax: Math.max(BREAKER_DEFAULTS.cooldownMax, cooldown),
    ...set,
  };
  const [problem] = settingsProblems(settings);
  if (problem === undefined) return settings;
  const [path, expected] = problem;
  throw invalid(agent, ['breaker', ...path].join('.'), expected, valueAt(settings, path));
}

function onOpenOf(agent: string, onOpen: OnOpenPolicy = 'wait'): OnOpen {
  if (onOpen === 'wait' || onOpen === 'fail') return onOpen;
  const fallback: unknown = isRecord(onOpen) ? onOpen['fallback'] : undefined;
  const name = isRecord(fallback) ? fallback['name'] : fallback;
  if (typeof name === 'string' && name !== agent) return { fallback: name };
  throw invalid(agent, 'onOpen', "'wait', 'fail' or { fallback: another agent }", onOpen);
}

function invalid(agent: string, field: string, expected: string, got: unknown): CadreError {
  return new CadreError(
    'PolicyInvalid',
    `Expected \`policy.${field}\` of agent "${agent}" to be ${expected}, got ${JSON.stringify(got)?.slice(0, 80)}`,
  );
}
