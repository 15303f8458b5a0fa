import type { JSX } from 'preact';
import type { Budget } from '../../../../core/budget/budget';

interface BudgetFieldsProps {
  readonly budget: Budget | undefined;
  /** Gets undefined if no limit is set. */
  readonly onChange: (budget: Budget | undefined) => void;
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

/** Optional limits of a new task. */
export function BudgetFields({ budget, onChange }: BudgetFieldsProps): JSX.Element {
  const set = (field: keyof Budget, value: number): void => {
    const limits = Object.entries({ ...budget, [field]: value }).filter(([, one]) => !Number.isNaN(one));
    onChange(limits.length === 0 ? undefined : Object.fromEntries(limits));
  };
  return (
    <details>
      <summary>Budget</summary>
      {LIMITS.map(([field, label, factor]) => (
        <label key={field}>
          {label}
          <input
            type="number"
            min={0}
            step="any"
            placeholder="no limit"
            onInput={({ currentTarget }) => set(field, currentTarget.valueAsNumber * factor)}
          />
        </label>
      ))}
    </details>
  );
}
