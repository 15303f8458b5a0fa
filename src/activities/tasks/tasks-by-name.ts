import { CadreError } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import type { Task } from './define-task';

/** Maps names to tasks. Throws ConfigInvalid if two tasks share a name. */
export function tasksByName(tasks: readonly Task[]): ReadonlyMap<string, Task> {
  const byName = new Map<string, Task>();
  for (const task of tasks) {
    if (byName.has(task.name)) throw new CadreError('ConfigInvalid', `Two tasks are named "${task.name}"`);
    byName.set(task.name, task);
  }
  return byName;
}

/** Returns the task with this name. Throws InputInvalid if there is none. */
export function taskNamed(tasks: ReadonlyMap<string, Task>, name: string): Task {
  const task = tasks.get(name);
  if (task !== undefined) return task;
  const known = tasks.size === 0 ? 'none' : [...tasks.keys()].join(', ');
  const message = `No task is named "${name}" (tasks: ${known}): check its spelling, or list it in \`tasks\` of the configuration, and restart the workers`;
  throw new CadreError('InputInvalid', message);
}

/** True for a task from `defineTask`, even if another copy of this module made it. */
export function isTask(value: unknown): value is Task {
  return (
    isRecord(value) &&
    !('act' in value) &&
    (typeof (value['run'] ?? value['plan']) === 'function' || typeof value['workflow'] === 'string')
  );
}
