import type { BreakerPhase } from '../breaker/breaker';
import { type FieldProblem, isRecord } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';

/** Time limits of an agent's steps. `Time` is a number of ms, or also a text such as `'30s'`. */
export interface TimeLimits<Time = number> {
  /** Maximum duration of one attempt. Default 2 minutes; 1 ms to 30 days. */
  startToClose: Time;
  /**
   * Time without a heartbeat after which Temporal retries the attempt on another worker. Cadre sends the
   * heartbeats. Default 15 seconds, or 31 seconds for a model agent that is not close to a time limit; 500 ms
   * to 1 hour.
   */
  heartbeatTimeout: Time;
  /** Maximum duration of all attempts and waits together. Default: no limit; 1 ms to 10 years. */
  scheduleToClose?: Time;
  /**
   * Maximum time that a step waits for a worker. After that, the leader looks for another agent. Default: no
   * limit; 1 ms to 30 days.
   */
  scheduleToStart?: Time;
}

/** Settings for the retries of an agent's steps. `Time` is as in {@link TimeLimits}. */
export interface RetrySettings<Time = number> {
  /**
   * Maximum number of attempts, including the first. Default 3; 1 to 1,000, or `Infinity`, which is stored
   * as 0.
   */
  maximumAttempts: number;
  /** Wait before the second attempt. Default 1 second; 1 ms to 1 day. */
  initialInterval: Time;
  /** Factor by which the wait grows after each attempt. Default 2; 1 to 10. */
  backoffCoefficient: number;
  /**
   * Maximum wait between attempts, from `initialInterval` to 30 days. Default 30 seconds, or
   * `initialInterval` if that is longer.
   */
  maximumInterval: Time;
}

const SECOND = 1000;
const DAY = 24 * 60 * 60 * SECOND;

/** The default heartbeat timeout in ms, which outlasts a stall of 10 s. */
export const DEFAULT_HEARTBEAT_TIMEOUT = 15 * SECOND;

/**
 * Unit, range and default of each field of {@link TimeLimits} and {@link RetrySettings}. The checks, the
 * durations in saga files and the tests of the JSON schema and the docs use this table.
 */
export const POLICY_FIELDS = {
  startToClose: { unit: 'ms', range: [1, 30 * DAY], default: 120 * SECOND },
  heartbeatTimeout: { unit: 'ms', range: [500, DAY / 24], default: DEFAULT_HEARTBEAT_TIMEOUT },
  scheduleToClose: { unit: 'ms', range: [1, 3650 * DAY], default: undefined },
  scheduleToStart: { unit: 'ms', range: [1, 30 * DAY], default: undefined },
  'retry.maximumAttempts': { unit: 'attempts', range: [1, 1000], default: 3 },
  'retry.initialInterval': { unit: 'ms', range: [1, DAY], default: SECOND },
  'retry.backoffCoefficient': { unit: 'factor', range: [1, 10], default: 2 },
  'retry.maximumInterval': { unit: 'ms', range: [1, 30 * DAY], default: 30 * SECOND },
} as const satisfies Record<keyof TimeLimits | `retry.${keyof RetrySettings}`, PolicyField>;

/** The default of a model agent in ms. Its steps mostly wait, and Temporal Cloud bills each heartbeat. */
export const MODEL_HEARTBEAT_TIMEOUT = 31 * SECOND;

/** Time in ms that a limit must leave for that timeout, and for a retry that takes about as long. */
const RECOVERY_TIME = 60 * SECOND;

/**
 * Returns the heartbeat timeout that Temporal gets, in ms. `timeLeft`: the ms until the first limit outside the
 * policy ends the step. Without it, the result is the longest timeout that a step with this policy can get.
 */
