/** Most answers show only their texts and calls. Their entry then lists the starts of steps, instead of all parts again. */
import { canonicalJson } from '../values/json';
import type { UiPart } from '../streams/ui-part';
import { toUiParts } from './finish-answer';
import type { MessagePart } from './message';

/** Returns the indexes of the `step-start` parts. Undefined if `shown` differs from `parts` in anything else. */
export function findStepStarts(
  shown: readonly UiPart[],
  parts: readonly MessagePart[],
): number[] | undefined {
  const starts = shown.flatMap(({ type }, index) => (type === 'step-start' ? [index] : []));
  const restored = withStepStarts(parts, starts);
  return restored.length === shown.length && canonicalJson(restored) === canonicalJson(shown)
    ? starts
    : undefined;
}

export function withStepStarts(parts: readonly MessagePart[], starts: readonly number[]): UiPart[] {
  const shown = toUiParts(parts);
  for (const index of starts) shown.splice(index, 0, { type: 'step-start' });
  return shown;
}
