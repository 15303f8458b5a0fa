/**
 * Keeps concurrent tasks from overwriting each other in a `map` or a `multiValueRegister`. A save replaces only these
 * values of a key:
 *
 * 1. those that were saved before its task started
 * 2. those that an agent had read when it wrote the key
 * 3. those of the task's own rows, if the agent wrote the key after their map
 */
import { type CausalContext, addAll, unionOf } from './causal-context';
import { isRemoval } from './collection';
import { type ContextJson, decodeContext, encodeContext } from './knowledge-json';
import type { Replaceable } from './replaceable';
import { type Operation, keepsConcurrent } from './replica';
import { addressOf } from './reversal';
import type { StepOperations } from './step-operations';

/** Returns the address of the key if `operation` writes a value that can have concurrent ones. */
export function findConcurrentAddress(operation: Operation): string | undefined {
  return keepsConcurrent(operation) && !isRemoval(operation) ? addressOf(operation) : undefined;
}

/**
 * Gives each such write of a task the values that the task replaces under its key. `startedAt`: in ms since 1970.
 * `listRowWrites` returns the writes under a key of the rows that `step` follows.
 */
export function limitReplacements<Step extends StepOperations>(
  steps: readonly Step[],
  startedAt: number,
  listRowWrites: (step: Step, address: string) => CausalContext[],
): Step[] {
  const seen = new Map<string, CausalContext>();
  for (const step of steps) {
    for (const operation of step.operations) {
      const address = findConcurrentAddress(operation);
      if (address === undefined) continue;
      const writes = seen.get(address) ?? unionOf();
      for (const more of [decode(operation.read?.shown), ...listRowWrites(step, address)])
        addAll(writes, more);
      seen.set(address, writes);
    }
  }
  const limit = (operation: Operation): Operation => {
    const writes = seen.get(findConcurrentAddress(operation) ?? '');
    if (writes === undefined) return operation;
    const { read: _read, ...write } = operation;
    return { ...write, replaces: { until: startedAt, writes: encodeContext(writes) } };
  };
  return steps.map((step) => ({ ...step, operations: step.operations.map(limit) }));
}

/**
 * Prepares the operations of several rows for one save. The first write of a key replaces the saved values for all
 * rows, and the others join it.
 */
export function joinConcurrentWrites(operations: readonly Operation[]): Operation[] {
  const ofAllRows = new Map<string, Replaceable>();
  for (const operation of operations) {
    const address = findConcurrentAddress(operation);
    if (address !== undefined && operation.replaces !== undefined)
      ofAllRows.set(address, combine(operation.replaces, ofAllRows.get(address)));
  }
  const written = new Set<string>();
  return operations.map((operation) => {
    const address = findConcurrentAddress(operation);
    const replaces = address && ofAllRows.get(address);
    if (address === undefined || !replaces) return operation;
    const { replaces: _ofRow, ...write } = operation;
    if (written.has(address)) return { ...write, concurrent: true };
    written.add(address);
    return { ...write, replaces };
  });
}

function combine(one: Replaceable, other: Replaceable = one): Replaceable {
  const writes = unionOf(decode(one.writes), decode(other.writes));
  return { until: Math.max(one.until, other.until), writes: encodeContext(writes) };
}

function decode(writes: ContextJson = {}): CausalContext {
  return decodeContext(writes, 'the writes of a key');
}
