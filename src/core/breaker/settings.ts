import { type FieldProblem, valueAt } from '../values/json';

/**
 * The settings of a breaker. Every report contains them, so the breaker uses the settings of the latest
 * deployment.
 */
export interface BreakerSettings {
  /** The breaker opens if at least this fraction of the calls in the window failed. */
  readonly failureRate: number;
  /** The breaker opens if at least this fraction of the calls in the window was slow. */
  readonly slowCallRate: number;
  /** Duration in ms above which a call is slow. */
  readonly slowCallDuration: number;
  /** The calls that count: the last `calls`, or those that ended in the last `seconds`. */
  readonly window: { readonly calls: number } | { readonly seconds: number };
  /** Minimum number of calls in the window for the breaker to open. */
  readonly minimumCalls: number;
  /** Time in ms before the first probe. It doubles after each consecutive failed probe. */
  readonly cooldown: number;
  /** Maximum cooldown, in ms. */
  readonly cooldownMax: number;
  /** Number of probes, over all workers, that decide whether the breaker closes. */
  readonly probes: number;
  /** Time in ms after which the permit of a probe without a report goes to another call. */
  readonly maxProbeTime: number;
}

const SECOND = 1000;
const MINUTE = 60 * SECOND;

/** Defaults for model calls, which take seconds. Outages usually last minutes. */
export const BREAKER_DEFAULTS: BreakerSettings = {
  failureRate: 0.5,
  slowCallRate: 1,
  slowCallDuration: MINUTE,
  window: { seconds: 60 },
  minimumCalls: 10,
  cooldown: 30 * SECOND,
  cooldownMax: 10 * MINUTE,
  probes: 1,
  maxProbeTime: 2 * MINUTE,
};

/** Minimum and maximum of each setting. Durations are in ms. Rates are fractions above 0 and up to 1. */
export const BREAKER_RANGES = {
  failureRate: [0.001, 1],
  slowCallRate: [0.001, 1],
  slowCallDuration: [1, 24 * 60 * MINUTE],
  'window.calls': [1, 1000],
  'window.seconds': [1, 24 * 60 * 60],
  minimumCalls: [1, 1_000_000],
  cooldown: [10, 7 * 24 * 60 * MINUTE],
  cooldownMax: [10, 7 * 24 * 60 * MINUTE],
  probes: [1, 100],
  maxProbeTime: [10, 24 * 60 * MINUTE],
} as const satisfies Record<string, readonly [number, number]>;

/** Settings that must be whole numbers. */
const WHOLE: readonly string[] = ['window.calls', 'minimumCalls', 'probes'];

/** Returns the problems of `settings`. All fields must be set. */
export function settingsProblems(settings: BreakerSettings): FieldProblem[] {
  const { window, minimumCalls, cooldown, cooldownMax } = settings;
  const fields = Object.keys({ ...BREAKER_DEFAULTS, ...settings }).filter((field) => field !== 'window');
  const problems = fields.flatMap((field) => numberProblems([field], valueAt(settings, [field])));
  const sized = windowSize(window);
  if (sized === undefined) return [...problems, [['window'], 'either { calls } or { seconds }']];
  problems.push(...numberProblems(['window', sized.field], sized.value));
  if (problems.length > 0) return problems;
  if (cooldownMax < cooldown) return [[['cooldownMax'], `at least the cooldown, ${cooldown} ms`]];
  if ('calls' in window && minimumCalls > window.calls) {
    return [[['minimumCalls'], `at most the calls of the window, ${window.calls}`]];
  }
  return [];
}

function windowSize(window: unknown): { field: string; value: unknown } | undefined {
  const fields = typeof window === 'object' && window !== null ? Object.entries(window) : [];
  const [[field, value] = ['', undefined], ...more] = fields;
  return more.length === 0 && (field === 'calls' || field === 'seconds') ? { field, value } : undefined;
}

function numberProblems(path: readonly string[], value: unknown): FieldProblem[] {
  const field = path.join('.');
  if (!Object.hasOwn(BREAKER_RANGES, field)) {
    return [[path, `left out (the fields are ${Object.keys(BREAKER_RANGES).join(', ')})`]];
  }
  const [least, most] = BREAKER_RANGES[field as keyof typeof BREAKER_RANGES];
  const whole = WHOLE.includes(field);
  const fits = typeof value === 'number' && value >= least && value <= most;
  return fits && (!whole || Number.isInteger(value))
    ? []
    : [[path, `a ${whole ? 'whole ' : ''}number from ${least} to ${most}`]];
}
