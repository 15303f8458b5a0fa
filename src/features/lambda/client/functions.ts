/**
 * Registers an AWS Lambda function as a version of the cadre's worker deployment. Temporal then invokes it
 * whenever the cadre has work.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { type Client, ScheduleAlreadyRunning, isGrpcServiceError } from '@temporalio/client';
import { defaultPayloadConverter } from '@temporalio/common';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { SWEEP_WORKFLOW, taskQueue } from '../../../core/naming/names';
import { GRPC_STATUS, hasStatus } from '../../../client/connection/grpc-status';
import { type Queue, type Version, readVersionQueues } from '../../../client/deployment/versions';
import { waitForWorkers } from '../../../client/deployment/wait-for-workers';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { type RemovedVersions, removeUnusedVersions } from './remove-versions';
import { versionLimitError } from './version-limit';
import { COOL_OFF } from '../core/invocation-times';

export interface FunctionOptions {
  /** ARN of a published version of the function, such as `arn:aws:lambda:eu-central-1:123456789012:function:shop:7`. */
  readonly arn: string;
  /** ARN of the role with which Temporal invokes the function. */
  readonly role?: string;
  /** External ID that the role requires. */
  readonly externalId?: string;
  /** Name of the worker deployment. Default: the name of the cadre. */
  readonly deployment?: string;
  /**
   * Build id of the version. Default: the version in the ARN. If you use another one, also set it as
   * `TEMPORAL_WORKER_BUILD_ID` of the function.
   */
  readonly buildId?: string;
  /** Time in ms within which the function must first ask for work. Default 60,000. */
  readonly timeout?: number;
}

export interface DeployedFunction extends RemovedVersions {
  readonly deployment: string;
  readonly buildId: string;
  /** Task queues that the function serves. */
  readonly queues: readonly string[];
}

const ARN = /^arn:aws[\w-]*:lambda:[\w-]+:\d{12}:function:[\w-]{1,64}:(\d+)$/;
const LOOK_INTERVAL = 250;
/** The version's only scaling group. */
const GROUP = 'all';
const SCALING = { scale_up_cooloff_ms: COOL_OFF };
/** Time without a new queue, in ms, after which the list of the function's queues is complete. */
const SETTLED_AFTER = 1000;

/**
 * Makes Temporal invoke a function for the tasks of `cadre`. New tasks use it as soon as it has asked for
 * work. First deletes the deployment's unused versions. Throws InputInvalid and VersionLimitReached. Throws
 * DeploymentFailed if the server cannot invoke functions, or if the function does not start.
 */
export async function deployFunction(
  client: Client,
  cadre: string,
  { arn, role, externalId, timeout = 60_000, ...named }: FunctionOptions,
): Promise<DeployedFunction> {
  const version = functionVersion(arn);
  const deployment = named.deployment ?? cadre;
  const buildId = named.buildId ?? version;
  const details = {
    arn,
    ...omitUndefined({ role, role_external_id: externalId }),
  };
  const removal = await removeUnusedVersions(client, deployment, buildId);
  const earlier = await readVersionQueues(client, { deployment, buildId });
  await createVersion(client, { deployment, buildId }, details);
  await requireAnswer(client, { deployment, buildId }, earlier, timeout);
  const queues = await registeredQueues(client, { deployment, buildId }, timeout);
  await client.workflowService.setWorkerDeploymentCurrentVersion({
    namespace: client.options.namespace,
    deploymentName: deployment,
    buildId,
    identity: client.options.identity,
    // An earlier version may have served more queues. No worker polls while there is no work.
    ignoreMissingTaskQueues: true,
    allowNoPollers: true,
  });
  if (queues.includes(taskQueue(cadre))) await scheduleSweep(client, cadre);
  return { deployment, buildId, queues, ...removal };
}

const SWEEP_INTERVAL = '1 hour';

/**
 * Schedules a regular sweep for terminated tasks. Other workers sweep when they start, but functions start
 * too often for that.
 */
