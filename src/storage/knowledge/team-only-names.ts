/**
 * Finds the names that only the team writes. A tenant that reads one probably needs it in `sharedKnowledge`.
 *
 * The record `tenant-names/NAME` notes that a tenant has written a name of the team, so the search succeeds only once.
 */
import type { Team } from '../../core/crdt/replicas/replicas';
import { digest } from '../../util/digest';
import type { ArtifactStore } from '../artifact-store';
import { unlessDamaged } from '../records/unless-damaged';
import type { TeamNames } from './earlier-names';
import { TenantStore, migrationOf, tenantsFolder } from './tenant-store';

/** Returns true if the team has entries under `name`, and no tenant has written it. `tenant` is the one that reads. */
export async function isTeamOnly(
  artifacts: ArtifactStore,
  source: TeamNames,
  tenant: string,
  name: string,
): Promise<boolean> {
  const note = `${tenantsFolder(source.team)}/tenant-names/${digest(name, 32)}`;
  if ((await artifacts.recall(note)) !== undefined) return false;
  if ((await source.listNames?.())?.includes(name) !== true) return false;
  if (!(await hasAnyTenantWritten(artifacts, source.team, tenant, name))) return true;
  await artifacts.record(note, new Uint8Array());
  return false;
}

async function hasAnyTenantWritten(
  artifacts: ArtifactStore,
  team: Team | undefined,
  reader: string,
  name: string,
): Promise<boolean> {
  if (artifacts.listRecords === undefined) return new TenantStore(artifacts, team, reader).hasName(name);
  const folders = new Set<string>();
  for await (const record of artifacts.listRecords(tenantsFolder(team))) {
    const folder = /^[^/]+\/[^/]+\/[0-9a-f]{32}(?=\/)/.exec(record.name)?.[0];
    if (folder === undefined) continue;
    // A person has begun to copy the team's entries, and decides for the other tenants too.
    if (record.name.startsWith(migrationOf(folder, name))) return false;
    folders.add(folder);
  }
  // One at a time, because each tenant may have megabytes.
  for (const folder of folders)
    if (await new TenantStore(artifacts, team, '', folder).hasName(name).catch(unlessDamaged)) return true;
  return false;
}
