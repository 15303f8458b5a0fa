/** Reads the activities that run or wait for a worker. */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import type { ActivitySerializationContext } from '@temporalio/common';
import type { temporal } from '@temporalio/proto';
import { isEnvelope } from '../../core/attempt/envelope';
import { LOCK_ACTIVITY } from '../../core/naming/names';
import { isOpaqueName, opaqueName } from '../../core/naming/opaque-names';
import { tsToMs } from '../../core/time/sdk-time';
import { decodeOptionalFailureToOptionalError } from '../../util/sdk-internals/sdk-client';
import { readFacts } from '../event-log/history-reader';
import { type SourceField, sourceInStack } from '../../core/source/error-source';
import type { StackEntry } from '../../core/saga/compensation-stack';
import { undoStep } from '../../core/event-log/state';
import { unwrapRetriedFailure } from './retried-failure';

type PendingActivity = temporal.api.workflow.v1.IPendingActivityInfo;

/** A running activity of a task. `source` belongs to `lastFailure`. */
export interface PendingStep extends SourceField {
  /**
   * Id of the step. The leader's work is `plan`, `aggregate`, `STEP/assign` or `STEP/arbitrate`. Voters are `STEP/1`,
   * `STEP/2` and so on.
   */
  readonly step: string;
  readonly agent: string;
  /** `scheduled`: the activity waits for a worker. `started`: a worker runs it. */
  readonly kind: 'scheduled' | 'started';
  /** Number of the attempt, from 1. */
  readonly attempt: number;
  /** Identity of the worker that runs the activity or ran it last. */
  readonly worker?: string;
  /** Error of the last attempt. */
  readonly lastFailure?: string;
  /** Time when this attempt was scheduled or started, in ms since 1970. */
  readonly since: number;
}

export async function pendingSteps(
  client: Client,
  description: WorkflowExecutionDescription,
): Promise<PendingStep[]> {
  const all = description.raw.pendingActivities ?? [];
  const names = await stepNames(client, description, all);
  return Promise.all(
    all.map(async (pending): Promise<PendingStep> => {
      const worker = pending.lastWorkerIdentity;
      const started = pending.state === 2;
      const since = started ? pending.lastStartedTime : pending.scheduledTime;
      const { message: lastFailure, stack } = await lastError(client, description.workflowId, pending);
      return {
        step: partsOf(pending)
          .map((part) => names.get(part) ?? part)
          .join('/'),
        agent: pending.activityType?.name ?? '',
        kind: started ? 'started' : 'scheduled',
        attempt: pending.attempt ?? 1,
        ...(worker ? { worker } : {}),
        ...(lastFailure ? { lastFailure } : {}),
        ...sourceInStack(stack),
        since: since ? tsToMs(since) : 0,
      };
    }),
  );
}

/** Returns the activity of a running compensation. Its id names the agent if another undo of the step was running. */
export function findPendingUndo(
  pending: readonly PendingStep[],
  { step, agent }: StackEntry,
): PendingStep | undefined {
  const find = (id: string): PendingStep | undefined => pending.find((one) => one.step === id);
  return find(`${undoStep(step)}/${agent}`) ?? find(undoStep(step));
}

export function contextOfPending(
  { options: { namespace } }: Client,
  workflowId: string,
  { activityId }: PendingActivity,
): ActivitySerializationContext {
  return { type: 'activity', namespace, workflowId, activityId: activityId ?? '', isLocal: false };
}

/** Returns the message of the last failed attempt, which can be encoded. */
export async function lastFailureOf(
  client: Client,
  workflowId: string,
  pending: PendingActivity,
): Promise<string | undefined> {
  return (await lastError(client, workflowId, pending)).message ?? undefined;
}

async function lastError(
  client: Client,
  workflowId: string,
  pending: PendingActivity,
): Promise<{ readonly message?: string | null | undefined; readonly stack?: string | null | undefined }> {
  const lastFailure = pending.lastFailure && unwrapRetriedFailure(pending.lastFailure);
  if (!lastFailure?.encodedAttributes)
    return { message: lastFailure?.message, stack: lastFailure?.stackTrace };
  const context = contextOfPending(client, workflowId, pending);
  const { loadedDataConverter } = client.options;
  return (await decodeOptionalFailureToOptionalError(loadedDataConverter, lastFailure, context)) ?? {};
}

function partsOf({ activityId }: PendingActivity): string[] {
  return (activityId ?? '').split('/');
}

/** Step ids by their hash. Commands poll the pending steps, and would otherwise read the history each time. */
let knownNames = new Map<string, string>();
const KNOWN_MAXIMUM = 10_000;

/** Returns the step ids for the hashes in the ids of `pending`. */
async function stepNames(
  client: Client,
  { workflowId, runId }: WorkflowExecutionDescription,
  pending: readonly PendingActivity[],
): Promise<ReadonlyMap<string, string>> {
  if (knownNames.size > KNOWN_MAXIMUM) knownNames = new Map();
  const names = knownNames;
  const parts = pending.filter(({ activityType }) => activityType?.name !== LOCK_ACTIVITY).flatMap(partsOf);
  if (parts.every((part) => !isOpaqueName(part) || names.has(part))) return names;
  for await (const fact of readFacts(client, workflowId, { firstRunId: runId, lastRunId: runId })) {
    if (fact.kind !== 'activityScheduled') continue;
    // The id of an undo may end with the name of an agent.
    names.set(opaqueName(fact.activityType), fact.activityType);
    const [envelope] = fact.input;
    if (isEnvelope(envelope)) for (const part of envelope.step.split('/')) names.set(opaqueName(part), part);
  }
  return names;
}
