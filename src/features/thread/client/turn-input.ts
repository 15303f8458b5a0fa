/** Makes the input of a turn's task, with the thread's budget. A worker adds the plan. */
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { type Spent, amountTowardsLimit, newAccount } from '../../../core/budget/account';
import { type Budget, limitsOf, taskAccount } from '../../../core/budget/budget';
import { budgetId } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { scopeOf } from '../../../core/task/task-scope';
import type { TaskInput } from '../../../core/task/input';
import type { SentText, ThreadState } from '../../../core/thread/records';
import { type QueuedTurn, threadWorkflowId } from '../../../core/thread/turn';
import { type TurnInput, makeTurnGoal } from '../../../core/thread/turn-task';
import { totalOf } from '../../../core/budget/usage';
import { ClosedAccounts } from '../../../storage/closed-accounts';
import type { ThreadClient } from './thread-client';
import { readJobUsage } from './job-usage';

export async function makeTurnInput(
  client: ThreadClient,
  request: QueuedTurn & { readonly key: string },
  sent: SentText,
  state: ThreadState,
): Promise<TurnInput> {
  const budget = request.budget ?? state.budget;
  const limited = budget && (await applyBudget(request.key, budget, state, client));
  return {
    goal: makeTurnGoal(sent),
    generatedGoal: true,
    ...limited?.task,
    ...scopeOf(request),
    turn: {
      agent: request.agent,
      ended: state.ended,
      ...omitUndefined({ budget, beforeAccount: limited?.beforeAccount }),
    },
  };
}

/**
 * All turns and their child tasks share one account. Its limits exclude the usage that it has not seen.
 */
async function applyBudget(
  key: string,
  budget: Budget,
  state: ThreadState,
  client: ThreadClient,
): Promise<{ readonly task: Pick<TaskInput, 'budget' | 'parent'>; readonly beforeAccount: Spent }> {
  const thread = threadWorkflowId(client.cadre, key);
  const account = taskAccount(thread);
  const beforeAccount = await findUnseenUsage(key, account, state, client);
  const limits = Object.fromEntries(
    Object.entries(limitsOf(budget)).map(([unit, limit]) => [
      unit,
      Math.max(0, limit - beforeAccount[unit as keyof Spent]),
    ]),
  );
  const own = omitUndefined({ wallTime: budget.wallTime, depth: budget.depth });
  const parent = { task: thread, lines: [{ account, limits, revision: state.ended }] };
  return { task: { parent, ...(Object.keys(own).length === 0 ? {} : { budget: own }) }, beforeAccount };
}

/** Returns the usage of turns and jobs from before the account, or from a run that ended without storing it. */
async function findUnseenUsage(
  key: string,
  account: string,
  { usage, steps, beforeAccount }: ThreadState,
  client: ThreadClient,
): Promise<Spent> {
  const { temporal, cadre, artifacts } = client;
  const readRecorded = async (): Promise<Spent> => {
    const used = [usage, ...(await readJobUsage(client, key))];
    return { ...totalOf(used.flatMap((one) => Object.values(one).flat())), steps };
  };
  if (beforeAccount === undefined) return readRecorded();
  const found = await temporal.workflow.getHandle(budgetId(cadre, account)).describe().catch(unlessNotFound);
  if (found?.status.name === 'RUNNING') return beforeAccount;
  const stored = await new ClosedAccounts(artifacts, temporal.options.namespace, cadre).read(account);
  // The transcript also counts refused steps, so it is only used if usage may have been lost.
  if (found?.status.name === 'COMPLETED' && stored !== undefined) return beforeAccount;
  const recorded = await readRecorded();
  const unseen = (unit: keyof Spent): number =>
    Math.max(beforeAccount[unit], recorded[unit] - amountTowardsLimit(stored ?? newAccount(account), unit));
  return {
    tokens: unseen('tokens'),
    microUsd: unseen('microUsd'),
    calls: unseen('calls'),
    steps: unseen('steps'),
  };
}
