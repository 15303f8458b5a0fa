// Accounts that wait for their timers, or for the deletion of their history.
import { NOTHING_SPENT } from '../../../src/core/budget/account';
import { budgetId } from '../../../src/core/naming/names';
import { mapConcurrently } from '../../../src/util/map-concurrently';
import { until } from '../../support/cli';
import { rounds } from '../../support/size';
import {
  REACHED,
  accountOf,
  budgets,
  cadre,
  close,
  isGone,
  paid,
  start,
  stored,
  useAccounts,
  workflowOf,
  workflowsWith,
} from './closing-stage';

useAccounts();

test('an account is readable and reopens without its history, and is deleted with its task', async () => {
  const task = await start(5, { budget: { calls: 2 } });
  await expect(task.result()).rejects.toMatchObject(REACHED);
  const account = await accountOf(task);
  await cadre.client.temporal.workflowService.deleteWorkflowExecution({
    namespace: cadre.server.namespace,
    workflowExecution: { workflowId: budgetId('cadre', account), runId: await close(account) },
  });
  await until(() => isGone(account), 120_000);
  expect(await budgets.read(account)).toMatchObject({ running: false, state: { used: { calls: 2 } } });
  const runs: string[] = [];
  for (const calls of [3, 4]) {
    await expect((await task.resume({ budget: { calls } })).result()).rejects.toMatchObject(REACHED);
    expect(paid).toBe(calls);
    runs.push(await close(account));
  }
  await cadre.client.delete(task.id);
  expect(await stored.read(account)).toBeUndefined();
  for (const runId of runs) expect(await isGone(account, runId)).toBe(true);
}, 300_000);

test('ended tasks with budgets leave no account open', async () => {
  const accounts = await mapConcurrently(Array.from({ length: rounds(50, 1000) }), 16, async () => {
    const task = await start(1, { budget: { calls: 2 } });
    await task.result();
    return accountOf(task);
  });
  await mapConcurrently(accounts, 16, async (account) => {
    await workflowOf(account).result();
    expect(await stored.read(account)).toMatchObject({ used: { calls: 1 }, reserved: NOTHING_SPENT });
  });
  await until(async () => (await workflowsWith('Running')) === 0);
}, 900_000);
