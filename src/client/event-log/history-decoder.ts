/**
 * Converts the events of a Temporal history to facts for projections. An event of an unknown type becomes a
 * fact too.
 */
import {
  type LoadedDataConverter,
  type Payload,
  arrayFromPayloads,
  defaultPayloadConverter,
} from '@temporalio/common';
import { temporal } from '@temporalio/proto';
import { isQuestionFailure } from '../../core/task/questions';
import { isRefusal } from '../../core/breaker/refusal';
import { unwrapRetriedFailure } from '../task/retried-failure';
import { failureDetails, failureInfo, recordedOfFailure } from '../../core/errors/failure-info';
import type { RecordedField } from '../../core/attempt/recorded';
import { type FailureInfo, isHandedBack, isTermTooLow } from '../../core/errors/failures';
import type { HistoryFact } from '../../core/event-log/history-facts';
import { isRecord } from '../../core/values/json';
import { splitSettings } from '../../core/task/workflow-settings';
import {
  decodeArrayFromPayloads,
  decodeOptionalFailureToOptionalError,
  historyFromJSON,
} from '../../util/sdk-internals/sdk-client';
import { unreadablePayload } from '../extensions/unreadable-payload';
import type { EventContext, SerializationContexts } from './serialization-contexts';
import { type SourceField, sourceOfFailure } from '../../core/source/error-source';
import { omitUndefined } from '../../core/values/omit-undefined';
import { usageField } from '../../core/budget/usage';
import { MAP_WORKFLOW } from '../../core/naming/names';
import { MAP_LOST } from '../../core/delegation/map';

export type HistoryEvent = temporal.api.history.v1.IHistoryEvent;
type ProtoFailure = temporal.api.failure.v1.IFailure;
/** `HistoryFact` without its base, distributed over the union. */
type FactBody = HistoryFact extends infer Fact
  ? Fact extends HistoryFact
    ? Omit<Fact, 'eventId' | 'time' | 'runId'>
    : never
  : never;

/** The run of an event. */
export interface RunOf {
  readonly workflowId: string;
  readonly runId: string;
  /** Absent if the codecs need no context. */
  readonly contexts?: SerializationContexts;
}

/**
 * Returns the facts of an event in order. Throws PayloadUnreadable, EncryptionKeyMissing, KeyServiceUnavailable,
 * DecryptionFailed.
 */
export async function factsOf(
  converter: LoadedDataConverter,
  event: HistoryEvent,
  { workflowId, runId, contexts }: RunOf,
): Promise<HistoryFact[]> {
  const base = { eventId: Number(event.eventId ?? 0), time: toMs(event.eventTime), runId };
  const plain = PLAIN[eventTypeName(event.eventType)];
  if (plain !== undefined) return plain.map((body) => ({ ...base, ...body }));
  const decoder = new Decoder(converter, contexts?.of(event), `event ${base.eventId} of ${workflowId}`);
  const body = await toBody(decoder, event, workflowId);
  if (body === undefined && !isKnown(event.eventType)) return [unknownEvent(base, event.eventType)];
  return body === undefined ? [] : [{ ...base, ...body }];
}

/**
 * Does the same as {@link factsOf} for an event in Temporal's JSON, as Temporal's tools and `cadre export`
 * write it.
 */
export async function factsOfJson(
  converter: LoadedDataConverter,
  json: unknown,
  run: RunOf,
): Promise<HistoryFact[]> {
  const plain = plainFacts(json, run);
  if (plain !== undefined) return plain;
  const event = eventFromJson(json);
  if (event !== undefined && isKnown(event.eventType)) return factsOf(converter, event, run);
  const { eventId, eventTime, eventType } = isRecord(json) ? json : {};
  const time = typeof eventTime === 'string' ? Date.parse(eventTime) : NaN;
  const base = { eventId: Number(eventId) || 0, time: Number.isNaN(time) ? 0 : time, runId: run.runId };
  return [unknownEvent(base, eventType)];
}

/** Facts of event types without data. About half of the events in a history have such a type. */
const PLAIN: Readonly<Record<string, readonly FactBody[]>> = {
  EVENT_TYPE_WORKFLOW_TASK_SCHEDULED: [],
  EVENT_TYPE_WORKFLOW_TASK_STARTED: [{ kind: 'workflowTaskStarted' }],
  EVENT_TYPE_WORKFLOW_TASK_COMPLETED: [{ kind: 'workflowTaskCompleted' }],
};

/** Returns the facts of an event without data. Returns undefined for any other event. */
function plainFacts(json: unknown, { runId }: RunOf): HistoryFact[] | undefined {
  if (!isRecord(json)) return undefined;
  const { eventId, eventTime, eventType } = json;
  if (typeof eventType !== 'string' || !Object.hasOwn(PLAIN, eventType)) return undefined;
  const base = { eventId: Number(eventId), time: Date.parse(String(eventTime)), runId };
  if (!Number.isSafeInteger(base.eventId) || Number.isNaN(base.time)) return undefined;
  return PLAIN[eventType]?.map((body) => ({ ...base, ...body }));
}

