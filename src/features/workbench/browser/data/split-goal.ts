import { isRecord } from '../../../../core/values/json';
import type { Field } from '../../../../format/field';
import type { TaskForm } from '../../api';

export interface Title {
  readonly name: string;
  /** Undefined if the goal is not that of a named task. */
  readonly fields?: readonly Field[];
}

/**
 * Splits a goal that `makeGoal` made into the task's name and its fields. Lists have only this text.
 * `isGenerated`: splits it even if the configuration has no such task.
 */
export function splitGoal(goal: string, forms: readonly TaskForm[] = [], isGenerated = false): Title {
  const [, prefix = goal, rest = ''] = /^([\w$-]+): (.*)$/s.exec(goal) ?? [];
  const form = forms.find(({ name, workflow }) => prefix === name || prefix === workflow);
  if (form === undefined && !isGenerated) return { name: goal };
  const properties = form?.input?.['properties'];
  const unused = new Set(isRecord(properties) ? Object.keys(properties) : []);
  const fields: [string, string][] = [];
  for (const part of rest === '' ? [] : rest.split(', ')) {
    const name = [...unused].find((one) => `${part} `.startsWith(`${one} `));
    const last = fields.at(-1);
    if (name !== undefined) {
      unused.delete(name);
      fields.push([name, part.slice(name.length + 1)]);
    } else if (last === undefined) fields.push(['', part]);
    else last[1] += `, ${part}`;
  }
  return { name: form?.name ?? prefix, fields };
}
