import type { Client } from '@temporalio/client';
import { SharedKnowledge } from '../../../client/crdt/shared-knowledge';
import { TemporalReplicas } from '../../../client/crdt/temporal-replicas';
import { failureInfo } from '../../../core/errors/failure-info';
import { KNOWLEDGE_REPAIR, formatKnowledgeSize } from '../../../format/knowledge-size';
import { type Finding, ok } from './finding';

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
