import { countOf } from '../text/count-of';
import { assertNever } from '../values/json';
import { WEB_UI_END, escaped, utc } from '../text/details-text';
import { oneLine } from '../text/one-line';
import { type BreakerReason, type BreakerState, viewOf } from './breaker';
import { currentLimit } from './limit';
import { measureOutage } from './outage';
import { currentWindow } from './window';

/** Display names of a breaker's states. */
export const BREAKER_WORDS = {
  closed: 'closed',
  open: 'open',
  halfOpen: 'half-open',
  isolated: 'isolated',
} as const satisfies Record<BreakerState['phase']['kind'], string>;

/**
 * Returns a short reason why the breaker is not closed. For a closed breaker, returns the calls in its
 * window.
 */
export function formatWhy({ phase, settings, limit, lastError, retries }: BreakerState, at: number): string {
  switch (phase.kind) {
    case 'closed': {
      const { calls, failures, slow } = currentWindow(phase.window, settings.window, at);
      const limited = currentLimit(limit, at);
      const atOnce =
        limited === undefined ? '' : `; the provider takes ${countOf(limited.calls, 'call')} at once`;
      const outage =
        measureOutage(retries, at) === undefined ? '' : '; open only for steps that keep failing';
      return calls === 0
        ? `no calls in its window${atOnce}${outage}`
        : `${failures} of ${countOf(calls, 'call')} failed, ${slow} slow${atOnce}${outage}`;
    }
    case 'open':
    case 'halfOpen': {
      const { failedProbes } = phase;
      const since = failedProbes === 0 ? '' : `; ${countOf(failedProbes, 'failed probe')}`;
      const told = lastError !== undefined && (phase.why.by === 'failures' || failedProbes > 0);
      const last = told ? `, last: ${oneLine(lastError, 120)}` : '';
      return `${formatReason(phase.why)}${since}${last}`;
    }
    case 'isolated':
      return formatReason({ by: 'hand', note: phase.note });
    default:
      return assertNever(phase);
  }
}

export function formatReason(why: BreakerReason): string {
  if (why.by === 'hand') return why.note === '' ? 'by hand' : `by hand: ${oneLine(why.note, 120)}`;
  const { by, calls, failures, slow } = why;
  return by === 'failures'
    ? `${failures} of ${countOf(calls, 'call')} failed`
    : `${slow} of ${countOf(calls, 'call')} ${slow === 1 ? 'was' : 'were'} slow`;
}

/** Returns a label that stays the same while probes come and go, because each new one costs a timer. */
export function formatOpenLabel({ phase }: BreakerState): string {
  if (phase.kind === 'closed') return BREAKER_WORDS.closed;
  if (phase.kind === 'isolated') return 'open: isolated by hand';
  return `open: ${formatReason(phase.why.by === 'hand' ? { by: 'hand', note: '' } : phase.why)}`;
}

/** Returns a breaker's state as short Markdown for the Web UI's current details. */
export function breakerDetails(key: string, state: BreakerState, at: number): string {
  const { phase, settings, opened, refused, pacedUntil = 0 } = state;
  const lines = [`**${escaped(key)}** is **${BREAKER_WORDS[phase.kind]}**: ${escaped(formatWhy(state, at))}`];
  if (phase.since > 0) lines.push('', `since ${utc(phase.since)}`);
  if (phase.kind === 'open') lines.push('', `next probe at ${utc(phase.until)}`);
  if (phase.kind === 'halfOpen') {
    lines.push(
      '',
      `${phase.permits.length} of ${settings.probes} probes running, ${phase.reported.calls} finished`,
    );
  }
  if (pacedUntil > at) lines.push('', `paused by the provider until ${utc(pacedUntil)}`);
  const { failureRate, slowCallRate, slowCallDuration, window, minimumCalls, cooldown, cooldownMax } =
    settings;
  const over = 'calls' in window ? countOf(window.calls, 'call') : `${window.seconds} s`;
  lines.push(
    '',
    '| opened | refused | opens at | over | at least | slow from | cooldown |',
    '|---|---|---|---|---|---|---|',
    `| ${opened}× | ${countOf(refused, 'call')} | ${percent(failureRate)} failed, ${percent(slowCallRate)} slow | ${over} | ${countOf(minimumCalls, 'call')} | ${slowCallDuration / 1000} s | ${cooldown / 1000} to ${cooldownMax / 1000} s |`,
  );
  return [...lines, WEB_UI_END].join('\n');
}

/**
 * Returns the time of the next possible probe, in ms since 1970. It may be in the past if there were no calls
 * since. Returns undefined if the breaker is closed or isolated.
 */
export function nextProbeAt(state: BreakerState, at: number): number | undefined {
  const { phase } = state;
  if (phase.kind === 'open') return phase.until;
  return phase.kind === 'halfOpen' ? at + viewOf(state, at).retryAfter : undefined;
}

/** Formats a fraction such as 0.5 as `50 %`. */
export function percent(share: number): string {
  return `${Math.round(share * 1000) / 10} %`;
}
