/** Finds out until when workers of 0.7.0 or earlier have served a team. They do not read the team's record. */
import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { taskQueue } from '../../core/naming/names';
import { tsToMs } from '../../core/time/sdk-time';
import { currentVersion, describeQueue, isGone, parseIdentity } from '../deployment/queue';
import { type VersionSummary, versionSummaries } from '../deployment/versions';
import { describeTeamRecord } from './team-record';

const STATUS = temporal.api.enums.v1.WorkerDeploymentVersionStatus;

export interface Upgrade {
  /** Time in ms since 1970 after which no earlier worker has worked. Infinity while one may still work. */
  readonly endedAt: number;
  /** True if earlier workers may still get new tasks. */
  readonly startsEarlierTasks: boolean;
}

const NOT_BEGUN: Upgrade = { endedAt: Infinity, startsEarlierTasks: true };

/** Returns undefined if the server has no schedules. */
export async function readUpgrade(client: Client, cadre: string): Promise<Upgrade | undefined> {
  const described = await describeTeamRecord(client, cadre);
  if (described === undefined) return undefined;
  const { record } = described;
  const createdAt = record?.firstCreatedAt ?? described.createdAt;
  if (record === undefined || createdAt === undefined) return NOT_BEGUN;
  if (record.generation !== undefined)
    return { endedAt: record.tookOverAt ?? createdAt, startsEarlierTasks: false };
  const { deploymentName } = (await currentVersion(client, taskQueue(cadre))) ?? {};
  // Workers without a version get the tasks, and none of this release has taken over.
  if (!deploymentName) return NOT_BEGUN;
  const upgrade = describeVersions(await versionSummaries(client, deploymentName), createdAt);
  if (!record.hadUnversionedWorkers || upgrade.endedAt === Infinity) return upgrade;
  // Temporal does not record when they have stopped, and a batch saves its rows until then.
  return { ...upgrade, endedAt: (await hasUnversionedWorkers(client, cadre)) ? Infinity : Date.now() };
}

/** Returns true if a worker of 0.7.0 or earlier runs without a version. */
export async function hasUnversionedWorkers(client: Client, cadre: string): Promise<boolean> {
  const { pollers } = await describeQueue(client, taskQueue(cadre), 'activity');
  return pollers.some(({ identity, version }) => {
    const parsed = parseIdentity(identity);
    const isEarlier = parsed !== undefined && parsed.generation === undefined;
    return isEarlier && version === undefined && !isGone(identity);
  });
}

/** A worker of this release creates the record before it polls, so a version that got tasks before that is earlier. */
function describeVersions(versions: readonly VersionSummary[], recordedAt: number): Upgrade {
  const used = versions.filter(({ firstActivationTime }) => firstActivationTime);
  const earlier = used.filter((version) => readActivation(version) < recordedAt);
  const firstLater = Math.min(...used.map(readActivation).filter((time) => time >= recordedAt));
  const getsTasks = ({ status }: VersionSummary): boolean =>
    status === STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_CURRENT ||
    status === STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_RAMPING;
  return {
    endedAt: Math.max(firstLater, ...earlier.map(readEnd)),
    startsEarlierTasks: earlier.some(getsTasks),
  };
}

function readActivation({ firstActivationTime }: VersionSummary): number {
  return tsToMs(firstActivationTime);
}

/** Returns the time at which Temporal has found that no task needs the version, or Infinity. */
function readEnd({ status, drainageInfo }: VersionSummary): number {
  const time = drainageInfo?.lastChangedTime;
  return status === STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_DRAINED && time ? tsToMs(time) : Infinity;
}
