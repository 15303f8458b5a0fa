/**
 * Decides whether a command that repairs may run a worker. A worker takes all work of its team, and this one has the
 * code and the settings of the local folder. So it may run only if nothing suggests that the team is in production.
 */
import type { Client } from '@temporalio/client';
import { currentVersion, describeQueue } from '../../client/deployment/queue';
import { describeRun } from '../../client/workflow-runs';
import { countOf } from '../../core/text/count-of';
import { failureInfo } from '../../core/errors/failure-info';
import { DEFAULT_CADRE, agentQueue, candidatesQueue, taskQueue } from '../../core/naming/names';
import { tsToMs } from '../../core/time/sdk-time';
import { pause, pollFor } from '../../util/waiting';
import type { Session } from '../session';
import { findPollingMachines, findRecordedMachines } from './other-machines';
import { idOf, listWork } from './raw-workflows';
import { type Obstacle, type Repair, formatNames } from './repair';
import { UnrelatedWork, findDueSchedules } from './unrelated-work';

/** Time in ms after which a new workflow normally appears in Temporal's lists. */
const LIST_DELAY = 1500;
/** The wait for a list that lags more, or for an outdated count of the backlog, in ms. */
const CATCH_UP = { interval: 500, timeLimit: 6000 };
/** Time in ms for which the checks of a running worker look back for work that has ended already. */
const LOOK_BACK = 60_000;
/** Time limit in ms of one check. */
const TIME_LIMIT = 30_000;
/** Number of repaired workflows, and of the team's latest ones, whose histories are searched for other machines. */
const HISTORIES_READ = 5;

export class RepairCheck {
  private readonly client: Client;
  private readonly queue: string;
  private readonly unrelated: UnrelatedWork;
  /** Workflows that start after this time are new. It is never before the server's last known time. */
  private beganAt = Date.now();

  /** `hasOwnServer`: this command has started the server, so other host names are earlier names of this machine. */
  constructor(
    private readonly session: Pick<Session, 'client' | 'config'>,
    private readonly repair: Repair,
    private readonly hasOwnServer = false,
  ) {
    this.client = session.client.temporal;
    this.queue = taskQueue(session.config.cadre);
    this.unrelated = new UnrelatedWork(this.client, this.queue, repair);
  }

  /** Returns the reasons to start no worker. Never rejects. */
  async beforeStart(): Promise<Obstacle[]> {
    const listed = pause(LIST_DELAY, undefined);
    const first = await this.check(() => [
      this.checkTeam(),
      this.checkHistories(),
      this.checkVersions(),
      this.checkBacklog(),
    ]);
    if (first.length === 0) await listed;
    const rest = await this.check(() => [this.checkPollers(), this.checkWork(), this.checkSchedules()]);
    return [...new Map([...first, ...rest].map((one) => [one.type, one])).values()];
  }

  /** Returns the reasons to stop the worker that was started. Never rejects. */
  whileRunning(): Promise<Obstacle[]> {
    const since = Math.max(this.beganAt, Date.now() - LOOK_BACK);
    return this.check(() => [this.checkPollers(), this.checkWork(since), this.checkSchedules()]);
  }

  private async check(start: () => Promise<Obstacle | undefined>[]): Promise<Obstacle[]> {
    const failed = (error: unknown): Obstacle => ({
      type: 'checkFailed',
      message: `The check for other work and other workers has failed: ${failureInfo(error).message}`,
    });
    const found = await this.client.withDeadline(Date.now() + TIME_LIMIT, () =>
      Promise.all(start().map((check) => check.catch(failed))),
    );
    return found.filter((one) => one !== undefined);
  }

  private repaired(): string[] {
    const { ids = [], ended = [] } = this.repair;
    return [...ids.slice(0, HISTORIES_READ), ...ended.slice(0, HISTORIES_READ)];
  }

  private async checkTeam(): Promise<Obstacle | undefined> {
    const { cadre, file } = this.session.config;
    const runs = await Promise.all(this.repaired().map((id) => describeRun(this.client, id)));
    const other = runs.find((run) => run !== undefined && run.queue !== this.queue);
    if (other !== undefined)
      return { type: 'otherTeam', message: `${other.id} belongs to the team "${other.queue}"` };
    if (file !== undefined || cadre === DEFAULT_CADRE) return undefined;
    return { type: 'noConfiguration', message: `This folder has no configuration of the team "${cadre}"` };
  }

  private async checkHistories(): Promise<Obstacle | undefined> {
    const latest: string[] = [];
    for await (const one of listWork(
      this.client,
      this.queue,
      'ExecutionStatus != "Running"',
      HISTORIES_READ,
    )) {
      this.beganAt = Math.max(this.beganAt, tsToMs(one.startTime) + 1);
      if (latest.push(idOf(one)) === HISTORIES_READ) break;
    }
    if (this.hasOwnServer) return undefined;
    return otherMachine(await findRecordedMachines(this.client, [...this.repaired(), ...latest]));
  }

  private async checkPollers(): Promise<Obstacle | undefined> {
    const { cadre, agents } = this.session.config;
    const queues = [this.queue, candidatesQueue(cadre), ...agents.map((agent) => agentQueue(cadre, agent))];
    return otherMachine(await findPollingMachines(this.client, [...new Set(queues)]));
  }

  private async checkVersions(): Promise<Obstacle | undefined> {
    const version = await currentVersion(this.client, this.queue);
    if (version === undefined) return undefined;
    const message = `Only workers of the current version get new work: --deployment ${version.deploymentName} --build-id ${version.buildId}`;
    return { type: 'versions', message };
  }

  private async checkWork(since?: number): Promise<Obstacle | undefined> {
    const ids = await this.unrelated.find(since);
    if (ids.length === 0) return undefined;
    return { type: 'unrelatedWork', message: `The team has unrelated work: ${formatNames(ids)}` };
  }

  private async checkSchedules(): Promise<Obstacle | undefined> {
    const ids = await findDueSchedules(this.client, this.queue);
    if (ids.length === 0) return undefined;
    return { type: 'schedule', message: `A schedule starts unrelated work soon: ${formatNames(ids)}` };
  }

  /** Waits until the list has caught up with the queue. */
  private async checkBacklog(): Promise<Obstacle | undefined> {
    const unlisted = await pollFor(
      () => this.countUnlisted(),
      (count) => count <= 0,
      CATCH_UP,
    );
    if (unlisted <= 0) return undefined;
    const message = `The team's queue has ${countOf(unlisted, 'task')} that Temporal does not list yet`;
    return { type: 'unrelatedWork', message };
  }

  /** A backlog alone proves nothing: the repair, the shared state and terminated workflows may each have a task in it. */
  private async countUnlisted(): Promise<number> {
    const { backlog = 0 } = await describeQueue(this.client, this.queue, 'workflow');
    if (backlog === 0) return 0;
    const query = `TaskQueue = "${this.queue}" AND ExecutionStatus IN ("Running", "Terminated", "TimedOut")`;
    return backlog - (await this.client.workflow.count(query)).count;
  }
}

function otherMachine(hosts: readonly string[]): Obstacle | undefined {
  if (hosts.length === 0) return undefined;
  return {
    type: 'otherMachine',
    message: `The team has had workers on other machines: ${formatNames(hosts)}`,
  };
}
