import type { FailureInfo } from '../errors/failures';
import type { ModelUsage } from '../budget/usage';
import type { WorkflowSettings } from '../task/workflow-settings';
import type { SourceField } from '../source/error-source';

/**
 * Decoded events of a Temporal history, reduced to the data that the log needs. The client's history reader
 * creates them. `input` and `result` are decoded payloads.
 */
export type HistoryFact = FactBase &
  (
    | {
        readonly kind: 'workflowStarted';
        readonly workflowId: string;
        readonly workflowType?: string;
        readonly firstRunId: string;
        /**
         * Id of the previous run in the chain: after a continue-as-new, a retry by Temporal, or a cron run.
         */
        readonly continuedFrom?: string;
        readonly input: unknown;
        /** Settings of a task in workflow code. */
        readonly settings?: WorkflowSettings;
        /** Delay of the first workflow task, in ms: a start delay, a retry interval or a cron interval. */
        readonly delay?: number;
      }
    | {
        readonly kind: 'activityScheduled';
        readonly activityType: string;
        readonly input: readonly unknown[];
      }
    | {
        readonly kind: 'activityStarted';
        readonly scheduledEventId: number;
        readonly attempt: number;
        readonly identity: string;
        /** Failure of the previous attempt, if there was one. */
        readonly lastFailure?: FailureInfo;
      }
    | { readonly kind: 'activityCompleted'; readonly scheduledEventId: number; readonly result: unknown }
    | {
        readonly kind: 'activityFailed';
        readonly scheduledEventId: number;
        readonly failure: FailureInfo;
        /** The details of the error. Only used for refusals, questions and terms that were too low. */
        readonly details?: unknown;
        /** Present if the last attempt that Temporal allowed has timed out, with the details of the last heartbeat. */
        readonly lastTimeout?: { readonly heartbeat: unknown };
      }
    | {
        readonly kind: 'activityCancelled';
        readonly scheduledEventId: number;
        readonly usage?: readonly ModelUsage[];
      }
    | {
        readonly kind: 'localActivityCompleted';
        readonly activityType: string;
        readonly summary: string;
        readonly result: unknown;
      }
    | {
        readonly kind: 'localActivityFailed';
        readonly activityType: string;
        readonly summary: string;
        readonly failure: FailureInfo;
        readonly details?: unknown;
      }
    /** `summary` contains the purpose of the timer. */
    | { readonly kind: 'timerStarted'; readonly summary: string }
    | { readonly kind: 'timerFired'; readonly startedEventId: number }
    | {
        readonly kind: 'signalled';
        readonly name: string;
        readonly input: readonly unknown[];
        /** Id of the workflow that sent the signal. Absent if a client sent it. */
        readonly from?: string;
      }
    /** A signal to the workflow `to` was sent. A later fact reports whether it was delivered. */
    | { readonly kind: 'signalSent'; readonly to: string; readonly name: string }
    | { readonly kind: 'signalDelivered'; readonly to: string }
    | { readonly kind: 'signalFailed'; readonly to: string }
    | { readonly kind: 'updateAccepted'; readonly name: string; readonly input: readonly unknown[] }
    /** The workflow's answer to an accepted update. Undefined if the workflow rejected the update. */
    | { readonly kind: 'updateCompleted'; readonly acceptedEventId: number; readonly result: unknown }
    /** Changed fields of the workflow's memo. */
    | { readonly kind: 'memoUpserted'; readonly memo: Readonly<Record<string, unknown>> }
    /** A workflow's time is the start of its current task. Only a completed task has any effect. */
    | { readonly kind: 'workflowTaskStarted' }
    | { readonly kind: 'workflowTaskCompleted' }
    /** The task failed or timed out. The next task repeats its work. */
    | { readonly kind: 'workflowTaskFailed' }
    | { readonly kind: 'cancelRequested' }
    | { readonly kind: 'workflowCompleted' }
    | { readonly kind: 'workflowFailed'; readonly failure: FailureInfo }
    | { readonly kind: 'workflowCancelled' }
    | { readonly kind: 'workflowTerminated'; readonly how: 'terminated' | 'timedOut' }
    | { readonly kind: 'continuedAsNew'; readonly newRunId: string }
    /**
     * An event that could not be read: its type is unknown to this version, or its payload could not be
     * decoded.
     */
    | { readonly kind: 'unread'; readonly eventType: string; readonly why: 'unknownEvent' | 'payload' }
  );

const ENDS: ReadonlySet<HistoryFact['kind']> = new Set([
  'workflowCompleted',
  'workflowFailed',
  'workflowCancelled',
  'workflowTerminated',
] as const);

/** Returns true if the workflow ended with this fact. A continue-as-new is not an end. */
export function isEnd({ kind }: HistoryFact): boolean {
  return ENDS.has(kind);
}

/** Only facts with the failure of an activity have `source`. */
interface FactBase extends SourceField {
  /** Temporal's event id, which starts at 1 in each run. */
  readonly eventId: number;
  /** Server time, in ms since 1970. */
  readonly time: number;
  readonly runId: string;
}
