import { log } from '@temporalio/activity';
import { failureInfo, toApplicationFailure, withApplicationFailure } from '../../core/errors/failure-info';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { findDates } from '../../core/task/input-dates';
import type { ResolveTaskRequest, ResolvedTask } from '../../core/task/workflow-settings';
import { type Task, checkedTaskInput } from './define-task';
import { hidesContent } from '../telemetry/telemetry';

/**
 * Makes the local activity that finds a task in workflow code and parses its input. It returns null if there is
 * no such task. For a task that was started by name, it fails with InputInvalid if the input is invalid.
 * `hasConverter`: true if the user's payload converter decides which values reach the workflow.
 */
export function resolveTaskActivity(
  tasks: readonly Task[],
  hasConverter = false,
): (request: ResolveTaskRequest) => Promise<ResolvedTask | null> {
  return async (request) => {
    const resolved = await ('task' in request
      ? byName(tasks, request.task, request.input)
      : byWorkflow(tasks, request.workflow, request.input));
    if (resolved === null) return null;
    const name = 'task' in request ? request.task : request.workflow;
    const dates = withApplicationFailure(() => findDates(name, resolved.input, hasConverter));
    return dates.length === 0 ? resolved : { ...resolved, dates };
  };
}

async function byName(tasks: readonly Task[], name: string, input: unknown): Promise<ResolvedTask | null> {
  const task = tasks.find((one) => one.name === name);
  if (task?.workflow === undefined) return null;
  try {
    return { workflow: task.workflow, input: await checkedTaskInput(task, input) };
  } catch (cause) {
    const message = `The schema of the task "${name}" threw for this input: ${failureInfo(cause).message}`;
    throw toApplicationFailure(
      isCadreError(cause) ? cause : new CadreError('InputInvalid', message, { cause }),
    );
  }
}

/** `startWorkflow` accepts any input, so a schema that does not apply only causes a warning. */
async function byWorkflow(
  tasks: readonly Task[],
  workflow: string,
  input: unknown,
): Promise<ResolvedTask | null> {
  const [task, ...others] = tasks.filter((one) => one.workflow === workflow);
  if (task === undefined) return null;
  const unparsed = (reason: string): null => {
    log.warn(
      `The workflow ${workflow} gets its input unparsed. ${reason}. Start the task with client.start(name, input).`,
    );
    return null;
  };
  if (others.some((other) => other.input !== task.input)) return unparsed('Its tasks have different schemas');
  return checkedTaskInput(task, input).then(
    (parsed) => ({ workflow, input: parsed }),
    (error: unknown) => unparsed(hidesContent() ? 'The input is invalid' : failureInfo(error).message),
  );
}
