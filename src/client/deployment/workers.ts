import type { Client } from '@temporalio/client';
import { CadreError, inputInvalid } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { reportLostServer } from '../connection/lost-server';
import { type DeployedWorkers, deployWorkers } from './deploy-workers';
import { type OldVersions, readOldVersions } from './old-versions';
import { type Version, readRouting } from './versions';

export interface DeployWorkersOptions {
  /** Name of the worker deployment. */
  readonly deployment: string;
  /** The version to make current. */
  readonly buildId: string;
  /** Time in ms to wait for its workers, from 1,000 to 3,600,000. Default 120,000. */
  readonly timeout?: number | undefined;
  /** The pools of the version's agents. Default: the pools of the current version. */
  readonly pools?: readonly string[] | undefined;
  /** True if the workers elect a leader, whose queue then has no version. Default false. */
  readonly elected?: boolean | undefined;
}

/** The current version of a deployment, and which other versions can stop. */
export interface WorkerVersions extends Version, OldVersions {}

const DEFAULT_DEPLOY_TIMEOUT = 120_000;
/** Time limit in ms for all requests after the wait for workers. */
const SERVER_TIME_LIMIT = 60_000;

/** The versions of a team's long-running workers. */
export class Workers {
  constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {}

  /**
   * Makes a version current as soon as its workers answer on all queues. Throws InputInvalid. Throws DeploymentFailed
   * if they do not answer in time, or if another version becomes current during the wait.
   */
  async deploy(options: DeployWorkersOptions): Promise<DeployedWorkers> {
    const deployment = readName(options, 'deploy', 'deployment');
    const buildId = readName(options, 'deploy', 'buildId');
    refuseUnknownOptions('workers.deploy', options, {
      deployment: true,
      buildId: true,
      timeout: true,
      pools: true,
      elected: true,
    });
    const { timeout = DEFAULT_DEPLOY_TIMEOUT, pools, elected = false } = options;
    if (!(Number.isFinite(timeout) && timeout >= 1000 && timeout <= 3_600_000))
      throw inputInvalid('`timeout`', 'milliseconds from 1,000 to 3,600,000', timeout);
    if (pools !== undefined && !(Array.isArray(pools) && pools.every((pool) => typeof pool === 'string')))
      throw inputInvalid('`pools`', 'a list of names', pools);
    if (typeof elected !== 'boolean') throw inputInvalid('`elected`', 'true or false', elected);
    const { client, cadre } = this;
    return client.withDeadline(Date.now() + timeout + SERVER_TIME_LIMIT, () =>
      deployWorkers(client, { cadre, pools, elected }, { deployment, buildId }, timeout),
    );
  }

  /** Returns which versions can stop. Changes nothing. Throws InputInvalid, also if the deployment has no current version. */
  async check(options: Pick<DeployWorkersOptions, 'deployment'>): Promise<WorkerVersions> {
    const deployment = readName(options, 'check', 'deployment');
    refuseUnknownOptions('workers.check', options, { deployment: true });
    const { client, cadre } = this;
    return client.withDeadline(Date.now() + SERVER_TIME_LIMIT, async () => {
      const { current: buildId } = await readRouting(client, deployment);
      if (buildId === undefined) {
        throw new CadreError(
          'InputInvalid',
          `Expected a deployment with a current version, got "${deployment}", which has none: check its name and the namespace, or deploy a version first`,
        );
      }
      return { deployment, buildId, ...(await readOldVersions(client, cadre, { deployment, buildId })) };
    });
  }
}

reportLostServer(Workers);

function readName(options: unknown, method: string, field: keyof Version): string {
  if (!isRecord(options))
    throw inputInvalid(`the options of \`workers.${method}\``, `an object with \`${field}\``, options);
  const name = options[field];
  if (typeof name !== 'string' || !/^\S+$/.test(name)) throw inputInvalid(`\`${field}\``, 'a word', name);
  return name;
}
