import type { FieldProblem, Json } from '../values/json';
import type { Dot } from './causal-context';
import type { Entries, Sibling } from './sibling';

/**
 * Defines one kind of CRDT. All kinds share the same state (entries of siblings) and the same merge
 * (`knowledge.ts`). A kind defines what its operations write and replace, and how to read its value.
 */
export interface CrdtType<Operation = unknown, Value extends Json | undefined = Json | undefined> {
  /** Returns the problems of `operation`. The list is empty if it can be applied. */
  readonly problems: (operation: unknown) => FieldProblem[];
  /** Returns the changes that `operation` makes to `entries`, or undefined if there are none. Pure. */
  effect(entries: Entries, operation: Operation, on: Writing): EntryChange | undefined;
  /** Returns true if an entry may contain `value`. Default: any JSON is allowed. */
  readonly stores?: (value: unknown) => boolean;
  /** Returns the value that the entries represent. Pure. */
  readonly value: (entries: Entries) => Value;
}

/** Parameters of a write. */
export interface Writing {
  /** The dot of the operation. */
  readonly dot: Dot;
  /** Maximum number of entries in a collection. The oldest are dropped first. */
  readonly maxEntries: number;
}

/** The changes that an operation makes to entries. */
export interface EntryChange {
  /** The new value. Absent if the operation only removes. */
  readonly write?: {
    readonly key: string;
    readonly value: Json;
    readonly term?: number | undefined;
    readonly author?: string | undefined;
  };
  /** The siblings that the operation replaces or removes, by key. */
  readonly replaces: Iterable<readonly [key: string, siblings: readonly Sibling[]]>;
}

export const NO_SIBLINGS: readonly Sibling[] = [];
