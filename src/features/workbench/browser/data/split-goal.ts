import type { TaskForm } from '../../api';

export interface Title {
  readonly name: string;
  /** The beginning of the input as text, whose values may contain commas. Absent unless the task has a name. */
  readonly summary?: string;
}

/**
 * Splits the task's name from a goal that `makeGoal` made. A name has no colon.
 * `isGenerated`: splits it even if the configuration has no such task.
 */
export function splitGoal(goal: string, forms: readonly TaskForm[] = [], isGenerated = false): Title {
  const [, prefix = goal, summary = ''] = /^([\w$-]+): (.*)$/s.exec(goal) ?? [];
  const form = forms.find(({ name, workflow }) => prefix === name || prefix === workflow);
  return form === undefined && !isGenerated ? { name: goal } : { name: form?.name ?? prefix, summary };
}
