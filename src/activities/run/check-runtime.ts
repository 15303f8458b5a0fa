import { CadreError } from '../../core/errors/failures';
import type { Task } from '../tasks/define-task';

/** Throws ConfigInvalid on Bun if one of `tasks` has a function. Bun lacks the promise hooks that `Bursts` needs. */
export function checkRuntime(tasks: readonly Pick<Task, 'name' | 'run'>[]): void {
  if (process.versions['bun'] === undefined) return;
  const task = tasks.find(({ run }) => run !== undefined);
  if (task === undefined) return;
  throw new CadreError(
    'ConfigInvalid',
    `The task "${task.name}" has a \`run\` function, which Bun cannot run. Use Node.js 26 or newer for workers and tests. Clients work on Bun`,
  );
}
