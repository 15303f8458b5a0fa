/**
 * The rules for the knowledge of a tenant. Within a task, it takes the place of the team's knowledge, so merges and the
 * causal order are the same. Only the first read and the save tell them apart.
 */
import { CadreError, type FailureInfo, type FailureType, fieldError } from '../errors/failures';
import type { TaskState } from '../event-log/state';
import { TEAM_BOUNDARY, boundaryOf } from '../task/tenant-boundary';
import { type Knowledge, eachKey } from './knowledge';
import type { Operation } from './replica';
import { MEMBERS } from './replicas/members';
import { tenantTarget } from './saving/saves';
import type { Sibling } from './sibling';
import type { CrdtName } from './types';

/** Limit of a tenant's knowledge, in bytes of JSON. It leaves room for the keys and times of 4 MiB of values. */
export const TENANT_MAXIMUM_BYTES = 5 * 1024 * 1024;

/** An operation in the task of a tenant. Its step records the field, so a deployment cannot change it. */
export type TenantOperation = Operation & {
  /** Present if all tenants share the name, so the team gets the operation. */
  readonly isShared?: true;
};

/** The types in which a write never hides the age of another entry. */
const ACCUMULATING: readonly CrdtName[] = ['orSet', 'gSet', 'appendLog'];

/** Returns the tenant whose knowledge a task uses, or undefined if it uses the team's. */
export function findKnowledgeTenant(
  state: Pick<TaskState, 'tenant' | 'keepsTeamKnowledge'>,
): string | undefined {
  const boundary = boundaryOf(state);
  return boundary === TEAM_BOUNDARY || state.keepsTeamKnowledge ? undefined : boundary;
}

/**
 * Returns true for the task of a row whose batch has a tenant, and keeps the team's knowledge. A worker of 0.7.0 starts
 * that task on the current version, so the task's own history does not show that.
 */
export function isEarlierRow({ tenant, row }: Pick<TaskState, 'tenant' | 'row'>): boolean {
  return tenant !== undefined && row !== undefined && row.hasTenantKnowledge === undefined;
}

/** Returns the target of the task's save that is not an agent or a user, if it has one. */
export function listTenantTargets(state: TaskState): string[] {
  const tenant = findKnowledgeTenant(state);
  return tenant === undefined ? [] : [tenantTarget(tenant)];
}

export function isShared(operation: TenantOperation): boolean {
  return operation.isShared === true;
}

/** Checks the option `sharedKnowledge`. Throws ConfigInvalid. */
export function readSharedNames(given: unknown = []): readonly string[] {
  if (Array.isArray(given) && given.every((name) => typeof name === 'string')) return given;
  throw fieldError('ConfigInvalid', '`sharedKnowledge`', "a list of names, such as ['catalog']", given);
}

/**
 * Returns the names in the team's knowledge that may have entries from before `upgradedAt` (ms since 1970). A write to
 * a counter, a register or a map replaces the time of its entry, so all of those count if the team is older.
 */
export function selectEarlierNames(knowledge: Knowledge, upgradedAt: number): string[] {
  const isEarlier = ([, , ms]: Sibling): boolean => ms < upgradedAt;
  const keys = [...eachKey(knowledge)];
  if (!keys.some(({ siblings }) => siblings.some(isEarlier))) return [];
  const earlier = keys.filter(({ place, key, siblings }) => {
    const isVote = place.type === 'lwwMap' && place.name === 'votes' && key.includes('/');
    if (isVote || place.name === MEMBERS.name) return false;
    return !ACCUMULATING.includes(place.type) || siblings.some(isEarlier);
  });
  return [...new Set(earlier.map(({ place }) => place.name))].sort();
}

export function notMigrated(name: string, tenant: string): CadreError {
  return new CadreError(
    'KnowledgeNotMigrated',
    `The team's knowledge has entries under ${JSON.stringify(name)} from before each tenant had its own, and the tenant "${tenant}" does not have them. Decide who gets them with \`cadre knowledge --migrate\``,
  );
}

export function copiedMeanwhile(name: string, tenant: string): CadreError {
  return new CadreError(
    'KnowledgeNotMigrated',
    `The team's entries under ${JSON.stringify(name)} were copied to the tenant "${tenant}" while this step ran. Run \`cadre retry\` to read them`,
  );
}

export function notShared(name: string, tenant: string): CadreError {
  return new CadreError(
    'KnowledgeNotMigrated',
    `The team's knowledge has entries under ${JSON.stringify(name)}, but the tenant "${tenant}" would read an empty collection. If tenants need these entries, add the name to the team's \`sharedKnowledge\`, and run \`cadre retry\`. If each tenant has its own, run \`cadre knowledge --migrate ${JSON.stringify(name)} --keep --yes\``,
  );
}

/** Returns true if `failure` is the result of {@link notMigrated} or {@link notShared} for `name`, and for one of `tenants` if there are any. */
export function isWaitForName(
  { type, message }: FailureInfo,
  name: string,
  tenants: readonly string[],
): boolean {
  return (
    type === ('KnowledgeNotMigrated' satisfies FailureType) &&
    message.includes(`under ${JSON.stringify(name)}`) &&
    (tenants.length === 0 || tenants.some((tenant) => message.includes(`the tenant "${tenant}"`)))
  );
}
