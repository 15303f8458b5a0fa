/** The steps that an undo compensates, and the effects that it leaves. */
export interface UndoPreview {
  readonly id: string;
  /** In the order of the undo. */
  readonly undoes: readonly UndoItem[];
  readonly stays: readonly (UndoItem & { readonly reason: StayReason })[];
  /** Ids of forks that share an effect which the undo removes. */
  readonly forks: readonly string[];
  /** Later work under the same keys, and removals that stay. Absent if there is no warning. */
  readonly warnings?: readonly UndoWarning[];
}

/** A risk of the undo. It is stored, so its message has no inputs, owners or facts. */
export interface UndoWarning {
  readonly kind: string;
  /** Id of the task, turn or batch that it is about. */
  readonly run?: string;
  /** A deletion removes the warning if it has the deleted id as `run`, or as a word of this text. */
  readonly message: string;
}

export type UndoEffects = Pick<UndoPreview, 'undoes' | 'stays'>;

export interface UndoItem {
  /** Name of the agent or the tool. For rows that stay whole, the name of their task. */
  readonly name: string;
  /** Absent in a batch, whose items count the steps of all rows. */
  readonly step?: string;
  readonly count: number;
  /**
   * Present if the item is not a step. `files`: the changes of a turn in the workspace of its thread. `knowledge`: what
   * the agent `name` has saved for the team, or what the tenant has if `name` is `tenant:NAME`. `memory`: what was saved for users.
   */
  readonly subject?: 'files' | 'knowledge' | 'memory';
}

/**
 * - `step`, `tool`: it has no `compensate`, or a person has skipped that. Files stay as `tool` if a later turn has
 *   changed files too.
 * - `shared`: the task is a fork, and the step belongs to its original.
 * - `knowledge`: the agent has changed a log or a grow-only type, has removed an entry, or saved with an earlier release.
 * - `pivot`, `tooLarge`, `expired`: the row has passed its pivot, is too large for a task, or its task has expired.
 *   A row whose records are lost counts as expired.
 */
export type StayReason = 'step' | 'tool' | 'shared' | 'knowledge' | 'pivot' | 'tooLarge' | 'expired';

export function countEffects(items: readonly UndoItem[]): number {
  return items.reduce((sum, { count }) => sum + count, 0);
}

/** Counts equal items, in the order in which they first appear. */
export class Tally<Item extends UndoItem & { readonly reason?: StayReason }> {
  private readonly items = new Map<string, Item>();

  add(items: Iterable<Item>): this {
    for (const item of items) {
      const key = JSON.stringify([item.name, item.step, item.reason, item.subject]);
      this.items.set(key, { ...item, count: item.count + (this.items.get(key)?.count ?? 0) });
    }
    return this;
  }

  list(): Item[] {
    return [...this.items.values()];
  }
}
