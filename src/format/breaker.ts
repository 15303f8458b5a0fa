/** Formats the status of a breaker for tables and lines. */
import type { BreakerStatus } from '../client/breaker/breakers';
import type { BreakerPhase, BreakerState } from '../core/breaker/breaker';
import { BREAKER_WORDS, percent } from '../core/breaker/details';
import type { BreakerCommandKind } from '../core/breaker/report';
import type { BreakerSettings } from '../core/breaker/settings';
import { assertNever } from '../core/values/json';
import { countOf as count } from '../core/text/count-of';
import { duration, limit } from './units';
import { shellWord } from './shell-word';

export function stateWord({ kind }: Pick<BreakerStatus, 'kind'>): string {
  return BREAKER_WORDS[kind];
}

/**
 * Returns the reason for the state of a breaker. Adds the failure rate that opened it, and a pause that the
 * provider asked for.
 */
export function whyLine({ why, state, pacedUntil }: BreakerStatus): string {
  const rate = rateOf(state.phase);
  const paced = pacedUntil === undefined ? [] : [`paced by its provider until ${clock(pacedUntil)}`];
  return [...paced, ...(rate === undefined ? [] : [percent(rate)]), why].join(', ');
}

function rateOf(phase: BreakerPhase): number | undefined {
  if (phase.kind !== 'open' && phase.kind !== 'halfOpen') return undefined;
  const { why } = phase;
  if (why.by === 'hand') return undefined;
  return (why.by === 'failures' ? why.failures : why.slow) / why.calls;
}

/** Returns the time of the next probe in short. */
export function formatProbe({ kind, nextProbeAt = 0 }: BreakerStatus): string {
  switch (kind) {
    case 'closed':
      return '–';
    case 'open': {
      const left = nextProbeAt - Date.now();
      return left > 0 ? `in ${duration(left)}` : 'next call';
    }
    case 'halfOpen':
      return 'in progress';
    case 'isolated':
      return 'after release';
    default:
      return assertNever(kind);
  }
}

/** Returns the other facts about a breaker as pairs of label and text. */
export function facts(status: BreakerStatus, agents: readonly string[]): [string, string][] {
  const { since, refused, opened, state, running } = status;
  const age = since === undefined ? '' : duration(Math.max(0, Date.now() - since));
  const probe = probeFact(status);
  return [
    ...(since === undefined ? [] : [fact('since', `${clock(since)}, ${age} ago`)]),
    ...(probe === undefined ? [] : [fact('next probe', probe)]),
    ...(running ? [fact('refused', count(refused, 'call'))] : []),
    ...(running ? [fact('opened', `${count(opened, 'time')} by itself`)] : []),
    ...settingsFacts(state.settings),
    fact('agents', agents.length === 0 ? 'none in this configuration' : agents.join(', ')),
  ];
}

function fact(label: string, text: string): [string, string] {
  return [label, text];
}

function probeFact({ kind, nextProbeAt = 0, state }: BreakerStatus): string | undefined {
  const { phase, settings } = state;
  if (kind === 'isolated') return 'none until you release it';
  if (phase.kind === 'halfOpen') {
    return `in progress: ${phase.permits.length} running, ${phase.reported.calls} of ${settings.probes} reported`;
  }
  if (phase.kind !== 'open') return undefined;
  const left = nextProbeAt - Date.now();
  return left > 0 ? `in ${duration(left)}, at ${clock(nextProbeAt)}` : 'with the next call';
}

function settingsFacts(settings: BreakerSettings): [string, string][] {
  const { failureRate, slowCallRate, slowCallDuration, window, minimumCalls } = settings;
  const { cooldown, cooldownMax, probes, maxProbeTime } = settings;
  const over = 'calls' in window ? `the last ${count(window.calls, 'call')}` : limit(window.seconds * 1000);
  const rates = `${percent(failureRate)} failed, or ${percent(slowCallRate)} slower than ${limit(slowCallDuration)}`;
  return [
    fact('opens at', `${rates}, over ${over}, with ${count(minimumCalls, 'call')} or more`),
    fact(
      'stays open',
      cooldownMax > cooldown
        ? `${limit(cooldown)}, twice as long after each probe that fails, up to ${limit(cooldownMax)}`
        : limit(cooldown),
    ),
    fact('probes', `${probes}, each passed to another call after ${limit(maxProbeTime)} without a report`),
  ];
}

/** Returns the effect of a command on new calls, and on calls that wait. */
export function meaning(status: BreakerStatus, how: BreakerCommandKind): [string, string] {
  return [effect(status), SPREAD[how]];
}

function effect({ key, kind, nextProbeAt = 0, state }: BreakerStatus): string {
  switch (kind) {
    case 'closed':
      return 'calls are allowed, and failures are counted from zero';
    case 'open':
    case 'halfOpen': {
      const left = duration(Math.max(0, nextProbeAt - Date.now()));
      const { probes } = state.settings;
      return `no calls until ${clock(nextProbeAt)}, in ${left}; then ${count(probes, 'probe')} ${probes === 1 ? 'finds' : 'find'} out`;
    }
    case 'isolated':
      return `no calls until \`${breakerCommandLine(key, 'release')}\``;
    default:
      return assertNever(kind);
  }
}

const HEARD = 'Workers notice this within about 6 s.';
const WAITS = 'Calls that wait for it check again at the end of their wait.';
const SPREAD = {
  trip: HEARD,
  isolate: HEARD,
  reset: WAITS,
  release: WAITS,
} as const satisfies Record<BreakerCommandKind, string>;

/** Commands that apply in each state, with their effect. */
export const NEXT = {
  closed: [
    ['trip', 'no calls for a cooldown, then a probe'],
    ['isolate', 'no calls until you release it'],
  ],
  open: [
    ['reset', 'closes it at once'],
    ['isolate', 'no calls until you release it'],
  ],
  halfOpen: [
    ['reset', 'closes it at once'],
    ['isolate', 'no calls until you release it'],
  ],
  isolated: [['release', 'closes it']],
} as const satisfies Record<
  BreakerState['phase']['kind'],
  readonly (readonly [BreakerCommandKind, string])[]
>;

/** Returns the command line that operates a breaker. */
export function breakerCommandLine(key: string, how: BreakerCommandKind): string {
  return `npx --no-install cadre breaker ${shellWord(key)} ${how}`;
}

/** Formats a time in ms since 1970 as a time of day. Adds the date if it is not today. */
export function clock(time: number): string {
  const [day, rest = ''] = new Date(time).toISOString().split('T');
  const [today] = new Date().toISOString().split('T');
  return `${day === today ? '' : `${day} `}${rest.slice(0, 8)} UTC`;
}
