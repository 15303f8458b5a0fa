import {
  type Client,
  InternalConnectionLikeSymbol,
  type WorkflowHandleWithFirstExecutionRunId,
  type WorkflowStartOptions,
} from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { isRecord } from '../../core/json';
import { HAS_ATTRIBUTE, LONG_WORKFLOW_TASK_TIMEOUT, NEEDS_ATTENTION_ATTRIBUTE } from '../../core/names';
import { GRPC_STATUS } from '../connection/grpc-status';
import { traceMemo } from '../../core/task-trace';
import { callerSpan } from '../caller-span';

/** Time limit in ms for asking the server for its search attributes. */
const TIME_LIMIT = 2000;

/** Cached answers of {@link hasAttentionAttribute}, by client. */
const answers = new WeakMap<Client, Promise<boolean>>();

/**
 * Returns true if the namespace has the search attribute for tasks that wait for a person, with the type
 * Keyword. Asks the server once per client. Returns false if the server does not answer within 2 s. Never
 * rejects.
 */
export function hasAttentionAttribute(client: Client): Promise<boolean> {
  const known = answers.get(client) ?? ask(client);
  answers.set(client, known);
  return known;
}

async function ask(client: Client): Promise<boolean> {
  const deadline = Date.now() + TIME_LIMIT;
  const checks = [isListed, isAlias];
  for (const check of checks) {
    try {
      return await client.connection.withDeadline(deadline, () => check(client));
    } catch {
      // Temporal Cloud rejects calls to the operator service. Try the next check.
    }
  }
  return false;
}

const { name: ATTRIBUTE } = NEEDS_ATTENTION_ATTRIBUTE;

/**
 * Part of a visibility query that skips tasks known not to need attention. It keeps tasks without the search
 * attribute: their memo shows whether they need attention.
 */
export const MAY_NEED_ATTENTION = ` AND (${ATTRIBUTE} != "no" OR ${ATTRIBUTE} IS NULL)`;

async function isListed({ connection, options: { namespace } }: Client): Promise<boolean> {
  const { customAttributes } = await connection.operatorService.listSearchAttributes({ namespace });
  return customAttributes[ATTRIBUTE] === temporal.api.enums.v1.IndexedValueType.INDEXED_VALUE_TYPE_KEYWORD;
}

/**
 * Some servers store search attributes in database columns such as `Keyword01`, with the attribute's name as
 * an alias. Returns true if there is such an alias.
 */
async function isAlias({ connection, options: { namespace } }: Client): Promise<boolean> {
  const { config } = await connection.workflowService.describeNamespace({ namespace });
  const aliases = Object.entries(config?.customSearchAttributeAliases ?? {});
  return aliases.some(([column, alias]) => alias === ATTRIBUTE && /^Keyword\d+$/.test(column));
}

/** By default, the id of a task or saga is never reused. */
const TASK_OPTIONS = {
  workflowIdReusePolicy: 'REJECT_DUPLICATE',
  workflowIdConflictPolicy: 'FAIL',
} as const;

/**
 * Returns the timeout of a workflow task. If a worker is killed, another worker gets its task after this
 * time, so the timeout is short. Long histories need more than 3 s to replay, and a replay that times out
 * starts again. The length is unknown for a task that is started by its name or has a function `run`.
 */
function workflowTaskTimeout([input]: readonly unknown[] = []): '3s' | typeof LONG_WORKFLOW_TASK_TIMEOUT {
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
 * Returns true if the client uses the connection of a worker in this process. That worker can then start new
 * workflows at once (Temporal's eager start).
 */
function startsEagerly({ connection }: Client): boolean {
  type Internal = { readonly [InternalConnectionLikeSymbol]?: { readonly supportsEagerStart?: boolean } };
  return (connection as Internal)[InternalConnectionLikeSymbol]?.supportsEagerStart === true;
}

/**
 * Starts a task or saga. Sets the search attribute to `no` if the namespace has it. If the server rejects the
 * attribute, starts without it: the attribute may be new or just removed. Throws what the start throws.
 */
export async function startFindable(
  client: Client,
  type: string,
  given: Omit<WorkflowStartOptions, 'workflowIdConflictPolicy' | 'workflowTaskTimeout'>,
): Promise<WorkflowHandleWithFirstExecutionRunId> {
  const caller = callerSpan();
  const options: WorkflowStartOptions = {
    ...TASK_OPTIONS,
    ...given,
    ...(caller === undefined ? {} : { memo: { ...given.memo, ...traceMemo(caller) } }),
    workflowTaskTimeout: workflowTaskTimeout(given.args),
    ...(startsEagerly(client) ? { requestEagerStart: true } : {}),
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
    answers.set(client, Promise.resolve(false));
    return handle;
  }
}

/** The SDK may wrap the server's error. */
function isInvalidArgument(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return ((error.cause ?? error) as { code?: unknown }).code === GRPC_STATUS.invalidArgument;
}
