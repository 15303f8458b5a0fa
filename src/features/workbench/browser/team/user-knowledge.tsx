/** Looks up the knowledge of one user. The id is never part of the address. */
import type { JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { size } from '../../../../format/units';
import { UNTRUSTED_NOTE, formatUser, formatUserCommand, splitFacts } from '../../../../format/user-knowledge';
import type { UserKnowledgeReport, UserRequest } from '../../api';
import { call } from '../data/call';
import { localTime } from '../data/local-time';
import { Team } from '../data/team';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Badge } from '../parts/tone';
import { Value } from '../parts/value';
import { Known } from './learning';
import { Section } from './section';

export function UserKnowledge(): JSX.Element {
  const known = useContext(Team)?.memoryFields ?? [];
  const [typed, setTyped] = useState({ field: known[0] ?? 'user', id: '', tenant: '' });
  const [search, setSearch] = useState<{ request: UserRequest; number: number }>();
  const [field, tenant] = [typed.field.trim(), typed.tenant.trim()];
  const isComplete = field !== '' && typed.id.trim() !== '';
  const lookUp = (): void => {
    const request = { field, id: typed.id, ...(tenant !== '' && { tenant }) };
    if (isComplete) setSearch({ request, number: (search?.number ?? 0) + 1 });
  };
  const renderInput = (name: keyof typeof typed, label: string): JSX.Element => (
    <label>
      {label}
      <input
        type="text"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={typed[name]}
        onInput={({ currentTarget: { value } }) => setTyped((before) => ({ ...before, [name]: value }))}
        onKeyDown={({ key, isComposing }) => key === 'Enter' && !isComposing && lookUp()}
      />
    </label>
  );
  return (
    <Section title="Knowledge of a user">
      <div class="user-fields">
        {renderInput('field', 'Context field')}
        {renderInput('id', 'User id')}
        {renderInput('tenant', 'Tenant, if any')}
      </div>
      {known.length > 0 && (known.length > 1 || field !== known[0]) && (
        <p class="faint">The model agents keep their memories per {known.join(', ')}.</p>
      )}
      <button type="button" disabled={!isComplete} onClick={lookUp}>
        Look up
      </button>
      {search !== undefined && <Result key={search.number} request={search.request} />}
    </Section>
  );
}

function Result({ request }: { readonly request: UserRequest }): JSX.Element {
  const { value: report, error } = usePolled(() => call('userKnowledge', request), 'user');
  if (error !== undefined) return <Failure failure={error} />;
  return (
    <div class="user-knowledge">
      <p role="status">{report === undefined ? 'Reading…' : summarize(report)}</p>
      {report !== undefined && report.crdts.length > 0 && <Saved report={report} />}
    </div>
  );
}

function summarize({ user, crdts, bytes, deletedAt }: UserKnowledgeReport): string {
  if (crdts.length > 0) return `Knowledge of ${formatUser(user)}: ${size(bytes)}`;
  const deleted = deletedAt === undefined ? '' : ` Last deleted: ${localTime(deletedAt)}.`;
  return `No knowledge is saved for ${formatUser(user)}.${deleted}`;
}

function Saved({ report: { user, crdts } }: { readonly report: UserKnowledgeReport }): JSX.Element {
  const { facts, others } = splitFacts(crdts);
  return (
    <>
      {facts.length > 0 && (
        <ul class="known" aria-label="Facts">
          {facts.map(({ key, value, at, isTrusted }) => (
            <li key={`${isTrusted} ${key}`}>
              <Value value={value} exact />
              <span class="faint">{localTime(at)}</span>{' '}
              {!isTrusted && <Badge tone="asks" text="untrusted" />}
            </li>
          ))}
        </ul>
      )}
      {facts.some(({ isTrusted }) => !isTrusted) && <p class="faint">{UNTRUSTED_NOTE}</p>}
      {others.map((crdt) => (
        <Known key={`${crdt.type} ${crdt.name}`} crdt={crdt} isOfUser />
      ))}
      <p class="faint">To delete this knowledge, run this command, and then repeat it with --yes:</p>
      <pre class="plain">
        <code>{formatUserCommand(user)} --delete</code>
      </pre>
    </>
  );
}
