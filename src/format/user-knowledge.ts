/** Formats the knowledge of one user, for the command line and the workbench. */
import type { CrdtStatus, EntryStatus } from '../client/crdt/knowledge-status';
import { FACTS, UNTRUSTED_FACTS } from '../core/crdt/facts';
import { shellWord } from './shell-word';

/** Everything that selects the knowledge of a user. */
export interface ShownUser {
  readonly namespace: string;
  readonly cadre: string;
  readonly tenant?: string | undefined;
  readonly field: string;
  readonly id: string;
}

export interface Fact extends EntryStatus {
  readonly isTrusted: boolean;
}

export const UNTRUSTED_NOTE = 'A model wrote the untrusted facts after it had read untrusted text.';

/** Separates the facts of `memory`, with the newest first, from the other CRDTs. */
export function splitFacts(crdts: readonly CrdtStatus[]): { facts: Fact[]; others: CrdtStatus[] } {
  const hasFacts = ({ type, name }: CrdtStatus): boolean =>
    type === 'orSet' && (name === FACTS || name === UNTRUSTED_FACTS);
  const facts = crdts
    .filter(hasFacts)
    .flatMap(({ name, entries }) => entries.map((entry) => ({ ...entry, isTrusted: name === FACTS })));
  return {
    facts: facts.sort((a, b) => a.at - b.at).toReversed(),
    others: crdts.filter((crdt) => !hasFacts(crdt)),
  };
}

/** Names the tenant, team and namespace, because a wrong one looks like an unknown user. */
export function formatUser({ namespace, cadre, tenant, field, id }: ShownUser): string {
  const scope = tenant === undefined ? 'no tenant' : `tenant "${tenant}"`;
  return `${field} ${JSON.stringify(id)} (${scope}, team "${cadre}", namespace "${namespace}")`;
}

/** Returns the command that shows the user's knowledge. */
export function formatUserCommand({ namespace, cadre, tenant, field, id }: ShownUser): string {
  return [
    `npx --no-install cadre knowledge --per ${shellWord(field)}=${shellWord(id)}`,
    ...(tenant === undefined ? [] : [`--tenant ${shellWord(tenant)}`]),
    `--cadre ${shellWord(cadre)} --namespace ${shellWord(namespace)}`,
  ].join(' ');
}
