/** Starts the workflow of a task, a saga or a batch. */
import type { Client, WorkflowHandleWithFirstExecutionRunId, WorkflowStartOptions } from '@temporalio/client';
import { isRecord } from '../../core/values/json';
import {
  BUILT_IN_WORKFLOWS,
  HAS_ATTRIBUTE,
  LONG_WORKFLOW_TASK_TIMEOUT,
  NEEDS_ATTENTION_ATTRIBUTE,
} from '../../core/naming/names';
import { GRPC_STATUS } from '../connection/grpc-status';
import { traceMemo } from '../../core/tracing/task-trace';
import { type TaskLabels, labelsOfStart, startLabelsMemo } from '../../core/task/labels';
import { supportsEagerStart } from '../../util/sdk-internals/sdk-client';
import { callerSpan } from '../caller-span';
import { forgetAttentionAttribute, hasAttentionAttribute } from './attention-attribute';
import { escapedLine } from '../../core/text/details-text';

/** The id of a task or saga is never reused by default. */
const TASK_OPTIONS = {
  workflowIdReusePolicy: 'REJECT_DUPLICATE',
  workflowIdConflictPolicy: 'FAIL',
} as const;

/**
 * Returns the timeout of a workflow task. If a worker is killed, another worker gets its task after this
 * time, so the timeout is short. Long histories need more than 3 s to replay, and a replay that times out
 * starts again. The length is unknown for a task that is started by its name or has a function `run`.
 */
function chooseWorkflowTaskTimeout([input]: readonly unknown[] = []):
  | '3s'
  | typeof LONG_WORKFLOW_TASK_TIMEOUT {
  const state = isRecord(input) ? (input['snapshot'] ?? input) : undefined;
  const plan = isRecord(state) ? (state['plan'] ?? state) : undefined;
  const steps = isRecord(plan) ? plan['steps'] : undefined;
  const mayBeLong = Array.isArray(steps)
    ? steps.length > FEW_STEPS || steps.some((step) => isRecord(step) && step['run'] !== undefined)
    : isRecord(input) && input['task'] !== undefined;
  return mayBeLong ? LONG_WORKFLOW_TASK_TIMEOUT : '3s';
}

const FEW_STEPS = 100;

/**
 * Starts a task or saga. Sets the search attribute to `no` if the namespace has it. If the server rejects the
 * attribute, starts without it: the attribute may be new or just removed. Throws what the start throws.
 * `labels`: those that the arguments do not contain.
 */
export async function startTaskWorkflow(
  client: Client,
  type: string,
  given: Omit<WorkflowStartOptions, 'workflowIdConflictPolicy' | 'workflowTaskTimeout'>,
  labels: TaskLabels = {},
): Promise<WorkflowHandleWithFirstExecutionRunId> {
  const known = { ...labelsOfStart(given.args ?? [], !BUILT_IN_WORKFLOWS.includes(type)), ...labels };
  const options: WorkflowStartOptions = {
    ...TASK_OPTIONS,
    ...given,
    ...(given.staticSummary && { staticSummary: escapedLine(given.staticSummary) }),
    memo: { ...traceMemo(callerSpan()), ...startLabelsMemo(known), ...given.memo },
    workflowTaskTimeout: chooseWorkflowTaskTimeout(given.args),
    ...(supportsEagerStart(client.connection) ? { requestEagerStart: true } : {}),
  };
  if (!(await hasAttentionAttribute(client))) return client.workflow.start(type, options);
  try {
    return await client.workflow.start(type, {
      ...options,
      memo: { ...options.memo, [HAS_ATTRIBUTE]: true },
      typedSearchAttributes: [{ key: NEEDS_ATTENTION_ATTRIBUTE, value: 'no' }],
    });
  } catch (error) {
    if (!isInvalidArgument(error)) throw error;
    const handle = await client.workflow.start(type, options);
    forgetAttentionAttribute(client);
    return handle;
  }
}

/** The SDK may wrap the server's error. */
function isInvalidArgument(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return ((error.cause ?? error) as { code?: unknown }).code === GRPC_STATUS.invalidArgument;
}