/** Converts Temporal's JSON to an event. Returns undefined if this version of the SDK cannot read it. */
export function eventFromJson(json: unknown): HistoryEvent | undefined {
  try {
    return historyFromJSON({ events: [json] }).events?.[0];
  } catch {
    return undefined;
  }
}

/**
 * Converts a time or a duration to ms. The SDK reads them from JSON in a form that its own conversion does
 * not accept.
 */
function toMs(time: { seconds?: unknown; nanos?: number | null } | null | undefined): number {
  return Number(time?.seconds ?? 0) * 1000 + Math.floor((time?.nanos ?? 0) / 1e6);
}

function unknownEvent(base: Omit<HistoryFact, 'kind'>, eventType: unknown): HistoryFact {
  return { ...base, kind: 'unread', eventType: eventTypeName(eventType), why: 'unknownEvent' };
}

function isKnown(eventType: unknown): boolean {
  return typeof eventType === 'number' && eventType !== 0 && eventType in temporal.api.enums.v1.EventType;
}

/**
 * Returns the event type as in Temporal's JSON, such as `EVENT_TYPE_TIMER_FIRED`. Returns the number of a
 * type that this version does not know.
 */
function eventTypeName(eventType: unknown): string {
  if (typeof eventType === 'string') return eventType;
  if (typeof eventType !== 'number') return 'none';
  return temporal.api.enums.v1.EventType[eventType] ?? String(eventType);
}

async function toBody(
  decoder: Decoder,
  event: HistoryEvent,
  workflowId: string,
): Promise<FactBody | undefined> {
  const started = event.workflowExecutionStartedEventAttributes;
  if (started) {
    const { firstWorkflowTaskBackoff } = started;
    const delay = toMs(firstWorkflowTaskBackoff);
    const { args, ...settings } = splitSettings(await decoder.all(started.input?.payloads));
    return {
      kind: 'workflowStarted',
      workflowId,
      ...(started.workflowType?.name ? { workflowType: started.workflowType.name } : {}),
      firstRunId: started.firstExecutionRunId ?? '',
      ...(started.continuedExecutionRunId ? { continuedFrom: started.continuedExecutionRunId } : {}),
      input: args[0],
      ...settings,
      ...(delay === 0 ? {} : { delay }),
    };
  }
  if (event.workflowTaskStartedEventAttributes) return { kind: 'workflowTaskStarted' };
  if (event.workflowTaskCompletedEventAttributes) return { kind: 'workflowTaskCompleted' };
  if (event.workflowTaskFailedEventAttributes ?? event.workflowTaskTimedOutEventAttributes)
    return { kind: 'workflowTaskFailed' };
  if (event.workflowExecutionCancelRequestedEventAttributes) return { kind: 'cancelRequested' };
  return (
    (await activityBody(decoder, event)) ??
    (await mapBody(decoder, event)) ??
    (await localActivityBody(decoder, event)) ??
    (await timerBody(decoder, event)) ??
    (await messageBody(decoder, event)) ??
    endBody(decoder, event)
  );
}

async function activityBody(decoder: Decoder, event: HistoryEvent): Promise<FactBody | undefined> {
  const scheduled = event.activityTaskScheduledEventAttributes;
  if (scheduled) {
    const input = await decoder.all(scheduled.input?.payloads);
    return { kind: 'activityScheduled', activityType: scheduled.activityType?.name ?? '', input };
  }
  const started = event.activityTaskStartedEventAttributes;
  if (started) {
    const { attempt, identity, lastFailure } = started;
    const last = lastFailure ? await decoder.refusal(unwrapRetriedFailure(lastFailure)) : undefined;
    const failure = omitUndefined({ lastFailure: last?.failure, source: last?.source });
    const scheduledEventId = Number(started.scheduledEventId ?? 0);
    return {
      kind: 'activityStarted',
      scheduledEventId,
      attempt: attempt ?? 1,
      identity: identity ?? '',
      ...failure,
    };
  }
  const completed = event.activityTaskCompletedEventAttributes;
  if (completed) {
    const scheduledEventId = Number(completed.scheduledEventId ?? 0);
    return {
      kind: 'activityCompleted',
      scheduledEventId,
      result: await decoder.first(completed.result?.payloads),
    };
  }
  const failed = event.activityTaskFailedEventAttributes ?? event.activityTaskTimedOutEventAttributes;
  if (failed) {
    const scheduledEventId = Number(failed.scheduledEventId ?? 0);
    const timeout = failed.failure?.timeoutFailureInfo;
    const last =
      timeout && failed.retryState === temporal.api.enums.v1.RetryState.RETRY_STATE_MAXIMUM_ATTEMPTS_REACHED
        ? { lastTimeout: { heartbeat: await decoder.first(timeout.lastHeartbeatDetails?.payloads) } }
        : {};
    return { kind: 'activityFailed', scheduledEventId, ...(await decoder.refusal(failed.failure)), ...last };
  }
  const cancelled = event.activityTaskCanceledEventAttributes;
  if (!cancelled) return undefined;
  const usage = usageField(await decoder.first(cancelled.details?.payloads));
  return { kind: 'activityCancelled', scheduledEventId: Number(cancelled.scheduledEventId ?? 0), ...usage };
}

