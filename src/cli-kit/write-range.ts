import { type TimeRange, formatRange, toIsoRange } from '../core/time/time-range';
import type { Output } from './output';

/** Echoes a range of time with its zone, and adds it to the later JSON values as `range`. `typed`: the flags. */
export function writeRange(range: TimeRange, typed: TimeRange, output: Output): void {
  for (const line of formatRange(range, typed)) output.line(line);
  if ((range.since ?? range.until) !== undefined) output.addToResult({ range: toIsoRange(range) });
}
