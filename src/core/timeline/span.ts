import type { SourceField } from '../source/error-source';
import type { ModelUsage } from '../budget/usage';

/** A part of a task's timeline. */
export interface TimelineSpan extends SourceField {
  /** `leader`: planning and other work of the leader. `undo`: a compensation. */
  readonly kind: 'task' | 'step' | 'attempt' | 'model' | 'tool' | 'wait' | 'ballot' | 'leader' | 'undo';
  readonly name: string;
  /** Id of the step that the span belongs to. */
  readonly step?: string;
  readonly agent?: string;
  /** `unfinished`: a call without a result, or work that was stopped or had not ended with its task. */
  readonly outcome: 'running' | 'completed' | 'failed' | 'cancelled' | 'unfinished';
  /** Present if a completed tool call did not run, and has got an earlier result. */
  readonly reused?: true;
  /** In ms since 1970. Absent for steps that ran in another task, and for calls that an earlier version recorded. */
  readonly startedAt?: number;
  /** In ms. Absent while the span runs, and if its end is not recorded. */
  readonly duration?: number;
  /** Model usage, including that of `children`. Absent if there is none. */
  readonly usage?: readonly ModelUsage[];
  /** Message of the error. */
  readonly error?: string;
  /** Present if the step's agent or a lost leader was replaced, or a model did not end cleanly. The wording may change. */
  readonly note?: string;
  /** Nested spans, in the order of their starts. */
  readonly children: readonly TimelineSpan[];
}

/** A span while the timeline is built. Its `usage` does not include its children. */
export type DraftSpan = { -readonly [Field in keyof Omit<TimelineSpan, 'children'>]: TimelineSpan[Field] } & {
  children: DraftSpan[];
  /** First and last number of the attempts in this span. */
  attempts?: readonly [first: number, last: number];
  /** Difference between these numbers and the recorded ones, which start again at 1 after progress. Default 0. */
  offset?: number;
};

/** Returns all spans from the top down, each with its depth from 0. */
export function flatSpans(span: TimelineSpan, depth = 0): { span: TimelineSpan; depth: number }[] {
  return [{ span, depth }, ...span.children.flatMap((child) => flatSpans(child, depth + 1))];
}
