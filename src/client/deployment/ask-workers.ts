/** Asks a current worker of a team which agents and compensations it has. */
import type { Client } from '@temporalio/client';
import { failureInfo } from '../../core/errors/failure-info';
import { pollFor } from '../../util/waiting';
import { decodeArrayFromPayloads } from '../../util/sdk-internals/sdk-client';
import { hasFunction } from './awake';
import { PROBE_ACTIVITY_ID, endProbe, readProbe, sendActivityProbe } from './probe';
import { currentVersion, describeQueue, isGone } from './queue';

const ANSWER = { interval: 50, timeLimit: 10_000 };

/** The names of the worker's activities, or the reason why they are unknown. */
export type WorkerAnswer = { readonly activities: ReadonlySet<string> } | { readonly unknown: string };

/** Never rejects. Returns at once if no worker polls `queue`. */
export async function askCurrentWorkers(client: Client, queue: string): Promise<WorkerAnswer> {
  try {
    return await ask(client, queue);
  } catch (error) {
    return { unknown: `the request has failed (${failureInfo(error).type})` };
  }
}

async function ask(client: Client, queue: string): Promise<WorkerAnswer> {
  const [current, { pollers }] = await Promise.all([
    currentVersion(client, queue, 'activity'),
    describeQueue(client, queue, 'activity'),
  ]);
  const version = current && { deployment: current.deploymentName ?? '', buildId: current.buildId ?? '' };
  const isPolled = pollers.some((one) => one.version === version?.buildId && !isGone(one.identity));
  if (!isPolled && !(current && (await hasFunction(client, current))))
    return { unknown: version ? `no worker runs the current version ${version.buildId}` : 'no worker runs' };
  const workflowId = await sendActivityProbe(client, version, queue);
  if (workflowId === undefined) return { unknown: 'the server has not accepted the request' };
  try {
    const { answeredBy, result } = await pollFor(
      () => readProbe(client, workflowId, { name: queue, kind: 'activity' }),
      (state) => state.answeredBy !== undefined,
      ANSWER,
    );
    if (answeredBy === undefined)
      return { unknown: `no worker has answered in ${ANSWER.timeLimit / 1000} s` };
    const { loadedDataConverter, namespace } = client.options;
    const [names] = await decodeArrayFromPayloads(loadedDataConverter, result, {
      type: 'activity',
      namespace,
      workflowId,
      activityId: PROBE_ACTIVITY_ID,
      isLocal: false,
    });
    return Array.isArray(names)
      ? { activities: new Set(names as string[]) }
      : { unknown: 'the worker has not listed its activities' };
  } finally {
    await endProbe(client, workflowId);
  }
}
