import type { ActivitySerializationContext, WorkflowSerializationContext } from '@temporalio/common';
import type { temporal } from '@temporalio/proto';

export type EventContext = WorkflowSerializationContext | ActivitySerializationContext;

/** Finds the context with which the SDK encoded the payloads of an event. It must see the events in order. */
export class SerializationContexts {
  private readonly workflow: WorkflowSerializationContext;
  /** Ids of the open activities of the current run, by the event that scheduled them. */
  private readonly activities = new Map<number, string>();

  constructor(namespace: string, workflowId: string) {
    this.workflow = { type: 'workflow', namespace, workflowId };
  }

  of(event: temporal.api.history.v1.IHistoryEvent): EventContext {
    if (event.workflowExecutionStartedEventAttributes) this.activities.clear();
    const child =
      event.startChildWorkflowExecutionInitiatedEventAttributes?.workflowId ??
      event.childWorkflowExecutionCompletedEventAttributes?.workflowExecution?.workflowId;
    if (child) return { ...this.workflow, workflowId: child };
    const scheduled = event.activityTaskScheduledEventAttributes;
    if (scheduled) this.activities.set(Number(event.eventId), scheduled.activityId ?? '');
    const ended =
      event.activityTaskCompletedEventAttributes ??
      event.activityTaskFailedEventAttributes ??
      event.activityTaskTimedOutEventAttributes ??
      event.activityTaskCanceledEventAttributes;
    const at = Number(
      scheduled ? event.eventId : (ended ?? event.activityTaskStartedEventAttributes)?.scheduledEventId,
    );
    const activityId = this.activities.get(at);
    if (ended) this.activities.delete(at);
    return activityId === undefined
      ? this.workflow
      : { ...this.workflow, type: 'activity', activityId, isLocal: false };
  }
}
