import { readRow } from '../../batch/client/read-row';
import type { CadreClient } from '../../../assembly/cadre-client';
import { isCadreError } from '../../../core/failures';
import { isRecord } from '../../../core/json';
import { TASK_WORKFLOW } from '../../../core/names';
import type { StoredValue } from '../api';

/** Returns the input of a row, or of a task that was started by name. Null if the history no longer has it. */
export async function taskInput(client: CadreClient, id: string): Promise<StoredValue | null> {
  const row = await readRow(client, id);
  if (row !== undefined) return { value: row.input };
  try {
    for await (const fact of client.task(id).log.facts()) {
      if (fact.kind !== 'workflowStarted' || fact.continuedFrom !== undefined) break;
      const { workflowType, input } = fact;
      if (workflowType !== TASK_WORKFLOW) return { value: input };
      return isRecord(input) && 'task' in input ? { value: input['input'] ?? {} } : null;
    }
  } catch (error) {
    // A fork outlives its original.
    if (!isCadreError(error) || error.type !== 'TaskNotFound') throw error;
  }
  return null;
}
