/**
 * Lists workflows on the server. The list is about a second behind. It is empty for a worker on the
 * time-skipping test server.
 */
import type { Client, ListOptions, WorkflowExecutionInfo } from '@temporalio/client';
import { GRPC_STATUS, hasStatus } from '../connection/grpc-status';
import { SERVICE_WORKFLOWS } from '../../core/naming/names';
import { listExecutions } from './list-executions';

export async function* listed(
  client: Client,
  options: ListOptions & { readonly query: string },
): AsyncGenerator<WorkflowExecutionInfo> {
  try {
    yield* listExecutions(client, options);
  } catch (error) {
    if (!hasStatus(error, GRPC_STATUS.unimplemented)) throw error;
  }
}

/**
 * Returns the memos of running workflows of one type on a queue, converted by `read`. Leaves out those for
 * which `read` returns undefined.
 */
export async function memosOf<Said>(
  client: Client,
  type: string,
  queue: string,
  read: (memo: WorkflowExecutionInfo['memo']) => Said | undefined,
): Promise<Said[]> {
  const found: Said[] = [];
  for await (const { memo } of runningOf(client, type, queue)) {
    const said = read(memo);
    if (said !== undefined) found.push(said);
  }
  return found;
}

/** Lists the running workflows of one type on a queue. */
export function runningOf(
  client: Client,
  type: string,
  queue: string,
): AsyncGenerator<WorkflowExecutionInfo> {
  return listed(client, {
    query: `WorkflowType = "${type}" AND TaskQueue = "${queue}" AND ExecutionStatus = "Running"`,
  });
}

/** Condition of a visibility query for tasks, sagas, batches and your own workflows. */
export const NOT_A_SERVICE: string = SERVICE_WORKFLOWS.map((type) => `WorkflowType != "${type}"`).join(
  ' AND ',
);