/** Reads the child workflow of a `map` as the activity of its step. */
async function mapBody(decoder: Decoder, event: HistoryEvent): Promise<FactBody | undefined> {
  const isMap = (child: { workflowType?: { name?: string | null } | null } | null | undefined): boolean =>
    child?.workflowType?.name === MAP_WORKFLOW;
  const initiated = event.startChildWorkflowExecutionInitiatedEventAttributes;
  if (isMap(initiated))
    return {
      kind: 'activityScheduled',
      activityType: MAP_WORKFLOW,
      input: await decoder.all(initiated?.input?.payloads),
    };
  const completed = event.childWorkflowExecutionCompletedEventAttributes;
  const cancelled = event.childWorkflowExecutionCanceledEventAttributes;
  const ended =
    completed ??
    cancelled ??
    event.startChildWorkflowExecutionFailedEventAttributes ??
    event.childWorkflowExecutionFailedEventAttributes ??
    event.childWorkflowExecutionTerminatedEventAttributes ??
    event.childWorkflowExecutionTimedOutEventAttributes;
  if (!isMap(ended)) return undefined;
  const scheduledEventId = Number(ended?.initiatedEventId ?? 0);
  if (completed)
    return {
      kind: 'activityCompleted',
      scheduledEventId,
      result: await decoder.first(completed.result?.payloads),
    };
  return cancelled
    ? { kind: 'activityCancelled', scheduledEventId }
    : { kind: 'activityFailed', scheduledEventId, failure: MAP_LOST };
}

async function localActivityBody(decoder: Decoder, event: HistoryEvent): Promise<FactBody | undefined> {
  const marker = event.markerRecordedEventAttributes;
  if (marker?.markerName !== 'core_local_activity') return undefined;
  // The SDK's native code writes this part, without converters and codecs.
  const [data] = decoder.plain(marker.details?.['data']?.payloads);
  // The activity has not ended. The SDK runs it again after a timer.
  if (isRecord(data) && data['backoff']) return undefined;
  decoder.enterLocalActivity(isRecord(data) ? String(data['activity_id']) : '');
  const summary = await decoder.first(event.userMetadata?.summary ? [event.userMetadata.summary] : []);
  const activityType =
    isRecord(data) && typeof data['activity_type'] === 'string' ? data['activity_type'] : '';
  const of = { activityType, summary: typeof summary === 'string' ? summary : '' };
  if (marker.failure)
    return { kind: 'localActivityFailed', ...of, ...(await decoder.refusal(marker.failure)) };
  return {
    kind: 'localActivityCompleted',
    ...of,
    result: await decoder.first(marker.details?.['result']?.payloads),
  };
}

async function timerBody(decoder: Decoder, event: HistoryEvent): Promise<FactBody | undefined> {
  if (event.timerStartedEventAttributes) {
    const summary = await decoder.first(event.userMetadata?.summary ? [event.userMetadata.summary] : []);
    return { kind: 'timerStarted', summary: typeof summary === 'string' ? summary : '' };
  }
  const fired = event.timerFiredEventAttributes;
  return fired ? { kind: 'timerFired', startedEventId: Number(fired.startedEventId ?? 0) } : undefined;
}

async function messageBody(decoder: Decoder, event: HistoryEvent): Promise<FactBody | undefined> {
  const signal = event.workflowExecutionSignaledEventAttributes;
  if (signal) {
    const input = await decoder.all(signal.input?.payloads);
    const from = signal.externalWorkflowExecution?.workflowId;
    return { kind: 'signalled', name: signal.signalName ?? '', input, ...(from ? { from } : {}) };
  }
  const sent = event.signalExternalWorkflowExecutionInitiatedEventAttributes;
  if (sent)
    return { kind: 'signalSent', to: sent.workflowExecution?.workflowId ?? '', name: sent.signalName ?? '' };
  const delivered = event.externalWorkflowExecutionSignaledEventAttributes;
  if (delivered) return { kind: 'signalDelivered', to: delivered.workflowExecution?.workflowId ?? '' };
  const undelivered = event.signalExternalWorkflowExecutionFailedEventAttributes;
  if (undelivered) return { kind: 'signalFailed', to: undelivered.workflowExecution?.workflowId ?? '' };
  const answered = event.workflowExecutionUpdateCompletedEventAttributes;
  if (answered) {
    const result = await decoder.first(answered.outcome?.success?.payloads);
    return { kind: 'updateCompleted', acceptedEventId: Number(answered.acceptedEventId ?? 0), result };
  }
  const update = event.workflowExecutionUpdateAcceptedEventAttributes;
  if (!update) return memoBody(decoder, event);
  const request = update.acceptedRequest?.input;
  const input = await decoder.all(request?.args?.payloads);
  return { kind: 'updateAccepted', name: request?.name ?? '', input };
}

