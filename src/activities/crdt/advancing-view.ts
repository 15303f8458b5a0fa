/**
 * Advances the view of a code agent from one round to the next. The agent repeats all its rounds in each attempt, so
 * building each view from the start would take cubic time.
 *
 * 1. An advanced view equals one that is built from the start.
 * 2. So a view advances only if the new changes follow all applied ones in the causal order, and alter none of them.
 */
import { orderByCause } from '../../core/crdt/causal-order';
import { isRemoval } from '../../core/crdt/collection';
import type { Operation, ReplicaState } from '../../core/crdt/replica';
import {
  type MergeState,
  type StepOperations,
  applySteps,
  wasHandedTo,
} from '../../core/crdt/step-operations';
import type { Round } from '../../core/task/causes';
import type { Change } from '../../core/task/step-changes';

const FIRST_ROUND = { number: 0, saw: 0 };

/** A view that was built from the start. */
export interface BuiltView {
  readonly replica: ReplicaState;
  readonly merge: MergeState;
  readonly round: Round | undefined;
  /** The reader with its operations so far. */
  readonly reader: StepOperations;
  readonly completed: readonly StepOperations[];
  /** The rounds that were applied, in their order. */
  readonly ordered: readonly StepOperations[];
}

export class AdvancingView {
  /** The round that the view shows. */
  round: Round;
  private readonly replica: ReplicaState;
  private readonly merge: MergeState;
  private readonly reader: StepOperations;
  /** The ids of the steps in the view, and of their callers. */
  private readonly known = new Set<string>();
  /** The applied rounds of the reader and its callers that no completed step follows yet. */
  private trailing: StepOperations[];
  /** Number of the reader's operations, and the replica's last write, after the last merge. */
  private merged: { readonly operations: number; readonly lastWrite: number };

  constructor({ replica, merge, round, reader, completed, ordered }: BuiltView) {
    this.round = round ?? FIRST_ROUND;
    this.replica = replica;
    this.merge = merge;
    this.reader = reader;
    this.trailing = listTrailing(ordered);
    this.merged = { operations: reader.operations.length, lastWrite: replica.lastWrite };
    this.noteSteps([...completed, reader]);
  }

  /**
   * Adds the steps that `round` sees in addition, and the reader's new operations. The reader has applied the first
   * `applied` of its `operations` itself. Returns false, without a change, if the view must be built again.
   */
  advance(
    round: Round,
    steps: readonly StepOperations[],
    operations: readonly Operation[],
    applied: number,
  ): boolean {
    const written = operations.slice(this.merged.operations, applied);
    const pending = operations.slice(applied);
    const { number, saw } = this.round;
    const current = { ...this.reader, round: number, saw: Math.max(saw, this.reader.saw) };
    const trailing = written.length === 0 ? this.trailing : [...this.trailing, current];
    const isInOrder =
      written.every((operation) => roundOf(operation) === number) &&
      pending.every((operation) => roundOf(operation) >= number && !isRemoval(operation));
    if (!isInOrder || !this.canAppend(steps, trailing)) return false;

    for (let write = this.merged.lastWrite + 1; write <= this.replica.lastWrite; write += 1)
      this.merge.writers.set(write, current);
    const { lastWrite } = this.reader;
    const added = [...steps.map((step) => ({ ...step, lastWrite })), { ...this.reader, operations: pending }];
    const ordered = orderByCause(added, undefined, { maps: [], spare: undefined });
    applySteps(this.replica, ordered, Date.now(), this.merge);
    this.round = round;
    this.trailing = listTrailing([...trailing, ...ordered]);
    this.merged = { operations: operations.length, lastWrite: this.replica.lastWrite };
    this.noteSteps(steps);
    return true;
  }

  private canAppend(steps: readonly StepOperations[], trailing: readonly StepOperations[]): boolean {
    const [first] = steps;
    if (first === undefined) return true;
    // A parallel step comes before the rounds that it has not seen.
    if (!trailing.every((round) => wasHandedTo(first, round))) return false;
    // The rounds of a caller come before its calls, which the view may already have.
    if (steps.some(({ id }) => id !== undefined && this.known.has(id))) return false;
    // A removal from a set decides how the earlier additions of its value are merged.
    return !steps.some(({ operations }) => operations.some((one) => one.type === 'orSet' && isRemoval(one)));
  }

  private noteSteps(steps: readonly StepOperations[]): void {
    for (const { id, callers = {} } of steps) {
      if (id !== undefined) this.known.add(id);
      for (const caller of Object.keys(callers)) this.known.add(caller);
    }
  }
}

/** Returns the rounds of running steps at the end of `ordered`. */
function listTrailing(ordered: readonly StepOperations[]): StepOperations[] {
  return ordered.slice(ordered.findLastIndex(({ at }) => at !== Infinity) + 1);
}

function roundOf({ stamp }: Change): number {
  return stamp?.[0] ?? 0;
}
