/** The changes of one attempt or tool call to the knowledge of the team, or to that of one user. */
import { elementKey, isRemoval } from '../../core/crdt/collection';
import { dotsAt } from '../../core/crdt/handles';
import type { Place } from '../../core/crdt/knowledge';
import type { Operation, ReplicaState } from '../../core/crdt/replica';
import { jsonBytes } from '../../core/values/json';

/** Knowledge as a step sees it. */
export interface View {
  /** The saved knowledge. A removal names its writes. */
  readonly saved: ReplicaState;
  /** The same with the changes that are not saved yet. */
  readonly current: ReplicaState;
}

/** Replica id for changes that are not saved yet. No real replica uses it. */
export const UNSAVED = '';

interface Entry {
  readonly operation: Operation;
  readonly bytes: number;
  /** Present for a removal that does not know yet which writes it removes. */
  readonly resolve?: (wasThere: boolean) => void;
}

export class KnowledgeDraft {
  /** Size of {@link operations}, in bytes of JSON. */
  bytes = 0;
  private entries: Entry[] = [];
  private view: View | undefined;
  private opening: Promise<View> | undefined;

  /** `seesUnsaved`: true if `open` may return changes of others that are not saved yet. */
  constructor(
    private readonly open: () => Promise<View>,
    private readonly seesUnsaved: boolean,
  ) {}

  get operations(): Operation[] {
    return this.entries.map(({ operation }) => operation);
  }

  get length(): number {
    return this.entries.length;
  }

  /** Returns the knowledge with all changes so far. After a failure, the next call reads again. */
  read(): Promise<View> {
    this.opening ??= this.open().then(
      ({ saved, current }) => {
        const { entries } = this;
        [this.view, this.entries, this.bytes] = [{ saved, current: current.copy(UNSAVED) }, [], 0];
        for (const entry of entries) this.add(entry);
        return this.view;
      },
      (error: unknown) => {
        this.opening = undefined;
        throw error;
      },
    );
    return this.opening;
  }

  write(operation: Operation): void {
    this.add({ operation, bytes: jsonBytes(operation) });
  }

  /** Takes its place among the changes at once, so it needs no `await`. Resolves to true if the entry existed. */
  remove(place: Place, key: string): Promise<boolean> {
    let wasThere = false;
    const operation = { ...place, remove: key, dots: [] } as Operation;
    this.add({ operation, bytes: 0, resolve: (found) => (wasThere = found) });
    const result = this.read().then(() => wasThere);
    // `settle` reports the failure to a caller that does not await.
    result.catch(() => undefined);
    return result;
  }

  /** Completes the removals. Throws if the knowledge cannot be read. */
  async settle(): Promise<void> {
    if (this.entries.some(({ resolve }) => resolve !== undefined)) await this.read();
  }

  private add(entry: Entry): void {
    const { operation, resolve } = entry;
    const { view } = this;
    if (!isRemoval(operation)) {
      view?.current.apply(operation, Date.now(), Infinity);
      return this.push(entry);
    }
    const key = operation.remove;
    const dots = view ? dotsAt(view.current.entries(operation), key) : [];
    view?.current.apply({ ...operation, dots }, Date.now());
    // The recorded removal of a tool already names its writes.
    if (resolve === undefined) return this.addRemoval(operation);
    // `read` adds the entry again.
    if (view === undefined) return this.push(entry);
    resolve(dots.length > 0);
    // The replica still has the entries that unsaved changes have overwritten, so remove these, too.
    if (dots.length > 0) this.addRemoval({ ...operation, dots: dotsAt(view.saved.entries(operation), key) });
  }

  /** Replaces the earlier changes of the same entry. */
  private addRemoval(
    removal: Operation & { readonly remove: string; readonly dots: readonly unknown[] },
  ): void {
    this.entries = this.entries.filter(
      ({ operation, resolve }) => resolve ?? !isAt(operation, removal, removal.remove),
    );
    this.bytes = this.entries.reduce((sum, { bytes }) => sum + bytes, 0);
    if (removal.dots.length > 0 || this.seesUnsaved)
      this.push({ operation: removal, bytes: jsonBytes(removal) });
  }

  private push(entry: Entry): void {
    this.entries.push(entry);
    this.bytes += entry.bytes;
  }
}

/** True if `operation` adds, sets or removes `key` in this set, map or log. */
function isAt(operation: Operation, { type, name }: Place, key: string): boolean {
  if (operation.type !== type || operation.name !== name) return false;
  if ('add' in operation) return elementKey(operation.add) === key;
  if ('remove' in operation) return operation.remove === key;
  return 'set' in operation && operation.set === key;
}
