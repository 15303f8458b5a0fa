import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Budget } from '../../../../core/budget/budget';

/** The texts of the fields, in the units of their labels. */
export type TypedBudget = Readonly<Partial<Record<keyof Budget, string>>>;

interface BudgetFieldsProps {
  readonly budget: TypedBudget;
  readonly onChange: (budget: TypedBudget) => void;
}

/** Field, label, and the factor from the label's unit to the field's unit. */
const LIMITS = [
  ['money', 'US dollars', 1],
  ['tokens', 'Tokens', 1],
  ['calls', 'Model calls', 1],
  ['steps', 'Steps', 1],
  ['depth', 'Levels of children', 1],
  ['wallTime', 'Seconds', 1000],
] as const satisfies readonly (readonly [keyof Budget, string, number])[];

/** Returns undefined if no limit is set. */
export function parseBudget(typed: TypedBudget): Budget | undefined {
  const limits = LIMITS.flatMap(([field, , factor]) =>
    typed[field] ? [[field, Number(typed[field]) * factor] as const] : [],
  );
  return limits.length === 0 ? undefined : Object.fromEntries(limits);
}

/** Optional limits of a new task. */
export function BudgetFields({ budget, onChange }: BudgetFieldsProps): JSX.Element {
  // Limits from a draft must be visible.
  const [startsOpen] = useState(parseBudget(budget) !== undefined);
  return (
    <details open={startsOpen}>
      <summary>Budget</summary>
      {LIMITS.map(([field, label]) => (
        <label key={field}>
          {label}
          <input
            type="number"
            min={0}
            step="any"
            placeholder="no limit"
            value={budget[field] ?? ''}
            onInput={({ currentTarget }) => onChange({ ...budget, [field]: currentTarget.value })}
          />
        </label>
      ))}
    </details>
  );
}
