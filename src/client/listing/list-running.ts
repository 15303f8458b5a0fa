/**
 * Lists the running workflows of a cadre. The server's list is about a second behind. By default, a server
 * answers 10 such calls per second for all clients of a namespace, so answers are cached for a short time.
 */
import type { Client, WorkflowExecutionInfo } from '@temporalio/client';
import {
  BUDGET_WORKFLOW,
  QUEUE_WORKFLOW,
  THROTTLE_WORKFLOW,
  breakersQueue,
  taskQueue,
} from '../../core/naming/names';
import { listExecutions } from './list-executions';
import { GRPC_STATUS, hasStatus } from '../connection/grpc-status';

/** Size of the largest page that a server returns. Only one page is read. */
const LISTED_MAXIMUM = 1000;
/** Time in ms for which an answer is cached, per call that it took. */
const CACHED_PER_CALL = 500;

export interface Running {
  /** Latest first: tasks, sagas, agents, breakers and the project's own workflows. */
  readonly executions: readonly WorkflowExecutionInfo[];
  /** False if there are more than fit a page, or if the server cannot list workflows. */
  readonly whole: boolean;
}

export function listRunning(client: Client, cadre: string): Promise<Running> {
  return cached(client, `running in ${cadre}`, 1, async () => {
    const queues = [taskQueue(cadre), breakersQueue(cadre)].map((queue) => JSON.stringify(queue));
    // Skip budget accounts, throttles and queues: there may be many, and no caller needs them.
    const query = `TaskQueue IN (${queues.join(', ')}) AND ExecutionStatus = "Running" AND WorkflowType != "${BUDGET_WORKFLOW}" AND WorkflowType != "${THROTTLE_WORKFLOW}" AND WorkflowType != "${QUEUE_WORKFLOW}"`;
    const executions: WorkflowExecutionInfo[] = [];
    try {
      for await (const execution of listExecutions(client, { query, pageSize: LISTED_MAXIMUM })) {
        executions.push(execution);
        if (executions.length >= LISTED_MAXIMUM) return { executions, whole: false };
      }
    } catch (error) {
      if (!hasStatus(error, GRPC_STATUS.unimplemented)) throw error;
      return { executions: [], whole: false };
    }
    return { executions, whole: true };
  });
}

interface Answer {
  readonly until: number;
  readonly value: Promise<unknown>;
}

const answers = new WeakMap<Client, Map<string, Answer>>();

/**
 * Returns the cached result for `name`, or calls `read` if it is too old. `calls` is the number of server
 * calls that `read` makes.
 */
export function cached<Value>(
  client: Client,
  name: string,
  calls: number,
  read: () => Promise<Value>,
): Promise<Value> {
  const known = answers.get(client) ?? new Map<string, Answer>();
  answers.set(client, known);
  const last = known.get(name);
  if (last !== undefined && Date.now() < last.until) return last.value as Promise<Value>;
  const value = read();
  const answer = { until: Date.now() + calls * CACHED_PER_CALL, value };
  known.set(name, answer);
  // Do not cache an error, so that the next caller tries again.
  value.catch(() => known.get(name) === answer && known.delete(name));
  return value;
}
