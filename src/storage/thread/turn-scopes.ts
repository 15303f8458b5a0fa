import { type TaskScope, scopeOf } from '../../core/task/task-scope';
import { mapConcurrently } from '../../util/map-concurrently';
import type { ArtifactStore } from '../artifact-store';
import { readUnclaimedScopes } from '../earlier-threads/unclaimed-scopes';
import { readLimitsOf } from '../records/read-limits';
import { type Claim, Claims } from './claims';
import { JsonRecord, transcriptFolder } from './thread-store';

/** Returns the context and the tenant of each turn of the thread `key`. Takes one read per turn. */
export async function readTurnScopes(store: ArtifactStore, key: string): Promise<TaskScope[]> {
  const records = await listClaims(store, key);
  const claims = await mapConcurrently(records, readLimitsOf(store).atOnce, (record) => record.read());
  const requests = claims.flatMap((claim) => claim?.request ?? []);
  const unclaimed = await readUnclaimedScopes(store, key, new Set(requests.map(({ turn }) => turn)));
  return [...requests.map((one) => scopeOf(one)), ...unclaimed];
}

/** Prefers a listing, because an interrupted deletion leaves gaps between the numbers. */
async function listClaims(store: ArtifactStore, key: string): Promise<JsonRecord<Claim>[]> {
  if (store.listRecords === undefined) {
    const claims = new Claims(store, key);
    const { epoch = '', number = 0 } = (await claims.readLast()) ?? {};
    return Array.from({ length: number }, (_, index) => claims.record({ epoch, number: index + 1 }));
  }
  const records: JsonRecord<Claim>[] = [];
  for await (const { name } of store.listRecords(`${transcriptFolder(key)}/claims`))
    if (/\/(?:first|[0-9a-f-]+-\d+)$/.test(name)) records.push(new JsonRecord(store, name));
  return records;
}
