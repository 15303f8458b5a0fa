import type { TaskState } from '../../core/event-log/state';
import type { EarlierExecution } from '../../core/task/step-changes';
import { jsonBytes } from '../../core/values/json';
import type { ArtifactStore } from '../../storage/artifact-store';
import { Copies, type CopyOwner } from '../../storage/copies/copies';
import { toRecord } from '../../storage/records/record-list';

const INLINE_BYTES = 512;

/** Moves the long lists of a resumed task's earlier steps to the store, because the request of each new step has them. */
export async function storeEarlierSteps(
  artifacts: ArtifactStore,
  owner: CopyOwner,
  state: TaskState,
): Promise<TaskState> {
  const { learning } = state;
  if (learning?.earlier === undefined) return state;
  const copies = new Copies(artifacts, 'given', owner);
  const shorten = async (execution: EarlierExecution): Promise<EarlierExecution> => {
    const { latest } = execution;
    if (!('value' in latest) || jsonBytes(latest.value) <= INLINE_BYTES) return execution;
    return { ...execution, latest: await copies.put(toRecord(latest.value)) };
  };
  const executions = await Promise.all(learning.earlier.executions.map(shorten));
  return { ...state, learning: { ...learning, earlier: { ...learning.earlier, executions } } };
}
