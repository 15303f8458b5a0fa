/**
 * The versions of a cadre's emulated function. Their code is in the data folder.
 *
 * 1. A version never changes. New code gets the next number, and running tasks stay on their version.
 * 2. The code of a version is kept as long as the server knows the version, even if nothing runs.
 */
import { readdirSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Client } from '@temporalio/client';
import { type DeployedFunction, deployFunction } from '../client/functions';
import { GRPC_STATUS, hasStatus } from '../../../client/connection/grpc-status';
import { temporal } from '@temporalio/proto';
import type { LambdaEmulator } from '../../../testing';
import { CODE_FOLDER, type FunctionCode, readCode } from './function-code';
import { omitUndefined } from '../../../core/values/omit-undefined';

/**
 * Time limit of an invocation in seconds, as recommended in the docs. An invocation ends earlier if there is
 * no more work.
 */
const TIMEOUT = 600;
/** Time in ms within which the function must first ask for work. */
const PATIENCE = 30_000;

export class FunctionVersions {
  /** Reason for the next invocation of a version, if it is not new work. */
  private readonly reasons = new Map<string, string>();

  /** `folder` has the code of all versions of `cadre`. `environment` has the variables of the function. */
  constructor(
    private readonly client: Client,
    private readonly emulator: LambdaEmulator,
    readonly cadre: string,
    private readonly folder: string,
    private readonly environment: Readonly<Record<string, string>>,
  ) {}

  /**
   * Makes new tasks use the code in `written`, which is moved to its version. Returns that version. If the
   * current version has the same code, returns the current one, unless `anew` is true.
   */
  async deploy(written: string, { digest }: FunctionCode, anew = false): Promise<DeployedFunction> {
    const { numbers, current } = await this.onServer();
    const isSame = current !== undefined && readCode(this.codeOf(current))?.digest === digest && !anew;
    const number = isSame ? current : Math.max(0, ...numbers, ...this.kept()) + 1;
    if (isSame) await rm(written, { recursive: true });
    else {
      await mkdir(this.folder, { recursive: true });
      await rename(written, this.codeOf(number));
    }
    if (!isSame) this.reasons.set(String(number), `version ${number}, which is new`);
    await this.serve(number, number);
    const arn = this.emulator.arn(this.nameOf(number));
    return deployFunction(this.client, this.cadre, { arn, timeout: PATIENCE });
  }

  /**
   * Makes the versions of earlier runs available again. If the code of a version is missing, it uses the code
   * of `latest`. Removes the code of versions that the server no longer knows.
   */
  async resume(latest: string): Promise<void> {
    const { numbers } = await this.onServer();
    for (const number of this.kept()) {
      if (!numbers.includes(number)) await rm(this.codeOf(number), { recursive: true });
    }
    const before = numbers.filter((number) => String(number) !== latest);
    for (const number of before)
      await this.serve(number, readCode(this.codeOf(number)) === undefined ? Number(latest) : number);
    for (const number of await this.invokeWaiting()) this.reasons.set(String(number), 'tasks from before');
  }

  /** Must be called when an invocation of the current version begins. */
  async began(current: string): Promise<void> {
    const others = await this.invokeWaiting();
    if (others.length > 0) this.reasons.set(current, 'a task of an earlier version');
  }

  /** Returns the reason for the invocation of `version`, if it is not new work. Returns it only once. */
  takeReason(version: string): string | undefined {
    const reason = this.reasons.get(version);
    this.reasons.delete(version);
    return reason;
  }

  /**
   * Invokes all idle versions with waiting tasks, and returns them. The server does not do this for tasks
   * that were waiting when it started. Before version 1.32, it invokes the current version for tasks of other
   * versions (https://github.com/temporalio/temporal/pull/10670).
   */
  private async invokeWaiting(): Promise<readonly number[]> {
    const { open } = await this.onServer();
    const running = new Set(
      this.emulator.invocations.filter(({ ended }) => ended === undefined).map(({ version }) => version),
    );
    const idle = open.filter((number) => !running.has(String(number)));
    const backlogs = await Promise.all(idle.map((number) => this.hasBacklog(number)));
    const waiting = idle.filter((_, index) => backlogs[index]);
    // If the invocation fails, its own line reports this.
    for (const number of waiting) void this.emulator.invoke(this.nameOf(number)).catch(() => undefined);
    return waiting;
  }

  private async hasBacklog(number: number): Promise<boolean> {
    const { workflowService, options } = this.client;
    const { versionTaskQueues } = await workflowService.describeWorkerDeploymentVersion({
      namespace: options.namespace,
      deploymentVersion: { deploymentName: this.cadre, buildId: String(number) },
      reportTaskQueueStats: true,
    });
    return (versionTaskQueues ?? []).some(({ stats }) => Number(stats?.approximateBacklogCount ?? 0) > 0);
  }

  private async serve(number: number, code: number): Promise<void> {
    await this.emulator.deploy(this.nameOf(number), {
      handler: join(__dirname, 'function.js'),
      timeout: TIMEOUT,
      environment: { ...this.environment, [CODE_FOLDER]: this.codeOf(code) },
    });
  }

  private nameOf(number: number): string {
    return `${this.cadre}:${number}`;
  }

  private codeOf(number: number): string {
    return join(this.folder, String(number));
  }

  /** Returns the versions whose code is in the folder. */
  private kept(): number[] {
    try {
      return readdirSync(this.folder).map(Number);
    } catch {
      return [];
    }
  }

  /** Returns the versions that the server knows. `open` are those that may have tasks. */
  private async onServer(): Promise<{
    readonly numbers: readonly number[];
    readonly open: readonly number[];
    readonly current?: number;
  }> {
    const { workflowService, options } = this.client;
    const request = { namespace: options.namespace, deploymentName: this.cadre };
    const { workerDeploymentInfo: info } = await workflowService
      .describeWorkerDeployment(request)
      .catch((error: unknown) => {
        if (hasStatus(error, GRPC_STATUS.notFound)) return { workerDeploymentInfo: undefined };
        throw error;
      });
    const versions = (info?.versionSummaries ?? []).map(({ deploymentVersion, status }) => ({
      number: Number(deploymentVersion?.buildId),
      status,
    }));
    const current = versions.find(
      ({ status }) => status === STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_CURRENT,
    )?.number;
    return {
      numbers: versions.map(({ number }) => number),
      open: versions
        .filter(({ status }) => status !== STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_DRAINED)
        .map(({ number }) => number),
      ...omitUndefined({ current }),
    };
  }
}

const STATUS = temporal.api.enums.v1.WorkerDeploymentVersionStatus;
