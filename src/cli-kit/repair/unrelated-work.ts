/** Finds the work that a worker for a repair would take too. */
import type { Client } from '@temporalio/client';
import { unlessNotFound } from '../../client/connection/grpc-status';
import { HOOK_WORKFLOW } from '../../core/hooks/hook-names';
import { tsToMs } from '../../core/time/sdk-time';
import { type ListedWorkflow, idOf, listWork, readEvents } from './raw-workflows';
import { DUE_WITHIN, NAMES_SHOWN, type Repair } from './repair';
import { WorkflowActivity } from './workflow-activity';

/** Number of unrelated workflows that may wait for a person. Further ones count without being read. */
const WAITING_MAXIMUM = 100;
/** Allowed difference in ms between the clocks of the server and this machine. */
const CLOCK_TOLERANCE = 60_000;
/** The parts that a derived workflow adds to the id of its origin. */
const DERIVED = new RegExp(`\\.(?:resume|row-\\d+|map)$|^${HOOK_WORKFLOW}\\.`);

export class UnrelatedWork {
  private readonly ids: Set<string>;
  private readonly ended: ReadonlySet<string>;
  private readonly startedElsewhere = new Set<string>();
  private readonly activity: WorkflowActivity;

  constructor(
    private readonly client: Client,
    private readonly queue: string,
    { ids, ended }: Repair,
  ) {
    this.ids = new Set(ids);
    this.ended = new Set(ended);
    this.activity = new WorkflowActivity(client);
  }

  /**
   * Returns the ids of a few unrelated open workflows. Leaves out those that only a person can continue. With `since`,
   * also returns those that have started after that time and ended already.
   */
  async find(since?: number): Promise<string[]> {
    const recent = since === undefined ? '' : ` OR StartTime > "${new Date(since).toISOString()}"`;
    const listed: ListedWorkflow[] = [];
    for await (const one of listWork(this.client, this.queue, `ExecutionStatus = "Running"${recent}`))
      listed.push(one);
    const found: string[] = [];
    let waiting = 0;
    // The oldest come first, so that a parent is known before its children, and a map before its rows.
    for (const one of listed.sort((a, b) => tsToMs(a.startTime) - tsToMs(b.startTime))) {
      if (await this.isRelated(one)) continue;
      const isNew = since !== undefined && tsToMs(one.startTime) > since;
      const activity = isNew || waiting >= WAITING_MAXIMUM ? 'busy' : await this.activity.read(idOf(one));
      if (activity === 'waitsForPerson') waiting += 1;
      else if (activity !== 'ended' && found.push(idOf(one)) > NAMES_SHOWN) break;
    }
    return found;
  }

  private async isRelated(workflow: ListedWorkflow): Promise<boolean> {
    const id = idOf(workflow);
    if (this.isDerived(id)) return true;
    const parents = [workflow.parentExecution?.workflowId, workflow.rootExecution?.workflowId];
    if (!parents.some((one) => one && this.isDerived(one)) && !(await this.isStartedHere(workflow)))
      return false;
    // The rows of a map have no parent, and are named after its batch.
    this.ids.add(id.replace(/\.map$/, ''));
    return true;
  }

  private isDerived(id: string): boolean {
    let isResume = false;
    for (let origin = id; ; origin = origin.replace(DERIVED, '')) {
      if (this.ids.has(origin) || (isResume && this.ended.has(origin))) return true;
      if (!DERIVED.test(origin)) return false;
      isResume ||= origin.endsWith('.resume');
    }
  }

  /** Returns true if this command or its worker has started the workflow, such as a fork or a job. */
  private async isStartedHere(workflow: ListedWorkflow): Promise<boolean> {
    const id = idOf(workflow);
    // An earlier process may have had the same process id.
    const isOlder = tsToMs(workflow.startTime) < performance.timeOrigin - CLOCK_TOLERANCE;
    if (isOlder || this.startedElsewhere.has(id)) return false;
    const first = await readEvents(this.client, id, 1).next();
    const identity = first.done ? undefined : first.value.workflowExecutionStartedEventAttributes?.identity;
    if (identity?.split('/')[0] === this.client.options.identity) return true;
    this.startedElsewhere.add(id);
    return false;
  }
}

/** Returns the ids of the schedules that start a workflow on `queue` soon. */
export async function findDueSchedules(
  { workflowService, options: { namespace } }: Client,
  queue: string,
): Promise<string[]> {
  const due: string[] = [];
  let nextPageToken: Uint8Array = new Uint8Array();
  do {
    const page = await workflowService.listSchedules({ namespace, maximumPageSize: 1000, nextPageToken });
    for (const { scheduleId, info } of page.schedules) {
      const isDue = info?.futureActionTimes?.some((time) => tsToMs(time) < Date.now() + DUE_WITHIN);
      if (!scheduleId || !isDue || info?.paused) continue;
      const found = await workflowService.describeSchedule({ namespace, scheduleId }).catch(unlessNotFound);
      if (found?.schedule?.action?.startWorkflow?.taskQueue?.name === queue) due.push(scheduleId);
    }
    ({ nextPageToken } = page);
  } while (nextPageToken.length > 0);
  return due;
}
