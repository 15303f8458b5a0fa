/** Worker deployment versions, with which Temporal keeps tasks on the code on which they started. */
import type { WorkerOptions } from '@temporalio/worker';
import { CadreError, inputInvalid } from '../core/errors/failures';
import { PROBE_ACTIVITY } from '../core/naming/names';

/** A version of a worker deployment. */
export interface Deployment {
  /** Name of the deployment, such as `shop`. All workers of the cadre must use the same name. */
  readonly name: string;
  /** Identifies the code, such as a commit or an image tag. */
  readonly buildId: string;
}

/** Makes a worker run without a version, whatever the environment says. */
export const NO_DEPLOYMENT: Deployment = { name: '', buildId: '' };

/** Without this activity, a worker answers the probe of a deployment with an error, which it also logs. */
export const PROBE_ACTIVITIES: Readonly<Record<string, () => Promise<void>>> = {
  [PROBE_ACTIVITY]: (): Promise<void> => Promise.resolve(),
};

/** Temporal uses `.` and `:` as separators, so a name must not contain them. */
const NAME = /^[^.:\s]{1,200}$/;
const BUILD_ID = /^\S{1,200}$/;

/**
 * Returns the deployment in `given`, or the one that `TEMPORAL_DEPLOYMENT_NAME` and
 * `TEMPORAL_WORKER_BUILD_ID` set, or undefined. Throws InputInvalid if the name or the build id is missing,
 * or if Temporal does not accept it.
 */
export function deploymentOf(given: Partial<Deployment> = {}): Deployment | undefined {
  if (given === NO_DEPLOYMENT) return undefined;
  const name = given.name ?? (process.env['TEMPORAL_DEPLOYMENT_NAME'] || undefined);
  const buildId = given.buildId ?? (process.env['TEMPORAL_WORKER_BUILD_ID'] || undefined);
  if (name === undefined && buildId === undefined) return undefined;
  if (name === undefined || buildId === undefined) {
    const [there, missing] = name === undefined ? ['build id', 'name'] : ['name', 'build id'];
    throw new CadreError(
      'InputInvalid',
      `Expected a deployment with a name and a build id, got a ${there} without a ${missing}: set TEMPORAL_DEPLOYMENT_NAME and TEMPORAL_WORKER_BUILD_ID`,
    );
  }
  if (!NAME.test(name)) throw inputInvalid('the name of the deployment', 'a word without "." and ":"', name);
  if (!BUILD_ID.test(buildId))
    throw inputInvalid('the build id', 'a word of at most 200 characters', buildId);
  return { name, buildId };
}

/** Returns the options of a worker whose tasks stay on its version. */
export function versioned(
  deployment: Deployment | undefined,
): Pick<WorkerOptions, 'workerDeploymentOptions'> {
  if (deployment === undefined) return {};
  const { name: deploymentName, buildId } = deployment;
  return {
    workerDeploymentOptions: {
      version: { deploymentName, buildId },
      useWorkerVersioning: true,
      defaultVersioningBehavior: 'PINNED',
    },
  };
}
