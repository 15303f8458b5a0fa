import { type Budget, taskAccount } from '../../../core/budget/budget';
import { accountRows } from '../../../core/budget/format';
import { MICRO, type ModelUsage, totalOf } from '../../../core/budget/usage';
import type { BatchClient } from '../../batch/client/batch-index';
import { TemporalBudgets } from '../../../client/budget/budgets';

/** The shortest `wallTime` of a budget, in ms. */
const WALL_TIME_MINIMUM = 1000;

/** Returns the part of `budget` that the batch with this root has left. `elapsed` is in ms. */
export async function remainingBudget(
  { temporal, cadre, artifacts }: BatchClient,
  budget: Budget,
  { root, usage, elapsed }: { root: string; usage: readonly ModelUsage[]; elapsed: number },
): Promise<Budget> {
  // Only the account has steps and child tasks. Only `usage` has the runs without a budget.
  const account = accountRows(await new TemporalBudgets(temporal, cadre, artifacts).state(taskAccount(root)));
  const { tokens, calls, microUsd } = totalOf(usage);
  const used = { tokens, calls, money: microUsd / MICRO, steps: 0 };
  const left: { -readonly [Unit in keyof Budget]: Budget[Unit] } = { ...budget };
  for (const unit of ['tokens', 'calls', 'money', 'steps'] as const) {
    const row = account.find((one) => one.unit === unit);
    const spent = Math.max(used[unit], row ? row.used + row.unseen : 0);
    if (budget[unit] !== undefined) left[unit] = Math.max(0, Number((budget[unit] - spent).toFixed(6)));
  }
  if (budget.wallTime !== undefined)
    left.wallTime = Math.max(WALL_TIME_MINIMUM, Number(budget.wallTime) - elapsed);
  return left;
}