async function scheduleSweep(client: Client, cadre: string): Promise<void> {
  const scheduleId = `${cadre}.sweep`;
  try {
    await client.schedule.create({
      scheduleId,
      spec: { intervals: [{ every: SWEEP_INTERVAL }] },
      policies: { overlap: 'SKIP', catchupWindow: '1 minute' },
      action: {
        type: 'startWorkflow',
        workflowType: SWEEP_WORKFLOW,
        workflowId: scheduleId,
        taskQueue: taskQueue(cadre),
        args: [],
      },
    });
  } catch (error) {
    if (!(error instanceof ScheduleAlreadyRunning)) throw error;
  }
}

/**
 * Returns the version number in `arn`. Throws InputInvalid if there is none: an ARN without a version may
 * point to different code later, but tasks must stay on the code on which they started.
 */
export function functionVersion(arn: string): string {
  const [, version] = ARN.exec(arn) ?? [];
  if (version !== undefined) return version;
  const expected =
    'the ARN of a published version, which ends with its number, such as `...:function:shop:7`';
  throw inputInvalid('`arn`', expected, arn);
}

/** Creates the version, or sets the function of an existing version. Temporal then invokes the function. */
async function createVersion(
  client: Client,
  { deployment, buildId }: Version,
  details: object,
): Promise<void> {
  const { workflowService } = client;
  const { namespace, identity } = client.options;
  const deploymentVersion = { deploymentName: deployment, buildId };
  const request = { namespace, identity, requestId: randomUUID() };
  const group = {
    provider: { type: 'aws-lambda', details: defaultPayloadConverter.toPayload(details) },
    scaler: { type: 'no-sync', details: defaultPayloadConverter.toPayload(SCALING) },
  };
  const isThere = (error: unknown): true => {
    if (hasStatus(error, GRPC_STATUS.alreadyExists)) return true;
    throw error;
  };
  try {
    await workflowService.createWorkerDeployment({ ...request, deploymentName: deployment }).catch(isThere);
    const computeConfig = { scalingGroups: { [GROUP]: group } };
    const created = await workflowService
      .createWorkerDeploymentVersion({ ...request, deploymentVersion, computeConfig })
      .catch(isThere);
    // If the first invocation of a version failed, Temporal does not invoke it again until its function is
    // set again.
    if (created !== true) return;
    await workflowService.updateWorkerDeploymentVersionComputeConfig({
      ...request,
      deploymentVersion,
      computeConfigScalingGroups: { [GROUP]: { scalingGroup: group } },
    });
  } catch (error) {
    if (!isGrpcServiceError(error)) throw error;
    const limit = await versionLimitError(client, { deployment, buildId }, error);
    if (limit !== undefined) throw limit;
    const message = hasStatus(error, GRPC_STATUS.unimplemented)
      ? 'The Temporal server cannot invoke functions: Temporal 1.31 or newer can, with its worker controller turned on'
      : `Temporal could not invoke the function: ${error.details}`;
    throw new CadreError('DeploymentFailed', message, { cause: error });
  }
}

/**
 * A version that was deployed before keeps its queues, even if its function no longer starts. Throws DeploymentFailed
 * unless the function answers on one of them.
 */
async function requireAnswer(
  client: Client,
  version: Version,
  queues: readonly Queue[],
  timeout: number,
): Promise<void> {
  const queue = queues.find(({ kind }) => kind === 'workflow') ?? queues[0];
  if (queue === undefined) return;
  const silent = await waitForWorkers(client, version, [queue], Date.now() + timeout);
  if (silent.length > 0) throw notStarted(timeout);
}

/** Returns the task queues that the function has polled. */
async function registeredQueues(client: Client, version: Version, timeout: number): Promise<string[]> {
  const end = Date.now() + timeout;
  let queues: string[] = [];
  for (let changedAt = Date.now(); Date.now() < end; await delay(LOOK_INTERVAL)) {
    const now = await queuesOf(client, version);
    if (now.length > queues.length) [queues, changedAt] = [now, Date.now()];
    else if (queues.length > 0 && Date.now() - changedAt >= SETTLED_AFTER) return queues;
  }
  if (queues.length > 0) return queues;
  throw notStarted(timeout);
}

function notStarted(timeout: number): CadreError {
  return new CadreError(
    'DeploymentFailed',
    `Temporal invoked the function, but it did not ask for work within ${timeout / 1000} s`,
  );
}

async function queuesOf(client: Client, version: Version): Promise<string[]> {
  return [...new Set((await readVersionQueues(client, version)).map(({ name }) => name))].sort();
}
