/** Finds the memories that an erasure deletes, and those that it only names. */
import { inputInvalid } from '../../../core/errors/failures';
import { isRecord } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { TaskScope } from '../../../core/task/task-scope';
import { UserKnowledge } from '../../../client/crdt/user-knowledge';
import { isContextField } from '../../../storage/knowledge/user-key';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { BatchClient } from '../../batch/client/batch-index';
import type { MemoryName } from './erasure';

const READS_AT_ONCE = 16;

/** Throws InputInvalid. */
export function checkMemories(client: BatchClient, memories: unknown): void {
  const isName = (one: unknown): boolean =>
    isRecord(one) && Object.keys(one).every((field) => ['field', 'id', 'tenant'].includes(field));
  if (!Array.isArray(memories) || !memories.every(isName))
    throw inputInvalid('`memories`', "a list such as [{ field: 'user.id', id: 'ada' }]", memories);
  for (const memory of memories as MemoryName[]) openMemory(client, memory);
}

export function openMemory({ temporal, cadre, artifacts }: BatchClient, memory: MemoryName): UserKnowledge {
  const { field, id, tenant } = memory;
  return new UserKnowledge(artifacts, { namespace: temporal.options.namespace, cadre, tenant, field, id });
}

/** A memory that cannot be read has content. */
export function isEmptyMemory(client: BatchClient, memory: MemoryName): Promise<boolean> {
  return openMemory(client, memory)
    .read()
    .then(
      ({ crdts }) => crdts.length === 0,
      () => false,
    );
}

/** Returns each of the `memories` in its own tenant, or in each of the `tenants`. */
export function inTenants(
  memories: readonly MemoryName[],
  tenants: readonly (string | undefined)[],
): MemoryName[] {
  return withoutRepeats(
    memories.flatMap(({ field, id, tenant: own }) =>
      (own === undefined ? tenants : [own]).map((tenant) => ({ field, id, ...omitUndefined({ tenant }) })),
    ),
  );
}

/** Returns the memories with content that a value in the contexts of `scopes` names, except the `erased` ones. */
export async function findOtherMemories(
  client: BatchClient,
  scopes: readonly TaskScope[],
  erased: readonly MemoryName[],
): Promise<MemoryName[]> {
  const named = scopes.flatMap(({ context, tenant }) => inTenants(listIds(context, []), [tenant]));
  const others = withoutRepeats([...erased, ...named]).slice(erased.length);
  const isEmpty = await mapConcurrently(others, READS_AT_ONCE, (memory) => isEmptyMemory(client, memory));
  return others.filter((_, index) => !isEmpty[index]);
}

export function formatMemory({ field, id, tenant }: MemoryName): string {
  return `${field}=${id}${tenant === undefined ? '' : ` of the tenant ${tenant}`}`;
}

function listIds(value: unknown, path: readonly string[]): MemoryName[] {
  if (typeof value === 'object' && value !== null)
    return Object.entries(value).flatMap(([name, inner]) => listIds(inner, [...path, name]));
  const field = path.join('.');
  const isId = typeof value === 'string' ? value.trim() !== '' : Number.isSafeInteger(value);
  return isId && isContextField(field) ? [{ field, id: value as string | number }] : [];
}

/** Keeps the first of equal names. The number 7 and the text "7" name the same memory. */
function withoutRepeats(memories: readonly MemoryName[]): MemoryName[] {
  const byName = new Map<string, MemoryName>();
  for (const memory of memories) {
    const name = JSON.stringify([memory.field, String(memory.id), memory.tenant]);
    if (!byName.has(name)) byName.set(name, memory);
  }
  return [...byName.values()];
}
