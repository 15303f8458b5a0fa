/** Starts and ends spans, and classifies the outcome of the work in them. */
import type { Attributes, Context, Span, SpanOptions } from '@opentelemetry/api';
import { isRefusal } from '../../core/breaker/refusal';
import { failureInfo } from '../../core/errors/failure-info';
import { isHandedBack } from '../../core/errors/failures';
import { isQuestionFailure } from '../../core/task/questions';
import type { SpanReference } from '../../core/tracing/task-trace';
import { otelApi } from '../../util/otel-api';
import { fitJson } from './fit-json';
import type { WorkOutcome } from './metrics';
import { telemetry } from './telemetry';

export interface WorkEnd {
  readonly outcome: WorkOutcome;
  /** Type and message of the failure, or of the reason to wait. */
  readonly type?: string;
  readonly message?: string;
}

/** Maximum length of an attribute with content. Collectors refuse large requests as a whole. */
const CONTENT_MAXIMUM = 32_000;

/** Runs `work` in a new active span, which `work` must end. Without tracing, it gets no span. */
export function inSpan<Result>(name: string, options: SpanOptions, work: (span?: Span) => Result): Result {
  return telemetry.tracing === undefined
    ? work()
    : telemetry.tracing.tracer.startActiveSpan(name, options, work);
}

export function endSpan(span: Span | undefined, { outcome, type, message }: WorkEnd): void {
  if (span === undefined) return;
  span.setAttribute('cadre.outcome', outcome);
  if (outcome === 'waiting' && type !== undefined) span.setAttribute('cadre.waiting.reason', type);
  if (outcome === 'failed') {
    span.setAttribute('error.type', type ?? '_OTHER');
    // Error messages often quote inputs and answers.
    const shown = telemetry.tracing?.capturesContent && message !== undefined;
    span.setStatus({ code: otelApi().SpanStatusCode.ERROR, ...(shown ? { message } : {}) });
  }
  span.end();
}

export function endOfError(error: unknown): WorkEnd {
  const failure = failureInfo(error);
  const { type, message } = failure;
  if (type === 'Cancelled') return { outcome: 'cancelled' };
  const waits = isHandedBack(failure) || isQuestionFailure(failure) || isRefusal(failure);
  return { outcome: waits ? 'waiting' : 'failed', type, message };
}

/** Adds the values of `read` as JSON, if content is captured. Values that are not JSON are left out. */
export function addContent(span: Span | undefined, read: () => Readonly<Record<string, unknown>>): void {
  if (!telemetry.tracing?.capturesContent || !span?.isRecording()) return;
  const attributes: Attributes = {};
  for (const [name, value] of Object.entries(read())) {
    const kept = name.endsWith('.messages') ? 'last' : 'first';
    try {
      if (value !== undefined) attributes[name] = fitJson(value, CONTENT_MAXIMUM, kept);
    } catch {
      // The call itself reports such a value.
    }
  }
  span.setAttributes(attributes);
}

/** Returns a context whose span is `parent`, a span of another process. */
export function contextOf({ traceId, spanId, sampled, state }: SpanReference): Context {
  const { ROOT_CONTEXT, createTraceState, trace } = otelApi();
  const isSampled =
    sampled ?? Number.parseInt(traceId.slice(-8), 16) / 2 ** 32 < (telemetry.tracing?.ratio ?? 1);
  return trace.setSpanContext(ROOT_CONTEXT, {
    traceId,
    spanId,
    traceFlags: Number(isSampled),
    isRemote: true,
    ...(state === undefined ? {} : { traceState: createTraceState(state) }),
  });
}