export function heartbeatTimeoutOf(
  policy: ResolvedCompensation & Pick<ResolvedPolicy, 'perCall' | 'scheduleToClose'>,
  timeLeft: number = Infinity,
): number {
  const { heartbeatTimeout, defaults, perCall, startToClose, scheduleToClose = Infinity, retry } = policy;
  if (!defaults?.includes('heartbeatTimeout')) return heartbeatTimeout;
  // Only the policy of a model agent has `perCall`. That of its compensation does not.
  if (perCall === undefined) return DEFAULT_HEARTBEAT_TIMEOUT;
  // Temporal shortens a heartbeat timeout to `startToClose`.
  if (startToClose <= RECOVERY_TIME) return DEFAULT_HEARTBEAT_TIMEOUT;
  const timeToRecover = Math.min(timeLeft, scheduleToClose) - retry.initialInterval;
  return timeToRecover < RECOVERY_TIME ? DEFAULT_HEARTBEAT_TIMEOUT : MODEL_HEARTBEAT_TIMEOUT;
}

interface PolicyField {
  readonly unit: 'ms' | 'attempts' | 'factor';
  readonly range: readonly [minimum: number, maximum: number];
  readonly default: number | undefined;
}

/**
 * Settings with which Temporal runs an agent. Times are in ms. The plan contains the policies, so a task
 * keeps the policies from when it was planned, even after a new deployment.
 */
export interface ResolvedPolicy extends Readonly<TimeLimits> {
  readonly retry: ResolvedRetry;
  /**
   * Fields that the agent has not set, and whose default is chosen for each step: `heartbeatTimeout`. Absent
   * in policies that earlier versions stored.
   */
  readonly defaults?: readonly string[];
  /** Limits that a model agent has not set. They start again with each call of a model or a tool. */
  readonly perCall?: readonly ('startToClose' | 'maximumAttempts')[];
  /** Runs the agent inside the workflow task. This saves round trips, but a crash may run the step again. */
  readonly local: boolean;
  readonly pool?: string;
  /** Present if the agent has a breaker. */
  readonly breaker?: ResolvedBreaker;
  /** Settings for the agent's compensation. Present if the agent can undo its work. */
  readonly compensation?: ResolvedCompensation;
  /**
   * Skills of the agent when the task was planned. Absent if it had none. If the agent no longer exists when
   * a step needs it, they determine its replacement.
   */
  readonly skills?: readonly string[];
  /** Present if the agent's outputs never contain untrusted text. */
  readonly trusted?: true;
  /**
   * @internal How the agent writes in its own step: not at all, or only in tool calls that pass the gate of the attempt.
   * Absent if it may write at any time.
   */
  readonly writes?: 'none' | 'gated';
  /** Present if the agent reads the texts of `task.say`. */
  readonly steerable?: true;
  /** @internal The delegates that the agent may call only with an approval. Absent in policies of earlier releases. */
  readonly gatedAgents?: readonly string[];
}

/** The part of an agent's breaker that a task needs. The workers have the other settings. */
export interface ResolvedBreaker {
  readonly key: string;
  readonly onOpen: OnOpen;
}

/** What happens to a step if the breaker of its agent refuses the call. */
export type OnOpen = 'wait' | 'fail' | { readonly fallback: string };

/**
 * Returns the agent that gets the step if the breaker refuses the call, or undefined if the step stays with
 * its agent.
 */
export function fallbackOf(policy: ResolvedPolicy | undefined): string | undefined {
  const onOpen = policy?.breaker?.onOpen;
  return typeof onOpen === 'object' ? onOpen.fallback : undefined;
}

/** Settings with which Temporal runs a compensation. Times are in ms. */
export interface ResolvedCompensation
  extends Pick<ResolvedPolicy, 'startToClose' | 'heartbeatTimeout' | 'defaults'> {
  readonly retry: ResolvedRetry;
}

export type ResolvedRetry = Readonly<RetrySettings>;

/** Changes to an agent's policy for one step. Times are in ms, within the ranges of {@link POLICY_FIELDS}. */
export interface StepPolicy extends Readonly<Partial<TimeLimits>> {
  readonly retry?: Partial<ResolvedRetry>;
}

