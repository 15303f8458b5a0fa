import type { Client } from '@temporalio/client';
import { listed } from '../../client/listing/listed';
import { CadreError } from '../../core/errors/failures';
import { taskQueue } from '../../core/naming/names';
import type { ArtifactStore } from '../../storage/artifact-store';
import { locationOf, readStoreId } from '../../storage/store-id';
import { THREADS_FOLDER } from '../../storage/thread/thread-store';

/**
 * Returns the refusal of a store without an id and without chats, if Temporal lists a turn of the team. The first
 * worker must not make such a store the team's. An adoption gives the store an id, which ends the refusal.
 */
export async function findLostChats(
  client: Client,
  cadre: string,
  artifacts: ArtifactStore,
): Promise<CadreError | undefined> {
  if (artifacts.listRecords === undefined || (await readStoreId(artifacts)) !== undefined) return undefined;
  const query = `TaskQueue = "${taskQueue(cadre)}" AND WorkflowId STARTS_WITH "turn-"`;
  if (await isEmpty(listed(client, { query, pageSize: 1 }))) return undefined;
  if (!(await isEmpty(artifacts.listRecords(THREADS_FOLDER)))) return undefined;
  return new CadreError(
    'StoreMismatch',
    `Temporal lists chats of the team "${cadre}", but ${locationOf(artifacts) ?? 'the store of this process'} has none`,
  );
}

async function isEmpty(items: AsyncIterable<unknown>): Promise<boolean> {
  for await (const _ of items) return false;
  return true;
}
