import type { Client } from '@temporalio/client';
import { SharedKnowledge } from '../../../client/crdt/shared-knowledge';
import { TemporalReplicas } from '../../../client/crdt/temporal-replicas';
import { failureInfo } from '../../../core/errors/failure-info';
import { KNOWLEDGE_REPAIR, formatKnowledgeSize } from '../../../format/knowledge-size';
import { type Finding, ok } from './finding';
import { listUnmigrated } from '../../../client/crdt/migrate-knowledge';
import { FAILURES } from '../../../core/errors/failures';
import { plain } from '../../../format/agent';

/** Reports how full the team's knowledge is. Reports nothing if the team has none. */
export async function checkKnowledgeSize(
  client: Client,
  cadre: string,
  add: (finding: Finding) => void,
): Promise<void> {
  const check = 'knowledge';
  try {
    if ((await new TemporalReplicas(client, cadre).members()).length === 0) return;
    const { size, crdts } = await new SharedKnowledge(client, cadre).read();
    if (size === undefined || crdts.length === 0) return;
    const message = formatKnowledgeSize(size);
    add(size.isNearlyFull ? { check, kind: 'warning', message, fix: KNOWLEDGE_REPAIR } : ok(check, message));
  } catch (error) {
    add({ check, kind: 'warning', message: `cannot be read: ${failureInfo(error).message}` });
  }
}

/** Lists the names for which the tasks of tenants would wait. `shared`: the names that all tenants share. */
export async function checkUnmigratedNames(
  source: Parameters<typeof listUnmigrated>[0],
  shared: readonly string[],
  add: (finding: Finding) => void,
): Promise<void> {
  const check = 'tenants';
  try {
    const names = (await listUnmigrated(source)).filter((name) => !shared.includes(name));
    if (names.length === 0) return;
    add({
      check,
      kind: 'warning',
      message: `a new task with a tenant waits for a person if it uses a name with earlier entries: ${names.map((name) => `"${plain(name)}"`).join(', ')}`,
      fix: FAILURES.KnowledgeNotMigrated.fix,
    });
  } catch (error) {
    add({
      check,
      kind: 'warning',
      message: `the earlier names cannot be read: ${failureInfo(error).message}`,
    });
  }
}
