/** Looks up the knowledge of one tenant. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { formatKnowledgeSize, formatTenantRepair } from '../../../../format/knowledge-size';
import { call } from '../data/call';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Known } from './learning';
import { Section } from './section';

export function TenantKnowledge(): JSX.Element {
  const [typed, setTyped] = useState('');
  const [search, setSearch] = useState<{ tenant: string; number: number }>();
  const tenant = typed.trim();
  const lookUp = (): void => {
    if (tenant !== '') setSearch({ tenant, number: (search?.number ?? 0) + 1 });
  };
  return (
    <Section title="Knowledge of a tenant">
      <div class="user-fields">
        <label>
          Name of the tenant
          <input
            type="text"
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            value={typed}
            onInput={({ currentTarget }) => setTyped(currentTarget.value)}
            onKeyDown={({ key, isComposing }) => key === 'Enter' && !isComposing && lookUp()}
          />
        </label>
      </div>
      <button type="button" disabled={tenant === ''} onClick={lookUp}>
        Show its knowledge
      </button>
      {search !== undefined && <Result key={search.number} tenant={search.tenant} />}
    </Section>
  );
}

function Result({ tenant }: { readonly tenant: string }): JSX.Element {
  const { value: report, error } = usePolled(() => call('tenantKnowledge', { tenant }), 'tenant');
  if (error !== undefined) return <Failure failure={error} />;
  if (report === undefined) return <p role="status">Reading…</p>;
  const { crdts, size } = report;
  if (crdts.length === 0) return <p role="status">No knowledge is saved for the tenant "{tenant}".</p>;
  return (
    <div class="user-knowledge">
      <p role="status">
        Knowledge of the tenant "{tenant}": {formatKnowledgeSize(size)}
      </p>
      {size.isNearlyFull && <p class="warning">{formatTenantRepair(tenant)}</p>}
      {crdts.map((crdt) => (
        <Known key={`${crdt.type} ${crdt.name}`} crdt={crdt} />
      ))}
    </div>
  );
}
