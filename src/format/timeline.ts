/** Describes the spans of a timeline and the messages of a prompt, for the command line and the workbench. */
import type { PromptPart } from '../core/prompts/prompt-message';
import type { TimelineSpan } from '../core/timeline/span';
import { totalOf } from '../core/budget/usage';
import { duration, size } from './units';
import { formatCost } from './usage';
import { displayAgent, displayMessage, displayStep } from '../core/naming/display-names';

export function spanName({ kind, name, step, agent }: TimelineSpan): string {
  if (kind === 'model' || kind === 'tool') return `${kind} ${name}`;
  // The steps of tools and maps have no agent of the user.
  const hasOwnAgent = agent !== undefined && displayAgent(agent) === agent;
  return !hasOwnAgent || agent === name || (kind === 'attempt' && agent === step)
    ? displayStep(name)
    : `${displayStep(name)} (${agent})`;
}

/** Returns the duration of a span. `now`: in ms since 1970. */
export function spanDuration(span: TimelineSpan, now: number): string {
  const length = spanLength(span, now);
  return length === undefined ? '–' : duration(length);
}

/** Returns the duration in ms, up to `now` for a running span. Undefined if it is unknown. */
export function spanLength(
  { outcome, startedAt, duration: ms }: TimelineSpan,
  now: number,
): number | undefined {
  return outcome === 'running' && startedAt !== undefined ? Math.max(0, now - startedAt) : ms;
}

export function spanCost({ usage }: TimelineSpan): string {
  if (usage === undefined) return '';
  const { tokens } = totalOf(usage);
  const unpriced = usage.filter((row) => row.unpriced).length;
  const price = unpriced === usage.length ? '' : `, ${unpriced === 0 ? '' : '≥ '}${formatCost(usage)}`;
  return `${tokens.toLocaleString('en-US')} tokens${price}`;
}

/** Returns how a span has ended. Empty if it completed cleanly. Leaves out an error that a nested span shows. */
export function spanOutcome(span: TimelineSpan): string {
  const { kind, outcome, error, source, children } = span;
  if (span.reused) return 'not run, got an earlier result';
  if (outcome === 'completed') return span.note ?? '';
  if (outcome === 'cancelled' && kind === 'tool') return 'refused';
  if (outcome === 'unfinished' && (kind === 'model' || kind === 'tool')) return 'no result';
  if (error === undefined || children.some((child) => child.error && error.endsWith(child.error)))
    return outcome;
  return `failed${source === undefined ? '' : ` at ${source}`}: ${displayMessage(error)}`;
}

export function formatFile({ name, url, mediaType, bytes }: PromptPart & { readonly type: 'file' }): string {
  return `${name ?? url ?? 'file'} (${mediaType}${bytes === undefined ? '' : `, ${size(bytes)}`})`;
}