/** Returns the problems of `candidate` as a {@link StepPolicy}. */
export function stepPolicyProblems(candidate: unknown): FieldProblem[] {
  if (!isRecord(candidate)) return [[[], 'an object']];
  const { retry = {}, ...limits } = candidate;
  if (!isRecord(retry)) return [[['retry'], 'an object']];
  const given = [
    ...Object.entries(limits).map(([field, value]) => [[field], value] as const),
    ...Object.entries(retry).map(([field, value]) => [['retry', field], value] as const),
  ];
  return given.flatMap(([path, value]): FieldProblem[] => {
    const field = path.join('.');
    const known = path.every((name) => !name.includes('.')) && Object.hasOwn(POLICY_FIELDS, field);
    if (!known) return [[path, `left out (the fields are ${Object.keys(POLICY_FIELDS).join(', ')})`]];
    const { unit, range } = POLICY_FIELDS[field as keyof typeof POLICY_FIELDS];
    const [least, most] = range;
    const endless = unit === 'attempts' && value === 0;
    const whole = unit !== 'attempts' || Number.isInteger(value);
    if (endless || (typeof value === 'number' && value >= least && value <= most && whole)) return [];
    return [[path, `a number from ${least} to ${most}`]];
  });
}

/** Returns the policy of a step. */
export function policyOfStep(policy: ResolvedPolicy, changes: StepPolicy | undefined): ResolvedPolicy {
  if (changes === undefined) return policy;
  const { retry, ...limits } = changes;
  const defaults = policy.defaults?.filter((field) => !Object.hasOwn(limits, field));
  const perCall = policy.perCall?.filter((field) => !Object.hasOwn({ ...limits, ...retry }, field));
  return {
    ...policy,
    ...limits,
    retry: { ...policy.retry, ...retry },
    ...omitUndefined({ defaults, perCall }),
  };
}

/** The limits that the worker applies to each call of a step. */
export interface PerCallLimits {
  /** Longest duration of a call in ms. */
  readonly time?: number;
  /** Present if the count of attempts starts again after progress. */
  readonly attempts?: true;
}

/** Time limit of an attempt, in time limits of a call. The worker hands the step back when half of it is over. */
export const CALLS_PER_ATTEMPT = 4;

/** Divides the policy of a step into the limits of its attempts, and those of its calls for the request. */
export function splitPerCall(policy: ResolvedPolicy): [ResolvedPolicy, { readonly perCall?: PerCallLimits }] {
  const { perCall = [], startToClose } = policy;
  if (perCall.length === 0) return [policy, {}];
  const attempts = perCall.includes('maximumAttempts') ? ({ attempts: true } as const) : {};
  if (!perCall.includes('startToClose')) return [policy, { perCall: attempts }];
  return [
    { ...policy, startToClose: CALLS_PER_ATTEMPT * startToClose },
    { perCall: { ...attempts, time: startToClose } },
  ];
}

/** An agent in the roster that the leader plans with. */
export interface RosterEntry {
  readonly name: string;
  readonly description: string;
  readonly skills: readonly string[];
  readonly pool?: string;
  /** JSON schema of the agent's input. Absent if a JSON schema cannot describe it. */
  readonly input?: Readonly<Record<string, unknown>>;
  readonly queue: {
    readonly name: string;
    /** Number of workers that recently polled the queue. Absent if the server does not report it. */
    readonly pollers?: number;
    /** Number of activities that wait on the queue. Absent if the server does not report it. */
    readonly backlog?: number;
  };
  /** Present if the agent's breaker is not closed. A new step would then have to wait. */
  readonly breaker?: OpenBreaker;
}

/** A breaker that refuses some or all calls. */
export interface OpenBreaker {
  readonly key: string;
  readonly kind: BreakerPhase['kind'];
}

/** The data that the leader plans with: the agents, their workload and the open breakers. */
export interface Roster {
  readonly agents: readonly RosterEntry[];
  readonly openBreakers: readonly OpenBreaker[];
}
