import {
  type BudgetLine,
  type DailyBudget,
  budgetProblems,
  dailyLine,
  tenantAccount,
} from '../../core/budget/budget';
import { toApplicationFailure } from '../../core/errors/failure-info';
import { CadreError } from '../../core/errors/failures';
import { shownJson } from '../../core/values/json';

/**
 * Daily budget (UTC) of each tenant, or a synchronous function that returns it. Undefined: no limit.
 * It does not apply to compensations, or to tasks without a tenant.
 */
export type TenantBudget = DailyBudget | ((tenant: string) => DailyBudget | undefined);

/** Returns the account of a tenant with its limits, or undefined if it has none. Throws ConfigInvalid. */
export function tenantLine(
  given: TenantBudget | undefined,
  tenant: string | undefined,
): BudgetLine | undefined {
  if (tenant === undefined) return undefined;
  const budget = typeof given === 'function' ? given(tenant) : given;
  if (budget === undefined) return undefined;
  // A promise has no fields, so it would pass as a budget without limits.
  const isPromise = typeof (budget as Partial<Promise<unknown>> | null)?.then === 'function';
  if (!isPromise && budgetProblems(budget, true).length === 0)
    return dailyLine(tenantAccount(tenant), budget);
  throw toApplicationFailure(
    new CadreError(
      'ConfigInvalid',
      `Expected \`tenantBudget\` of the tenant "${tenant}" to be an object of tokens, money and calls, or undefined, got ${isPromise ? 'a promise' : shownJson(budget)}`,
    ),
  );
}
