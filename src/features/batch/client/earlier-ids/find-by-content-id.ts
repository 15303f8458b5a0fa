import { CadreError } from '../../../../core/errors/failures';
import { type BatchClient, type KnownBatch, BatchIndex } from '../batch-index';

/** Returns the team's batch with a default id of 0.4.0. Throws TaskExists if two teams may have run it. */
export async function findByContentId(client: BatchClient, id: string): Promise<KnownBatch | undefined> {
  const index = new BatchIndex(client);
  const known = await index.byId(id);
  if (known === undefined || known.cadre === client.cadre) return known;
  if ((await index.recordsOf(id)).length === 0) return undefined;
  // Either our batch expired before the other team took its id, or 0.4.0 listed the other team's batch as ours.
  throw new CadreError(
    'TaskExists',
    `The team "${client.cadre}" may have run these rows as the batch "${id}", which now belongs to the team "${known.cadre}". To run all rows, choose another id (--id)`,
  );
}
