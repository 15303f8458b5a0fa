/** The line with which the batch of a `map` reports to the stream of its task. Earlier releases skip it. */
import { isRecord, parseJson } from '../values/json';

export interface RangeCounts {
  readonly range: number;
  readonly completed: number;
  readonly failed: number;
}

export interface CountsLine {
  readonly batch: string;
  readonly total: number;
  /** Includes the rows of earlier attempts and runs, so a line may be stored twice. */
  readonly ranges: readonly RangeCounts[];
  /** Present if a run of the batch starts. The line then replaces all earlier ones. */
  readonly isStart?: true;
}

/** Returns undefined for any other line. */
export function parseCountsLine(line: string): CountsLine | undefined {
  const parsed = parseJson(line);
  return isRecord(parsed) && Array.isArray(parsed['ranges']) ? (parsed as unknown as CountsLine) : undefined;
}
