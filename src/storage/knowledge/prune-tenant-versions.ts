/** Removes the old generations of tenants' knowledge to which no stored task refers, and the records of deleted readers. */
import type { Team } from '../../core/crdt/replicas/replicas';
import { mapConcurrently } from '../../util/map-concurrently';
import type { ListedRecord } from '../artifact-store';
import type { DeletingStore } from '../owner-folder';
import { fromRecord } from '../records/record-list';
import { unlessDamaged } from '../records/unless-damaged';
import { tenantsFolder } from './tenant-store';

const AT_ONCE = 16;
const RECORD = /^(?<tenant>[^/]+\/[^/]+\/[^/]+)\/(?<kind>data|generations)\/(?<number>\d+)(?:\/|$)/;

interface Generation {
  readonly tenant: string;
  readonly number: number;
  /** The records that name its readers. */
  readonly readers: ListedRecord[];
}

/** Keeps the generations that were current after `before` (ms since 1970). */
export async function pruneTenantVersions(
  artifacts: DeletingStore,
  team: Team,
  before: number,
): Promise<void> {
  const stored = new Map<string, Generation>();
  /** The latest generation of each tenant that has begun before `before`. */
  const oldestKept = new Map<string, number>();
  for await (const { name, writtenAt } of artifacts.listRecords(tenantsFolder(team))) {
    const { tenant, kind, number: digits } = RECORD.exec(name)?.groups ?? {};
    if (tenant === undefined) continue;
    const number = Number(digits);
    if (kind === 'generations') {
      if (writtenAt < before) oldestKept.set(tenant, Math.max(oldestKept.get(tenant) ?? 0, number));
      continue;
    }
    const folder = `${tenant}/data/${number}`;
    const generation = stored.get(folder) ?? { tenant, number, readers: [] };
    if (name.startsWith(`${folder}/readers/`)) generation.readers.push({ name, writtenAt });
    stored.set(folder, generation);
  }
  const needed = new Set<string>();
  const readers = [...stored].flatMap(([folder, one]) =>
    one.readers.map((reader) => ({ folder, ...reader })),
  );
  await mapConcurrently(readers, AT_ONCE, async ({ folder, name, writtenAt }) => {
    // A task writes this record before its first read.
    if (writtenAt >= before || (await isStored(artifacts, name))) needed.add(folder);
    else await artifacts.removeRecord(name);
  });
  const unused = [...stored].filter(
    ([folder, { tenant, number }]) => number < (oldestKept.get(tenant) ?? 0) && !needed.has(folder),
  );
  await mapConcurrently(unused, AT_ONCE, ([folder]) => artifacts.removeRecords(folder));
}

/** Returns true if the task in the record `reader` still has its first reads. */
async function isStored(artifacts: DeletingStore, reader: string): Promise<boolean> {
  const content = await artifacts.recall(reader).catch(unlessDamaged);
  if (content === undefined) return true;
  for await (const _ of artifacts.listRecords(`${fromRecord<string>(content)}/knowledge`)) return true;
  return false;
}
