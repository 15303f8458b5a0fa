import type { StartOptions } from '../../assembly/cadre-client';
import { validTaskId } from '../../core/naming/names';
import { budgetOf } from '../../cli-kit/options/budget-flag';
import { type ScopeFlags, scopeOfFlags } from '../../cli-kit/options/scope-flags';

/** Options of the commands that start a task or saga. */
export interface StartFlags extends ScopeFlags {
  readonly id?: string;
  readonly upgrade?: boolean;
  readonly budget?: string;
}

/** Checks the flags and returns them as options of the client. Throws InputInvalid. */
export function startOptions({ id, upgrade, budget, ...scope }: StartFlags): StartOptions {
  return {
    ...(id === undefined ? {} : { id: validTaskId(id) }),
    ...(upgrade ? { upgrade } : {}),
    ...(budget === undefined ? {} : { budget: budgetOf(budget) }),
    ...scopeOfFlags(scope),
  };
}
