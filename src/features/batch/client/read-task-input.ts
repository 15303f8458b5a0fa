import type { TaskLog } from '../../../client/event-log/task-log';
import type { TaskSource } from '../../../client/task/task-source';
import { isCadreError } from '../../../core/errors/failures';
import { isRecord, valueAt } from '../../../core/values/json';
import { TASK_WORKFLOW } from '../../../core/naming/names';
import { readRow } from './read-row';

/** Returns the input of a row, of a task that was started by name, or of an agent that runs alone. Null if the history no longer has it. */
export async function readTaskInput(
  source: TaskSource,
  id: string,
  log: TaskLog,
): Promise<{ readonly value: unknown } | null> {
  const row = await readRow(source, id);
  if (row !== undefined) return { value: row.input };
  try {
    for await (const fact of log.facts()) {
      if (fact.kind !== 'workflowStarted' || fact.continuedFrom !== undefined) break;
      const { workflowType, input } = fact;
      if (workflowType !== TASK_WORKFLOW) return { value: input };
      if (!isRecord(input)) return null;
      if ('task' in input) return { value: input['input'] ?? {} };
      const steps = input['generatedGoal'] === true ? valueAt(input, ['plan', 'steps']) : undefined;
      return Array.isArray(steps) && steps.length === 1 ? { value: valueAt(steps[0], ['input']) } : null;
    }
  } catch (error) {
    // A fork outlives its original.
    if (!isCadreError(error) || error.type !== 'TaskNotFound') throw error;
  }
  return null;
}
