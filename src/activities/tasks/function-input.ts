import { isJson } from '../../core/values/json';
import { type Task, checkedTaskInput } from './define-task';

/**
 * Returns the input that the step of a task's function records. It is the parsed one, so that generated defaults stay
 * the same. If JSON cannot hold that, each replay parses again. Throws InputInvalid.
 */
export async function functionInput(
  task: Task,
  given: unknown,
): Promise<{ readonly input: unknown; readonly parses?: true }> {
  const input = await checkedTaskInput(task, given);
  return isJson(input) ? { input } : { input: given, parses: true };
}
