/**
 * Resumes a task that has reached its budget, with higher limits. This file decides which tasks can be
 * resumed and under which id. `core/budget/raise.ts` computes the new state.
 */
import { randomUUID } from 'node:crypto';
import {
  type Client,
  WorkflowExecutionAlreadyStartedError,
  type WorkflowExecutionDescription,
} from '@temporalio/client';
import { type AccountState, type Limits, suggestLimit, shownAmount } from '../../core/budget/account';
import { type Budget, type TaskBudget, readBudget, taskAccount } from '../../core/budget/budget';
import { raisedBudget, raisedState } from '../../core/budget/raise';
import { formatAmount } from '../../core/budget/format';
import { CadreError, inputInvalid } from '../../core/errors/failures';
import { RESUMES, BATCH_WORKFLOW, SERVICE_WORKFLOWS, resumeId } from '../../core/naming/names';
import { oneLine } from '../../core/text/one-line';
import { TaskProjection } from '../../core/event-log/projection';
import { type TaskState, isOpen } from '../../core/event-log/state';
import { jobOfTask } from '../../core/thread/job';
import { threadWorkflowId } from '../../core/thread/turn';
import { isTurn } from '../../core/thread/turn-of-task';
import { TemporalBudgets } from './budgets';
import { isNotFound } from '../connection/grpc-status';
import { storeEarlierSteps } from '../crdt/store-earlier-steps';
import { readFacts } from '../event-log/history-reader';
import { noAnswerError } from '../deployment/no-worker';
import { withoutUndoneByOriginal } from '../saga/undone';
import { omitUndefined } from '../../core/values/omit-undefined';
import { resumeArguments } from '../task/resume-arguments';
import { fairnessOf } from '../../core/task/task-scope';
import { startTaskWorkflow } from '../task/start-workflow';
import type { ArtifactStore } from '../../storage/artifact-store';
import { pollFor } from '../../util/waiting';

const GOAL_MAXIMUM_LENGTH = 200;
/** Time in ms for a refusal to reach the task. If the task does not fail by then, its code has handled it. */
const REFUSAL_TIME_LIMIT = 5000;
/** Time in ms for a failing task to stop its other steps. */
const ENDING_TIME_LIMIT = 60_000;
const POLL_INTERVAL = 250;

interface Access {
  readonly client: Client;
  readonly artifacts: ArtifactStore;
}

/** A task with its current state and budget. */
interface BudgetedTask {
  readonly execution: WorkflowExecutionDescription;
  readonly state: TaskState;
  readonly account: AccountState;
  /** Number of changes of the limits. */
  readonly revision: number;
  /** Current limits: those from the start of the task, with all later changes. */
  readonly present: Budget;
}

/**
 * Resumes a task that failed with BudgetReached, with the new total limits in `more`. All other limits stay
 * the same. If the task was resumed before, resumes the last task of the chain. If that task still runs, only
 * raises its limits. If several callers do this at the same time, one new task starts, and the highest limits
 * apply. Returns the id of the task that runs then. Throws NothingToResume, InputInvalid, NoWorker,
 * TaskNotFound.
 */
export async function raiseBudget(access: Access, id: string, more: Budget = {}): Promise<string> {
  if (isTurn(id)) {
    throw new CadreError(
      'NothingToResume',
      `${id} is a turn of a thread, and cannot be resumed: send a new message with a larger \`budget\``,
    );
  }
  const { client } = access;
  const raise = readBudget(more);
  const task = await readTask(access, id);
  if (isOpen(task.state.phase)) return raiseRunning(access, task, raise);
  refuseUnlessMore(task, raise);
  refuseThreadLimit(task, raise);
  const now = Date.now();
  const budget = raised(task, raise, now);
  const shared = await withoutUndoneByOriginal(client, task.execution.workflowId, task.state);
  const { workflowId, runId } = task.execution;
  const owner = { namespace: client.options.namespace, id: workflowId };
  const snapshot = await storeEarlierSteps(access.artifacts, owner, raisedState(shared, budget, now));
  const origin = { kind: 'raised', workflowId, runId, at: now } as const;
  const args = await resumeArguments(client, task.execution, { snapshot, origin, overrides: {} });
  await sendLimits(access, task, budget);
  const resumed = resumeId(workflowId);
  return (await start(client, task.execution, snapshot, args))
    ? resumed
    : raiseStarted(access, resumed, raise);
}

/**
 * Raises the limits of a running task. Throws InputInvalid if they are not higher, or if the task's account
 * does not check them. New limits do not revoke a refusal, so a task that fails because of one is resumed.
 */
