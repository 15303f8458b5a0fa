import { failedHooksOf } from '../client/task/failed-hooks';
import type { FailedHook } from '../core/hooks/hook-request';
import { oneLine } from '../core/text/one-line';
import type { Output } from './output';
import type { TaskSource } from '../client/task/task-source';
import { displayStep } from '../core/naming/display-names';

const MESSAGE_MAXIMUM_LENGTH = 200;

/** Warns of each failed hook of a task or batch, and returns the field for `--json`. */
export async function reportFailedHooks(
  client: TaskSource,
  task: string,
  output: Output,
): Promise<{ failedHooks?: readonly FailedHook[] }> {
  // The state of a task must stay readable without the artifact store.
  const failedHooks = await failedHooksOf(client, task).catch(() => []);
  for (const { hook, step, failure } of failedHooks) {
    const name = step === undefined ? hook : `${hook} for the step ${displayStep(step)}`;
    output.warn(`The hook ${name} has failed: ${oneLine(failure.message, MESSAGE_MAXIMUM_LENGTH)}`);
  }
  return failedHooks.length === 0 ? {} : { failedHooks };
}