async function memoBody(decoder: Decoder, event: HistoryEvent): Promise<FactBody | undefined> {
  const fields = event.workflowPropertiesModifiedEventAttributes?.upsertedMemo?.fields;
  if (!fields) return undefined;
  const memo: Record<string, unknown> = {};
  for (const [name, payload] of Object.entries(fields)) memo[name] = await decoder.first([payload]);
  return { kind: 'memoUpserted', memo };
}

async function endBody(decoder: Decoder, event: HistoryEvent): Promise<FactBody | undefined> {
  const { EventType } = temporal.api.enums.v1;
  switch (event.eventType) {
    case EventType.EVENT_TYPE_WORKFLOW_EXECUTION_COMPLETED:
      return { kind: 'workflowCompleted' };
    case EventType.EVENT_TYPE_WORKFLOW_EXECUTION_FAILED:
      return {
        kind: 'workflowFailed',
        failure: await decoder.failure(event.workflowExecutionFailedEventAttributes?.failure),
      };
    case EventType.EVENT_TYPE_WORKFLOW_EXECUTION_CANCELED:
      return { kind: 'workflowCancelled' };
    case EventType.EVENT_TYPE_WORKFLOW_EXECUTION_TERMINATED:
      return { kind: 'workflowTerminated', how: 'terminated' };
    case EventType.EVENT_TYPE_WORKFLOW_EXECUTION_TIMED_OUT:
      return { kind: 'workflowTerminated', how: 'timedOut' };
    case EventType.EVENT_TYPE_WORKFLOW_EXECUTION_CONTINUED_AS_NEW: {
      const attributes = event.workflowExecutionContinuedAsNewEventAttributes;
      return { kind: 'continuedAsNew', newRunId: attributes?.newExecutionRunId ?? '' };
    }
    default:
      return undefined;
  }
}

/** Decodes the payloads of one event. Throws the errors of {@link unreadablePayload}. */
class Decoder {
  constructor(
    private readonly converter: LoadedDataConverter,
    private context: EventContext | undefined,
    private readonly place: string,
  ) {}

  enterLocalActivity(activityId: string): void {
    this.context &&= { ...this.context, type: 'activity', activityId, isLocal: true };
  }

  plain(payloads: Payload[] | null | undefined): unknown[] {
    try {
      return arrayFromPayloads(defaultPayloadConverter, payloads);
    } catch (error) {
      throw unreadablePayload(error, this.place);
    }
  }

  async all(payloads: Payload[] | null | undefined): Promise<unknown[]> {
    try {
      const { payloadConverter, payloadCodecs } = this.converter;
      // Most clients have no codec, so there is nothing to wait for.
      if (payloadCodecs.length === 0 || !payloads?.length)
        return arrayFromPayloads(payloadConverter, payloads, this.context);
      return await decodeArrayFromPayloads(this.converter, payloads, this.context);
    } catch (error) {
      throw unreadablePayload(error, this.place);
    }
  }

  async first(payloads: Payload[] | null | undefined): Promise<unknown> {
    return (await this.all(payloads?.slice(0, 1)))[0];
  }

  async failure(failure: ProtoFailure | null | undefined): Promise<FailureInfo> {
    return (await this.refusal(failure)).failure;
  }

  /**
   * Decodes a failure. Also returns its details if it is a refusal, a question, or the end of an outdated
   * term.
   */
  async refusal(
    failure: ProtoFailure | null | undefined,
  ): Promise<{ failure: FailureInfo; details?: unknown } & SourceField & RecordedField> {
    try {
      const error = await decodeOptionalFailureToOptionalError(this.converter, failure, this.context);
      const read = failureInfo(error);
      return {
        failure: read,
        ...sourceOfFailure(error),
        ...recordedOfFailure(error),
        ...(isRefusal(read) || isQuestionFailure(read) || isTermTooLow(read) || isHandedBack(read)
          ? { details: failureDetails(error) }
          : {}),
      };
    } catch (error) {
      throw unreadablePayload(error, this.place);
    }
  }
}
