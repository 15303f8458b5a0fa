/** Parses the options `--context` and `--tenant`. */
import { inputSchemaOf } from '../../activities/tasks/input-schema';
import type { Task } from '../../activities/tasks/define-task';
import { type TaskScope, readScope } from '../../core/task/task-scope';
import { CadreError } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import { parseJsonOption } from './json-option';

export interface ScopeFlags {
  readonly context?: string;
  readonly tenant?: string;
}

export const CONTEXT_OPTION = [
  '--context <json>',
  'data for all agents and tools, as a JSON object or a file with it',
] as const;
export const TENANT_OPTION = [
  '--tenant <name>',
  'customer that the work is for: selects its knowledge, fairness, costs and tenantBudget',
] as const;

/** Throws InputInvalid or InputTooLarge. */
export function scopeOfFlags({ context, tenant }: ScopeFlags): TaskScope {
  return readScope({
    context: context === undefined ? undefined : parseJsonOption('--context', context),
    tenant,
  });
}

/**
 * Takes both options out of the arguments of `cadre run`. After the name of a task that has a field `context`
 * or `tenant`, the option sets that field and stays in `rest`.
 */
export function takeScopeFlags(
  args: readonly string[],
  tasks: readonly Task[],
): { readonly flags: ScopeFlags; readonly rest: readonly string[] } {
  const flags: Record<string, string> = {};
  const rest: string[] = [];
  const left = [...args];
  for (let argument = left.shift(); argument !== undefined; argument = left.shift()) {
    const [, name, inline] = /^--(context|tenant)(?:=([^]*))?$/.exec(argument) ?? [];
    const task = tasks.find((one) => one.name === rest[0]);
    if (name === undefined || (task !== undefined && hasField(task, name))) {
      rest.push(argument);
      continue;
    }
    const value = inline ?? left.shift();
    if (value === undefined) throw new CadreError('InputInvalid', `Expected a value after ${argument}`);
    flags[name] = value;
  }
  return { flags, rest };
}

function hasField(task: Task, name: string): boolean {
  const { properties } = inputSchemaOf(task);
  return isRecord(properties) && Object.hasOwn(properties, name);
}