async function raiseRunning(access: Access, task: BudgetedTask, raise: Budget): Promise<string> {
  refuseUnlessWatched(task, raise);
  await sendLimits(access, task, raised(task, raise, Date.now()));
  const id = task.execution.workflowId;
  const { phase } = await stateAfterRefusal(access, task);
  const short = phase.kind === 'failed' || phase.kind === 'compensated' ? phase.failure.short : undefined;
  const isRaised =
    short?.account === taskAccount(task.state.root) && Number(raise[short.limit]) > short.allowed;
  return isRaised ? raiseBudget(access, id, raise) : id;
}

/**
 * Returns the state of a task whose limits were just raised, after an earlier refusal has taken effect. Throws
 * NothingToResume if the task is failing, but does not end in time.
 */
async function stateAfterRefusal(access: Access, before: BudgetedTask): Promise<TaskState> {
  const { client } = access;
  const { workflowId: id, taskQueue } = before.execution;
  const { refused } = await new TemporalBudgets(client, taskQueue, access.artifacts).state(
    taskAccount(before.state.root),
  );
  const wasRefused = before.account.short !== undefined || refused > before.account.refused;
  const began = Date.now();
  let isSettled = false;
  const state = await pollFor(
    () => stateOf(client, id),
    (now) => {
      const mayFail = wasRefused && Date.now() - began < REFUSAL_TIME_LIMIT;
      return (isSettled = !isOpen(now.phase) || !(mayFail || isFailingOnBudget(now)));
    },
    { interval: POLL_INTERVAL, timeLimit: ENDING_TIME_LIMIT },
  );
  if (isSettled) return state;
  throw new CadreError(
    'NothingToResume',
    `${id} reached its budget before the limits were raised, and is still stopping its steps: resume it again after it has ended`,
  );
}

/** Workflow code may catch the failure of a step, and a person may retry it. Such a task is not failing. */
function isFailingOnBudget({ own, phase, steps }: TaskState): boolean {
  if (phase.kind === 'needsAttention' || (own && phase.kind !== 'compensating')) return false;
  return Object.values(steps).some((step) => step.kind === 'failed' && step.failure.type === 'BudgetReached');
}

/** Raises the limits of `id`, which another caller has started at the same time. */
async function raiseStarted(access: Access, id: string, raise: Budget): Promise<string> {
  const task = await readTask(access, id);
  const { phase } = task.state;
  if (phase.kind === 'failed' && phase.failure.short !== undefined) return raiseBudget(access, id, raise);
  const present = new Map(Object.entries(task.present));
  const other = Object.entries(raise).filter(([field, value]) => value !== present.get(field));
  if (!isOpen(phase) || other.length === 0) return task.execution.workflowId;
  return raiseRunning(access, task, Object.fromEntries(other));
}

/** Returns the state of the task, or of the last task that resumed it. */
async function readTask(access: Access, id: string): Promise<BudgetedTask> {
  const { client } = access;
  const execution = await lastOf(client, id);
  const state = await stateOf(client, execution.workflowId);
  const account = await new TemporalBudgets(client, execution.taskQueue, access.artifacts).state(
    taskAccount(state.root),
  );
  const { given = {}, revision = 0 } = state.budget ?? {};
  const told = account.revision >= revision ? amountsOf(account.limits) : {};
  return {
    execution,
    state,
    account,
    revision: Math.max(account.revision, revision),
    present: { ...given, ...told },
  };
}

function amountsOf({ tokens, microUsd, calls, steps }: Limits): Budget {
  return {
    ...omitUndefined({ tokens }),
    ...(microUsd === undefined ? {} : { money: shownAmount('microUsd', microUsd) }),
    ...omitUndefined({ calls, steps }),
  };
}

function raised({ state, present, revision }: BudgetedTask, raise: Budget, now: number): TaskBudget {
  return raisedBudget(state, { ...present, ...raise }, revision + 1, now);
}

/** Returns the task, or the last task that resumed it. */
async function lastOf(client: Client, id: string): Promise<WorkflowExecutionDescription> {
  let last = await describe(client, id);
  if (last === undefined) throw new CadreError('TaskNotFound', `There is no task "${id}"`);
  if (last.type === BATCH_WORKFLOW || SERVICE_WORKFLOWS.includes(last.type)) {
    throw new CadreError('NothingToResume', `${id} is not a task, so it has no budget`);
  }
  for (;;) {
    const next = await describe(client, resumeId(last.workflowId));
    if (next === undefined) return last;
    last = next;
  }
}

