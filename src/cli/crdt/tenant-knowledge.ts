/** `cadre knowledge --tenant`: shows and deletes the knowledge of one tenant. It needs no server. */
import { EXIT } from '../../cli-kit/exit';
import { type Output, count, stamp } from '../../cli-kit/output';
import { openStoreClient } from '../../cli-kit/session';
import type { TenantKnowledgeStatus } from '../../client/crdt/tenant-knowledge';
import { formatKnowledgeSize, formatTenantRepair } from '../../format/knowledge-size';
import { crdtRows } from './crdt-rows';
import type { UserFlags } from './user-knowledge';

export async function runForTenant(tenant: string, flags: UserFlags, output: Output): Promise<number> {
  await using session = await openStoreClient(flags);
  const { cadre } = session.client;
  const knowledge = session.client.knowledge.tenant(tenant);
  // Damaged knowledge must still be deleted, so it is not read first.
  if (flags.delete && flags.yes) {
    await knowledge.delete();
    output.confirm(`Deleted the knowledge of the tenant "${tenant}" of the team "${cadre}".`);
    output.line('Copies of the values stay in the tasks that have used them. Its users keep their memories.');
    output.value({ tenant, deleted: true });
    return EXIT.done;
  }
  const status = await knowledge.read();
  writeKnowledge(status, cadre, flags.all === true, output);
  if (flags.delete) output.line('Add --yes to delete this knowledge.');
  output.value(flags.delete ? { ...status, deleted: false } : status);
  return EXIT.done;
}

function writeKnowledge(
  { tenant, crdts, size, deletedAt }: TenantKnowledgeStatus,
  cadre: string,
  all: boolean,
  output: Output,
): void {
  const name = `the tenant "${tenant}" of the team "${cadre}"`;
  if (crdts.length === 0) {
    output.line(`No knowledge is saved for ${name}.`);
    if (deletedAt !== undefined) output.line(`It was last deleted at ${stamp(deletedAt)} UTC.`);
    return;
  }
  const entries = crdts.reduce((total, crdt) => total + crdt.entries.length, 0);
  output.line(`Knowledge of ${name}: ${count(entries, 'entry', 'entries')}`);
  if (size.isNearlyFull)
    output.warn(`The knowledge is ${formatKnowledgeSize(size)}. ${formatTenantRepair(tenant)}`);
  else output.line(`  Size    ${formatKnowledgeSize(size)}`);
  // All values of a tenant have the same writer, so the table leaves out that column.
  const rows = crdts.flatMap((crdt) => crdtRows(crdt, all)).map((row) => row.toSpliced(3, 1));
  output.table([['KIND', 'NAME', 'VALUE', 'AT (UTC)'], ...rows]);
}
