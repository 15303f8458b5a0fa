import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { omitUndefined } from '../../core/values/omit-undefined';
import { tsToMs } from '../../core/time/sdk-time';
import { describeMachine } from '../../util/machine';

/** Maximum time in ms since the last poll of a running worker. A long poll lasts a minute. */
export const POLLER_MAXIMUM_AGE = 70_000;

export const QUEUE_TYPES = {
  workflow: temporal.api.enums.v1.TaskQueueType.TASK_QUEUE_TYPE_WORKFLOW,
  activity: temporal.api.enums.v1.TaskQueueType.TASK_QUEUE_TYPE_ACTIVITY,
} as const;

/** A worker that polls a queue. */
export interface Poller {
  readonly identity: string;
  /** Milliseconds since its last poll. */
  readonly age: number;
  /** Build id of the worker's deployment. Absent if it has none. */
  readonly version?: string;
  /** Name of that deployment. */
  readonly deployment?: string;
}

/**
 * Returns the workers that polled `queue` within the last 70 s, and the number of waiting tasks. Rejects if
 * the server does not report them.
 */
export async function describeQueue(
  client: Client,
  queue: string,
  kind: 'workflow' | 'activity',
): Promise<{ pollers: Poller[]; backlog?: number }> {
  const response = await client.workflowService.describeTaskQueue({
    namespace: client.options.namespace,
    taskQueue: { name: queue },
    taskQueueType: QUEUE_TYPES[kind],
    reportStats: true,
  });
  const now = Date.now();
  const pollers = (response.pollers ?? [])
    .map(({ identity, lastAccessTime, deploymentOptions }) => ({
      identity: identity ?? '',
      age: Math.max(0, now - tsToMs(lastAccessTime)),
      ...(isVersioned(deploymentOptions)
        ? { version: deploymentOptions?.buildId ?? '', deployment: deploymentOptions?.deploymentName ?? '' }
        : {}),
    }))
    .filter(({ age }) => age <= POLLER_MAXIMUM_AGE);
  const backlog = response.stats?.approximateBacklogCount;
  return { pollers, ...(backlog === undefined || backlog === null ? {} : { backlog: Number(backlog) }) };
}

/** Returns the version on which new workflows of `queue` start. Undefined if workers without a version get them. */
export async function currentVersion(
  client: Client,
  queue: string,
  kind: keyof typeof QUEUE_TYPES = 'workflow',
): Promise<temporal.api.deployment.v1.IWorkerDeploymentVersion | undefined> {
  const { versioningInfo } = await client.workflowService.describeTaskQueue({
    namespace: client.options.namespace,
    taskQueue: { name: queue },
    taskQueueType: QUEUE_TYPES[kind],
  });
  return versioningInfo?.currentDeploymentVersion ?? undefined;
}

function isVersioned(
  options: temporal.api.deployment.v1.IWorkerDeploymentOptions | null | undefined,
): boolean {
  const { WORKER_VERSIONING_MODE_VERSIONED } = temporal.api.enums.v1.WorkerVersioningMode;
  return options?.workerVersioningMode === WORKER_VERSIONING_MODE_VERSIONED;
}

/**
 * Returns the workers that poll `queue` for workflows. Leaves out workers on this machine whose process has
 * ended.
 */
export async function livePollers(client: Client, queue: string): Promise<Poller[]> {
  const { pollers } = await describeQueue(client, queue, 'workflow');
  return pollers.filter(({ identity }) => !isGone(identity));
}

/** Returns true for a worker on this machine whose process has ended. */
export function isGone(identity: string): boolean {
  const parsed = parseIdentity(identity);
  if (parsed === undefined || !isOnThisMachine(parsed)) return false;
  const { processTable, host, pid } = parsed;
  // An earlier release names only its host, and many machines have the name `localhost`.
  const isVisible =
    processTable === undefined ? host !== 'localhost' : processTable === describeMachine().processTable;
  return isVisible && !isAlive(pid);
}

/** Compares the host name, and the machine's id if the worker has one. */
export function isOnThisMachine({ host, machine }: Pick<WorkerIdentity, 'host' | 'machine'>): boolean {
  const here = describeMachine();
  return host === here.host && (machine === undefined || machine === here.machine);
}

/** Returns the name of another machine for messages. It has the id if this machine has the same host name. */
export function formatMachine({ host, machine }: Pick<WorkerIdentity, 'host' | 'machine'>): string {
  return host === describeMachine().host ? `${host} (machine ${machine})` : host;
}

/** Suffix of a worker's identity on the leader's queue, if the worker makes decisions without an election. */
export const DECIDER = ' (decides)';

/** Returns the worker's identity without the suffix {@link DECIDER}. */
export function workerOf({ identity }: Pick<Poller, 'identity'>): string {
  return identity.endsWith(DECIDER) ? identity.slice(0, -DECIDER.length) : identity;
}

/** The parts of a Cadre worker's identity. */
export interface WorkerIdentity {
  readonly pid: number;
  readonly host: string;
  readonly build: string;
  /** Id of the worker's machine. Absent for workers up to version 0.8.0, like the next three parts. */
  readonly machine?: string;
  /** Id of the table in which `pid` is valid. */
  readonly processTable?: string;
  /** Start of the id of the worker's store. Absent if the worker ignores the team's record. */
  readonly store?: string;
  /** Present if `cadre dev` replaces the worker after each change. */
  readonly isDev?: true;
  /** Hash of the worker's agents. Absent for workers of version 0.1.0. */
  readonly team?: string;
  /** Absent for workers up to version 0.7.0. */
  readonly generation?: number;
}

/**
 * Returns `pid@host/build:mMACHINE:pTABLE:sSTORE/team/gGENERATION`. New parts belong behind the build, because version
 * 0.8.0 must still read the host, the team and the generation.
 */
export function formatIdentity(parts: WorkerIdentity): string {
  const { pid, host, build, machine, processTable, store, isDev, team, generation } = parts;
  const tags = [machine && `m${machine}`, processTable && `p${processTable}`, store && `s${store}`];
  const tagged = [build, ...tags, isDev && 'dev'].filter(Boolean).join(':');
  return `${pid}@${host}/${tagged}/${team}/g${generation}`;
}

/** Parses the identity of a Cadre worker of any release. Returns undefined for other workers. */
export function parseIdentity(identity: string): WorkerIdentity | undefined {
  const [, pid, host, tagged, team, digits] =
    /^(\d+)@([^/]*)\/([^/]+)(?:\/(.+?)(?:\/g(\d+))?)?$/.exec(workerOf({ identity })) ?? [];
  if (pid === undefined || host === undefined || tagged === undefined) return undefined;
  const [build = '', ...tags] = tagged.split(':');
  const readTag = (letter: string): string | undefined => tags.find((tag) => tag[0] === letter)?.slice(1);
  const optional = {
    machine: readTag('m'),
    processTable: readTag('p'),
    store: readTag('s'),
    isDev: tags.includes('dev') || undefined,
    team,
    generation: digits === undefined ? undefined : Number(digits),
  };
  return { pid: Number(pid), host, build, ...omitUndefined(optional) };
}

/** Returns the part of a store's id that an identity carries. */
export function shortenStoreId(id: string): string {
  return id.replace(/\W/g, '').slice(0, 8);
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // EPERM: the process exists, but belongs to another user.
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