async function describe(client: Client, id: string): Promise<WorkflowExecutionDescription | undefined> {
  try {
    return await client.workflow.getHandle(id).describe();
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
}

/** Reads the state from the last run, which starts with the state of the earlier runs. */
async function stateOf(client: Client, id: string): Promise<TaskState> {
  const projection = new TaskProjection();
  for await (const fact of readFacts(client, id)) projection.next(fact);
  return projection.state;
}

/**
 * Throws InputInvalid unless `raise` has only higher limits that the account checks. A running task accepts
 * no other change.
 */
function refuseUnlessWatched({ execution: { workflowId }, present }: BudgetedTask, raise: Budget): void {
  const fields = Object.keys(raise) as (keyof Budget)[];
  if (fields.length === 0 || !fields.every((field) => WATCHED.has(field) && present[field] !== undefined)) {
    const expected = `higher limits for tokens, money, calls or steps that ${workflowId} already has, because it still runs`;
    throw inputInvalid('`budget`', expected, raise);
  }
  const less = fields.find((field) => Number(raise[field]) < Number(present[field]));
  if (less === undefined) return;
  const expected = `at least ${present[less]}, the current limit of ${workflowId}`;
  throw inputInvalid(`\`budget.${less}\``, expected, raise[less]);
}

const WATCHED: ReadonlySet<keyof Budget> = new Set(['tokens', 'money', 'calls', 'steps'] as const);

/**
 * Throws InputInvalid if the task has reached a limit of its account, and `raise` does not exceed that limit.
 */
function refuseUnlessMore({ state: { phase, root }, present }: BudgetedTask, raise: Budget): void {
  const short = phase.kind === 'failed' ? phase.failure.short : undefined;
  if (short === undefined || short.limit === 'wallTime' || short.account !== taskAccount(root)) return;
  const { limit, allowed, used, asked } = short;
  const given = { ...present, ...raise }[limit];
  if (Number(given) > allowed) return;
  const words = (amount: number): string => formatAmount(limit, amount);
  const expected = `more than ${words(allowed)}, the limit that the task has reached (it used ${words(used)} and needs ${words(asked)} more: use \`--budget ${limit}=${suggestLimit(short)}\`)`;
  throw inputInvalid(`\`budget.${limit}\``, expected, raise[limit]);
}

/** Throws InputInvalid if `raise` is meant to lift the limit of a job's thread, which only that thread's senders set. */
function refuseThreadLimit(
  { execution: { workflowId, taskQueue }, state: { phase } }: BudgetedTask,
  raise: Budget,
): void {
  const short = phase.kind === 'failed' ? phase.failure.short : undefined;
  const { key } = jobOfTask(workflowId) ?? {};
  if (key === undefined || short?.account !== taskAccount(threadWorkflowId(taskQueue, key))) return;
  if (raise[short.limit] === undefined) return;
  const expected =
    'left out, because the job has reached the budget of its thread (send that thread a message with a larger `budget`, and then resume the job)';
  throw inputInvalid(`\`budget.${short.limit}\``, expected, raise[short.limit]);
}

/** Sends the new limits to the task's own account. Throws NoWorker, ServerUnreachable. */
async function sendLimits(
  access: Access,
  { execution, state }: BudgetedTask,
  { lines }: TaskBudget,
): Promise<void> {
  const { client } = access;
  const own = lines.find(({ account }) => account === taskAccount(state.root));
  if (own === undefined) return;
  const { account, limits, revision } = own;
  const message = { worker: randomUUID(), turn: 1, limits, revision, operations: [] };
  try {
    const budgets = new TemporalBudgets(client, execution.taskQueue, access.artifacts);
    await budgets.exchangeWithWorker(account, message);
  } catch (error) {
    throw await noAnswerError(
      error,
      client,
      `the budget "${account}"`,
      '; the new limits may still apply once one does',
    );
  }
}

/** Returns false if the task had already been started. */
async function start(
  client: Client,
  { workflowId, runId, taskQueue, type, memo }: WorkflowExecutionDescription,
  snapshot: TaskState,
  args: unknown[],
): Promise<boolean> {
  const title = typeof memo?.['goal'] === 'string' ? memo['goal'] : snapshot.goal;
  const goal = oneLine(title, GOAL_MAXIMUM_LENGTH) || workflowId;
  try {
    await startTaskWorkflow(client, type, {
      workflowId: resumeId(workflowId),
      taskQueue,
      args,
      memo: { goal, [RESUMES]: runId },
      staticSummary: goal,
      ...fairnessOf(snapshot),
    });
    return true;
  } catch (error) {
    if (error instanceof WorkflowExecutionAlreadyStartedError) return false;
    throw error;
  }
}
