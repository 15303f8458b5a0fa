/**
 * Finds the workers that serve a team. Temporal lists only polls, and a worker does not poll while it has no free slot,
 * or while it finishes its steps. Such a worker shows only in the pending activities of open workflows.
 */
import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import {
  BUILT_IN_WORKFLOWS,
  breakersQueue,
  candidatesQueue,
  leaderQueue,
  poolQueue,
  taskQueue,
} from '../../core/naming/names';
import { tsToMs } from '../../core/time/sdk-time';
import { mapConcurrently } from '../../util/map-concurrently';
import { GRPC_STATUS, hasStatus, unlessNotFound } from '../connection/grpc-status';
import { NOT_A_SERVICE } from '../listing/listed';
import { POLLER_MAXIMUM_AGE, describeQueue, isGone, workerOf } from './queue';

const STATE = temporal.api.enums.v1.PendingActivityState;
const NOT_BUILT_IN = BUILT_IN_WORKFLOWS.map((type) => `WorkflowType != "${type}"`).join(' AND ');
const PAGE_SIZE = 1000;
/** Number of pages that a search reads of the team's workflows, and of the app's workflows on other queues. */
const PAGES = { own: 5, other: 1 };
const AT_ONCE = 16;

/** Explains to users why a stopped worker is still named. */
export const LISTED_AFTER_STOP = `A worker on another machine counts for ${POLLER_MAXIMUM_AGE / 1000} s after its last poll or heartbeat`;

export interface ActiveWorker {
  readonly identity: string;
  readonly hasVersion: boolean;
}

type Filter = (worker: ActiveWorker) => boolean;
type Workflow = temporal.api.workflow.v1.IWorkflowExecutionInfo;

/** Returns the pools of `agents`. Temporal does not list the queues of a team. */
export function listPools(agents: readonly { readonly pool?: string | undefined }[]): string[] {
  return [...new Set(agents.flatMap(({ pool }) => pool ?? []))];
}

export class ActiveWorkers {
  /** The workflows in which the last search has found a worker. The next one reads them first. */
  private busy: readonly Workflow[] = [];

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    private readonly pools: readonly string[],
  ) {}

  /**
   * Returns the sorted identities of the workers that match. If none of them polls, searches the open workflows until it
   * finds one. Leaves out workers on this machine whose process has ended.
   */
  async find(matches: Filter): Promise<string[]> {
    const counts: Filter = (worker) => matches(worker) && !isGone(worker.identity);
    const polling = (await this.listPollers()).filter(counts);
    const found = polling.length > 0 ? polling : await this.findBusy(counts);
    return [...new Set(found.map(({ identity }) => identity))].sort();
  }

  private async listPollers(): Promise<ActiveWorker[]> {
    const { client, cadre } = this;
    const pools = this.pools.map((pool) => poolQueue(cadre, pool));
    const ofActivities = [taskQueue(cadre), leaderQueue(cadre), candidatesQueue(cadre), ...pools];
    const described = await Promise.all([
      ...[taskQueue(cadre), breakersQueue(cadre)].map((queue) => describeQueue(client, queue, 'workflow')),
      ...ofActivities.map((queue) => describeQueue(client, queue, 'activity')),
    ]);
    const pollers = described.flatMap((queue) => queue.pollers);
    // A worker with a version polls the queues of an election without it.
    const versioned = new Set(pollers.filter(({ version }) => version !== undefined).map(workerOf));
    return pollers.map(workerOf).map((identity) => ({ identity, hasVersion: versioned.has(identity) }));
  }

  private async findBusy(counts: Filter): Promise<ActiveWorker[]> {
    for await (const workflows of this.listOpenWorkflows()) {
      const found = await mapConcurrently(workflows, AT_ONCE, async (workflow) =>
        (await this.listWorkersOf(workflow)).filter(counts),
      );
      this.busy = workflows.filter((_, index) => found[index]?.length !== 0);
      if (this.busy.length > 0) return found.flat();
    }
    return [];
  }

  /** Yields pages, newest first. The app's own workflows can call the team's agents from any queue. */
  private async *listOpenWorkflows(): AsyncGenerator<readonly Workflow[]> {
    const queue = taskQueue(this.cadre);
    yield this.busy;
    yield* this.listPages(`TaskQueue = "${queue}" AND ${NOT_A_SERVICE}`, PAGES.own);
    yield* this.listPages(`TaskQueue != "${queue}" AND ${NOT_BUILT_IN}`, PAGES.other);
  }

  private async *listPages(condition: string, pages: number): AsyncGenerator<readonly Workflow[]> {
    const { workflowService, options } = this.client;
    const query = `ExecutionStatus = "Running" AND ${condition}`;
    let nextPageToken: Uint8Array = new Uint8Array();
    for (let page = 0; page < pages; page += 1) {
      const request = { namespace: options.namespace, query, pageSize: PAGE_SIZE, nextPageToken };
      const listed = await workflowService.listWorkflowExecutions(request).catch((error: unknown) => {
        if (!hasStatus(error, GRPC_STATUS.unimplemented)) throw error;
      });
      if (listed === undefined) return;
      yield listed.executions;
      ({ nextPageToken } = listed);
      if (nextPageToken.length === 0) return;
    }
  }

  /** The activity of a dead worker stays started until its timeout, so only a recent sign of life counts. */
  private async listWorkersOf(workflow: Workflow): Promise<ActiveWorker[]> {
    const { workflowService, options } = this.client;
    const execution = { workflowId: workflow.execution?.workflowId ?? '' };
    const described = await workflowService
      .describeWorkflowExecution({ namespace: options.namespace, execution })
      .catch(unlessNotFound);
    return (described?.pendingActivities ?? []).flatMap((pending) => {
      const { state, lastWorkerIdentity: identity, lastStartedTime, lastHeartbeatTime } = pending;
      if (!identity || !lastStartedTime || state === STATE.PENDING_ACTIVITY_STATE_SCHEDULED) return [];
      const seenAt = Math.max(tsToMs(lastStartedTime), lastHeartbeatTime ? tsToMs(lastHeartbeatTime) : 0);
      const queue = pending.activityOptions?.taskQueue?.name ?? workflow.taskQueue ?? '';
      if (Date.now() - seenAt > POLLER_MAXIMUM_AGE || !this.isOwnQueue(queue)) return [];
      return [{ identity: workerOf({ identity }), hasVersion: Boolean(pending.lastDeploymentVersion) }];
    });
  }

  private isOwnQueue(queue: string): boolean {
    const { cadre } = this;
    return [taskQueue(cadre), leaderQueue(cadre)].includes(queue) || queue.startsWith(poolQueue(cadre, ''));
  }
}
