/** Relates the rows of a timeline, the calls of a step, and the call numbers of links and rehearsals. */
import type { StepCall } from '../../../../client/task/step-calls';
import { type TimelineSpan, flatSpans } from '../../../../core/timeline/span';

export interface Selection {
  /** Absent for the overview of the task. */
  readonly step?: string | undefined;
  /** The key of a call, or the number of an answered model call. Default: the step's last model call. */
  readonly call?: string | number | undefined;
}

export interface TimelineRow {
  readonly span: TimelineSpan;
  readonly depth: number;
  readonly key: string;
}

export interface ListedCall extends StepCall {
  /** Equal to the key of its row in the timeline. */
  readonly key: string;
  /** Position among the answered model calls, from 1. */
  readonly number: number | undefined;
}

export function listRows(timeline: TimelineSpan): TimelineRow[] {
  const nextKey = makeKeys();
  return flatSpans(timeline).map((row) => ({ ...row, key: nextKey(row.span) }));
}

export function listCalls(step: string, calls: readonly StepCall[]): ListedCall[] {
  const nextKey = makeKeys();
  let answered = 0;
  return calls.map((call) => ({
    ...call,
    key: nextKey({ ...call, step }),
    // Links and rehearsals cannot name the call of a voter.
    number:
      call.kind === 'model' && call.result !== undefined && call.voter === undefined ? ++answered : undefined,
  }));
}

export function findCall(calls: readonly ListedCall[], wanted: Selection['call']): ListedCall | undefined {
  if (wanted === undefined) return calls.findLast(({ kind }) => kind === 'model');
  return calls.find(({ key, number }) => wanted === key || wanted === number);
}

/** Returns the step of the last model call, or `failed` if that step has called a model. */
export function chooseFirstStep(
  rows: readonly TimelineRow[],
  failed: string | undefined,
): string | undefined {
  const steps = rows.filter(({ span }) => span.kind === 'model').map(({ span }) => span.step);
  return steps.includes(failed) ? failed : steps.at(-1);
}

/** Parallel calls may start in the same millisecond, and old records have no times, so equal calls are counted. */
function makeKeys(): (call: Pick<TimelineSpan, 'step' | 'kind' | 'name' | 'startedAt'>) => string {
  const counts = new Map<string, number>();
  return ({ step, kind, name, startedAt }) => {
    const key = JSON.stringify([step, kind, name, startedAt]);
    const count = counts.get(key) ?? 0;
    counts.set(key, count + 1);
    return `${key}${count}`;
  };
}
