import type { Client, WorkflowExecutionInfo } from '@temporalio/client';
import {
  BUDGET_WORKFLOW,
  NEEDS_ATTENTION,
  SAGA_WORKFLOW,
  TASK_WORKFLOW,
  taskQueue,
} from '../../core/naming/names';
import { TaskProjection } from '../../core/event-log/projection';
import type { TaskState } from '../../core/event-log/state';
import { MAY_NEED_ATTENTION, hasAttentionAttribute } from '../task/attention-attribute';
import { PRESENT_RUN, readFacts } from '../event-log/history-reader';
import { listExecutions } from '../listing/list-executions';
import { cached, listRunning } from '../listing/list-running';
import { resultBy } from './part';
import { compareBy } from '../compare-by';

export interface OpenStatus {
  /** Number of open tasks. */
  readonly tasks: number;
  readonly sagas: number;
  /** The latest open tasks and sagas, at most {@link OPEN_SHOWN}. */
  readonly latest: readonly OpenTask[];
}

export interface OpenTask {
  readonly id: string;
  /** Type of the workflow: `task`, `saga` or the name of a workflow that you wrote. */
  readonly type: string;
  readonly goal: string;
  readonly startedAt: number;
  /** State of the task. Absent if its history could not be read in time. */
  readonly state?: TaskState;
}

/** A task, a saga or your own workflow that waits for a person. */
export interface Attention extends OpenTask {
  /** Id of the step that waits. */
  readonly step: string;
}

const OPEN_SHOWN = 10;

export async function readOpen(client: Client, cadre: string, states: TaskStates): Promise<OpenStatus> {
  const { executions, whole } = await listRunning(client, cadre);
  const { tasks, sagas, latest } = whole
    ? openAmong(executions)
    : await cached(client, `open in ${cadre}`, 3, () => askOpen(client, cadre));
  return { tasks, sagas, latest: await states.added(latest) };
}

function openAmong(executions: readonly WorkflowExecutionInfo[]): OpenStatus {
  const tasks = executions.filter(({ type }) => type === TASK_WORKFLOW);
  const sagas = executions.filter(({ type }) => type === SAGA_WORKFLOW);
  const latest = [...tasks, ...sagas]
    .sort(compareBy(({ startTime }) => -startTime.getTime()))
    .slice(0, OPEN_SHOWN);
  return { tasks: tasks.length, sagas: sagas.length, latest: latest.map(openTask) };
}

/** Asks the server for the open tasks, because the list of running workflows is incomplete. */
async function askOpen(client: Client, cadre: string): Promise<OpenStatus> {
  const open = (type: string): string =>
    `TaskQueue = "${taskQueue(cadre)}" AND ExecutionStatus = "Running" AND WorkflowType ${type}`;
  const listed = async (): Promise<OpenTask[]> => {
    const found: OpenTask[] = [];
    const query = open(`IN ("${TASK_WORKFLOW}", "${SAGA_WORKFLOW}")`);
    for await (const execution of listExecutions(client, { query, pageSize: OPEN_SHOWN })) {
      found.push(openTask(execution));
      if (found.length >= OPEN_SHOWN) break;
    }
    return found;
  };
  const [tasks, sagas, latest] = await Promise.all([
    client.workflow.count(open(`= "${TASK_WORKFLOW}"`)),
    client.workflow.count(open(`= "${SAGA_WORKFLOW}"`)),
    listed(),
  ]);
  return { tasks: tasks.count, sagas: sagas.count, latest };
}

export async function readAttention(client: Client, cadre: string, states: TaskStates): Promise<Attention[]> {
  const { executions, whole } = await listRunning(client, cadre);
  const waiting = whole
    ? waitingAmong(executions)
    : await cached(client, `waiting in ${cadre}`, 3, () => askWaiting(client, cadre));
  return states.added(waiting);
}

/**
 * Asks the server for the tasks that wait for a person, because the list of running workflows is incomplete.
 */
async function askWaiting(client: Client, cadre: string): Promise<Attention[]> {
  // Skip budget accounts: there may be many, and they never wait for a person.
  const running = `TaskQueue = "${taskQueue(cadre)}" AND ExecutionStatus = "Running" AND WorkflowType != "${BUDGET_WORKFLOW}"`;
  const query = (await hasAttentionAttribute(client)) ? `${running}${MAY_NEED_ATTENTION}` : running;
  const found: WorkflowExecutionInfo[] = [];
  for await (const execution of listExecutions(client, { query })) {
    if (execution.memo?.[NEEDS_ATTENTION] !== undefined) found.push(execution);
  }
  return waitingAmong(found);
}

function waitingAmong(executions: readonly WorkflowExecutionInfo[]): Attention[] {
  const waiting = executions.flatMap((execution) => {
    const step = execution.memo?.[NEEDS_ATTENTION];
    return typeof step === 'string' ? [{ ...openTask(execution), step }] : [];
  });
  return waiting.sort(compareBy(({ startedAt }) => startedAt));
}

function openTask({ workflowId, type, memo, startTime }: WorkflowExecutionInfo): OpenTask {
  const goal = memo?.['goal'];
  return {
    id: workflowId,
    type,
    goal: typeof goal === 'string' ? goal : '',
    startedAt: startTime.getTime(),
  };
}

/** Reads the states of tasks, each one only once. */
export class TaskStates {
  private readonly read = new Map<string, Promise<ReadTask | undefined>>();

  /** `deadline`: time in ms since 1970 at which tasks without a state are returned as they are. */
  constructor(
    private readonly client: Client,
    readonly deadline: number,
  ) {}

  /** Adds the states of the first {@link STATES_MAXIMUM} tasks to `open`, if they can be read in time. */
  added<Open extends OpenTask>(open: readonly Open[]): Promise<Open[]> {
    return Promise.all(
      open.map(async (one, index) => {
        const read = index < STATES_MAXIMUM ? await this.of(one.id) : undefined;
        return read === undefined ? one : { ...one, ...read };
      }),
    );
  }

  private of(id: string): Promise<ReadTask | undefined> {
    const reading = this.read.get(id) ?? resultBy(this.deadline, () => readTask(this.client, id));
    this.read.set(id, reading);
    return reading;
  }
}

const STATES_MAXIMUM = 20;

/**
 * The server lists only the start of the last run. If the workflow has continued as new, `startedAt` has the
 * start of the first run.
 */
type ReadTask = Required<Pick<OpenTask, 'state'>> & Partial<Pick<OpenTask, 'startedAt'>>;

/** Reads the current run, which starts with the state of the earlier runs. */
async function readTask(client: Client, id: string): Promise<ReadTask> {
  const projection = new TaskProjection();
  let firstRun: string | undefined;
  for await (const fact of readFacts(client, id, { firstRunId: PRESENT_RUN })) {
    if (fact.kind === 'workflowStarted' && fact.continuedFrom !== undefined) firstRun = fact.firstRunId;
    projection.next(fact);
  }
  const { state } = projection;
  if (firstRun === undefined) return { state };
  // The first run may be past its retention.
  const first = await client.workflow
    .getHandle(id, firstRun)
    .describe()
    .catch(() => undefined);
  return first === undefined ? { state } : { state, startedAt: first.startTime.getTime() };
}
