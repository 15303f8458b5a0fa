import { elementKey } from './collection';
import type { Operation } from './replica';

/**
 * Returns fewer operations with the same effect on a replica. It adds up the changes of each counter, and keeps
 * the last of repeated additions to a set and of repeated writes to a key.
 */
export function mergeOperations(operations: readonly Operation[]): Operation[] {
  const merged = new Map<string | number, Operation>();
  for (const [index, operation] of operations.entries()) {
    const target = targetOf(operation);
    const key = target === undefined ? index : JSON.stringify([operation.type, operation.name, target]);
    const before = merged.get(key);
    // A grow-only set keeps an element at its first position.
    if (operation.type !== 'gSet') merged.delete(key);
    const isSum = before !== undefined && 'by' in before && 'by' in operation;
    merged.set(key, isSum ? { ...operation, by: before.by + operation.by } : operation);
  }
  return [...merged.values()];
}

/** Returns the part of a CRDT that `operation` writes, or undefined if it cannot be merged. */
function targetOf(operation: Operation): string | undefined {
  if ('term' in operation || operation.concurrent) return undefined;
  if ('by' in operation) return operation.by < 0 ? '-' : '+';
  if ('add' in operation) return elementKey(operation.add);
  if ('set' in operation) return operation.set;
  return 'assign' in operation ? '' : undefined;
}
