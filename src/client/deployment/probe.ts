/**
 * Sends a task without effects to one queue of one worker version, and reads whether a worker has answered it.
 * Probes use only what the workers of earlier releases have too.
 */
import { randomUUID } from 'node:crypto';
import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { PROBE_ACTIVITY, QUEUE_WORKFLOW } from '../../core/naming/names';
import { tsToMs } from '../../core/time/sdk-time';
import { GRPC_STATUS, hasStatus } from '../connection/grpc-status';
import type { Queue, Version } from './versions';

const { CommandType, VersioningBehavior, WorkerVersioningMode } = temporal.api.enums.v1;

/** Time in s after which the server ends a probe, also if its sender has crashed. */
export const PROBE_LIFETIME = 30;
/** Time limit in ms for the client to receive the first task of the probe's workflow. */
const POLL_TIME_LIMIT = 10_000;

export const PROBE_ACTIVITY_ID = 'probe';

export interface ProbeState {
  /** Time at which the probe started, on the server's clock. */
  readonly startedAt: number;
  /** Identity of the worker that has answered. A failure is an answer too. */
  readonly answeredBy: string | undefined;
  /** The encoded result of the activity. */
  readonly result: temporal.api.common.v1.IPayload[] | null | undefined;
}

/** Returns the id of the probe's workflow. Returns undefined if the server is not ready for it yet. */
export async function sendProbe(client: Client, version: Version, queue: Queue): Promise<string | undefined> {
  if (queue.kind === 'activity') return sendActivityProbe(client, version, queue.name);
  const options = makeOptions();
  const pinnedTo = { deploymentName: version.deployment, buildId: version.buildId };
  try {
    await client.workflow.start(QUEUE_WORKFLOW, {
      ...options,
      taskQueue: queue.name,
      versioningOverride: { pinnedTo },
    });
    return options.workflowId;
  } catch (error) {
    // The queue learns of a new version a moment after the version lists the queue.
    if (hasStatus(error, GRPC_STATUS.failedPrecondition)) return undefined;
    throw error;
  }
}

/** Like {@link sendProbe}. Without a version, the current workers of the queue get the probe. */
export async function sendActivityProbe(
  client: Client,
  version: Version | undefined,
  queue: string,
): Promise<string | undefined> {
  const options = makeOptions();
  const { workflowId } = options;
  await client.workflow.start(QUEUE_WORKFLOW, { ...options, taskQueue: workflowId });
  if (await scheduleActivity(client, version, workflowId, queue)) return workflowId;
  await endProbe(client, workflowId);
  return undefined;
}

/** Without an input, the workflow of a queue ends at once. Lists of tasks leave out its type. */
function makeOptions(): { workflowId: string; workflowExecutionTimeout: number } {
  return { workflowId: `cadre-probe-${randomUUID()}`, workflowExecutionTimeout: PROBE_LIFETIME * 1000 };
}

/**
 * Only a workflow can send an activity to a version. So the client handles the first task of the probe's workflow
 * itself, on a queue that no worker polls. It pins the workflow to the version, and schedules the activity.
 */
async function scheduleActivity(
  client: Client,
  version: Version | undefined,
  workflowId: string,
  queue: string,
): Promise<boolean> {
  const { workflowService } = client;
  const { namespace, identity } = client.options;
  const { taskToken } = await client.withDeadline(Date.now() + POLL_TIME_LIMIT, () =>
    workflowService.pollWorkflowTaskQueue({ namespace, identity, taskQueue: { name: workflowId } }),
  );
  if (taskToken.length === 0) return false;
  const { ScheduleActivityTaskCommandAttributes } = temporal.api.command.v1;
  await workflowService.respondWorkflowTaskCompleted({
    namespace,
    identity,
    taskToken,
    ...(version && {
      versioningBehavior: VersioningBehavior.VERSIONING_BEHAVIOR_PINNED,
      deploymentOptions: {
        deploymentName: version.deployment,
        buildId: version.buildId,
        workerVersioningMode: WorkerVersioningMode.WORKER_VERSIONING_MODE_VERSIONED,
      },
    }),
    commands: [
      {
        commandType: CommandType.COMMAND_TYPE_SCHEDULE_ACTIVITY_TASK,
        scheduleActivityTaskCommandAttributes: ScheduleActivityTaskCommandAttributes.fromObject({
          activityId: PROBE_ACTIVITY_ID,
          activityType: { name: PROBE_ACTIVITY },
          taskQueue: { name: queue },
          scheduleToCloseTimeout: { seconds: PROBE_LIFETIME },
          retryPolicy: { maximumAttempts: 1 },
          // The probe must not wait behind a backlog.
          priority: { priorityKey: 1 },
        }),
      },
    ],
  });
  return true;
}

export async function readProbe(
  { workflowService, options: { namespace } }: Client,
  workflowId: string,
  { kind }: Queue,
): Promise<ProbeState> {
  const { history } = await workflowService.getWorkflowExecutionHistory({
    namespace,
    execution: { workflowId },
  });
  const events = history?.events ?? [];
  const answers = events.map((event) =>
    kind === 'workflow'
      ? (event.workflowTaskCompletedEventAttributes ?? event.workflowTaskFailedEventAttributes)
      : (event.activityTaskCompletedEventAttributes ?? event.activityTaskFailedEventAttributes),
  );
  return {
    startedAt: tsToMs(events[0]?.eventTime),
    answeredBy: answers.find(Boolean)?.identity ?? undefined,
    result: events.flatMap((event) => event.activityTaskCompletedEventAttributes ?? [])[0]?.result?.payloads,
  };
}

/** Never rejects, because the server also ends a probe at its time limit. */
export async function endProbe(client: Client, workflowId: string): Promise<void> {
  await client.workflow
    .getHandle(workflowId)
    .terminate('The probe is over')
    .catch(() => undefined);
}
