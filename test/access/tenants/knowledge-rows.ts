// The rows of `two-tenants.system.test.ts` for knowledge. `test/workflows/crdt/tenants.system.test.ts` has the copies of votes.
import type { AgentContext } from '../../../src';
import { type TenantRow, SECRET, cadre, makeStep, runStep } from './stage';

const addFinding = ({ knowledge }: AgentContext): void => knowledge.set('findings').add(SECRET);
const readFindings = ({ knowledge }: AgentContext): Promise<unknown> => knowledge.set('findings').values();
const saveFinding: TenantRow['write'] = (tenant) => runStep(tenant, addFinding);

async function runRow(tenant: string, act: (context: AgentContext) => unknown): Promise<unknown> {
  const results: unknown[] = [];
  for await (const row of await cadre.client.batch({ task: 'play', rows: [makeStep(act)], tenant }))
    results.push(row);
  return results;
}

export const KNOWLEDGE_ROWS: readonly TenantRow[] = [
  { what: 'knowledge in a step', write: saveFinding, read: (tenant) => runStep(tenant, readFindings) },
  {
    what: 'knowledge in the row of a batch',
    write: (tenant) => runRow(tenant, addFinding),
    read: (tenant) => runRow(tenant, readFindings),
  },
  {
    what: 'knowledge in the client',
    write: saveFinding,
    read: (tenant) => cadre.client.knowledge.tenant(tenant).read(),
  },
];
