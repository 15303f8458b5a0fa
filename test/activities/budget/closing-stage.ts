// Set-up of `closing.system.test.ts` and `closing.long.test.ts`.
import { randomUUID } from 'node:crypto';
import type { AgentContext } from '../../../src/activities/agent-context';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { TemporalBudgets } from '../../../src/client/budget/budgets';
import { unlessNotFound } from '../../../src/client/connection/grpc-status';
import { type AccountOperation, NOTHING_SPENT } from '../../../src/core/budget/account';
import { type Budget, type ParentTask, taskAccount } from '../../../src/core/budget/budget';
import { budgetId } from '../../../src/core/naming/names';
import { ClosedAccounts } from '../../../src/storage/closed-accounts';
import { defineTask, step as taskStep } from '../../../src';
import { z } from 'zod';
import { agent, step } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

export const ONE_CALL = { ...NOTHING_SPENT, calls: 1 };
export const REACHED = { type: 'BudgetReached' };
export let paid = 0;
export let parent: ParentTask;

/** Makes `input` calls, or one. */
async function pay(input: unknown, context: AgentContext): Promise<string> {
  ({ parent } = context);
  const amount = { tokens: 1, microUsd: 0, calls: 1 };
  for (let number = 0; number < (typeof input === 'number' ? input : 1); number += 1) {
    await context.calls.run({
      kind: 'model',
      name: 'a/model',
      request: { number },
      reserves: amount,
      run: () => Promise.resolve((paid += 1)),
      usageOf: () => ({
        ...amount,
        model: 'a/model',
        inputTokens: 1,
        cachedTokens: 0,
        outputTokens: 0,
        unseen: 0,
      }),
    });
  }
  return 'paid';
}

export let cadre: ServerCadre;
export let budgets: TemporalBudgets;
export let stored: ClosedAccounts;

export function start(calls: number, more: { budget?: Budget; parent?: ParentTask }): Promise<TaskHandle> {
  return cadre.client.start({
    goal: 'pay',
    plan: { steps: [step('a', 'payer', { input: calls })] },
    ...more,
  });
}

export async function accountOf(task: TaskHandle): Promise<string> {
  return taskAccount((await task.describe()).state.root);
}

export function workflowOf(account: string, runId?: string) {
  return cadre.client.temporal.workflow.getHandle(budgetId('cadre', account), runId);
}

/** Closes an account once its calls are settled. Returns the id of its run. */
export async function close(account: string, reserved = 0): Promise<string> {
  await until(async () => (await budgets.state(account)).reserved.calls === reserved);
  const { runId } = await workflowOf(account).describe();
  await workflowOf(account, runId).cancel();
  await workflowOf(account, runId).result();
  return runId;
}

export async function isGone(account: string, runId?: string): Promise<boolean> {
  return (await workflowOf(account, runId).describe().catch(unlessNotFound)) === undefined;
}

export function newName(): string {
  return taskAccount(randomUUID());
}

export function send(account: string, operation: AccountOperation, worker: string = randomUUID(), calls = 1) {
  const message = { worker, turn: 1, limits: { calls }, revision: 0, operations: [operation] };
  return budgets.exchange(account, message, Date.now() + 30_000);
}

export function reserve(account: string, id: string, calls = 1) {
  return send(account, { do: 'reserve', id, amount: ONE_CALL }, randomUUID(), calls);
}

export async function workflowsWith(status: string): Promise<number> {
  const query = `WorkflowType = "budget" AND ExecutionStatus = "${status}"`;
  return (await cadre.client.temporal.workflow.count(query)).count;
}

/** Starts a server and a worker for the tests of a file. */
export function useAccounts(): void {
  beforeAll(async () => {
    const payer = agent('payer', pay);
    const local = agent('local', (_, { attempt }) => attempt, { policy: { local: true } });
    const tasks = [
      defineTask({
        name: 'pay',
        description: 'Pays',
        input: z.number(),
        plan: (input) => taskStep(payer, input),
      }),
    ];
    cadre = await startServerCadre([payer, local], { tasks });
    budgets = new TemporalBudgets(cadre.client.temporal, 'cadre', cadre.client.artifacts);
    stored = new ClosedAccounts(cadre.client.artifacts, cadre.server.namespace, 'cadre');
  });
  afterAll(() => cadre.close());
  beforeEach(() => void (paid = 0));
  afterEach(() => jest.restoreAllMocks());
}
