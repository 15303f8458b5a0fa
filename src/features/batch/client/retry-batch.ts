import { scopeOf } from '../../../core/task/task-scope';
import { CadreError } from '../../../core/errors/failures';
import { type BatchClient, BatchIndex } from './batch-index';
import { startFound } from './start-batch';

/**
 * Runs the failed rows of a batch again, from its stored rows and with its last budget and `atOnce`. A stopped or
 * paused batch also continues. An evaluation that may not write stays read-only. Throws TaskNotFound, TaskExists if it
 * belongs to another team, and InputInvalid if it still runs or is a map.
 */
export async function retryBatch(client: BatchClient, id: string): Promise<void> {
  const known = await new BatchIndex(client).requireOwn(id);
  if (known === undefined) throw new CadreError('TaskNotFound', `There is no batch "${id}"`);
  const by = known.input.mapped?.by;
  if (by !== undefined)
    throw new CadreError(
      'InputInvalid',
      `The rows of ${id} cannot be retried: it is a step of the task ${by}. Fork that task`,
    );
  if (known.state === 'running' || known.state === 'stopping')
    throw new CadreError('InputInvalid', `The batch ${id} still runs: wait for its end, or cancel it`);
  const { input } = known;
  await startFound(
    client,
    { id, known, rows: input, names: [], warnings: [] },
    { task: input.task, rows: [], retryFailed: true, ...scopeOf(input) },
    { starts: () => undefined, ignored: () => undefined, readOnly: input.readOnly },
  );
}
