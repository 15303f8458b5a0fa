/** Checks the names that an attempt reads. A check can take time, and reads still end in the order in which they began. */
import { isRemoval } from '../../core/crdt/collection';
import { hasCollection } from '../../core/crdt/knowledge';
import type { Operation } from '../../core/crdt/replica';
import type { View } from './knowledge-draft';

interface Checker {
  checkName?(name: string, isUnused: boolean): Promise<void> | undefined;
}

export class NameChecks {
  /** Resolves when all checks so far have ended. Undefined if none is running. */
  running: Promise<unknown> | undefined;
  private readonly written = new Set<string>();

  constructor(private readonly checker: Checker) {}

  noteWrite(operation: Operation): void {
    if (!isRemoval(operation)) this.written.add(operation.name);
  }

  /** Returns the promise that a read of `name` in `view` must await, if there is one. It throws like `checkName`. */
  check(name: string, view: View | undefined): Promise<unknown> | undefined {
    const hasEntries =
      view !== undefined && [view.saved, view.current].some((one) => hasCollection(one.knowledge, name));
    const check = this.checker.checkName?.(name, !hasEntries && !this.written.has(name));
    if (check === undefined) return this.running;
    const result = Promise.allSettled([this.running, check]).then(() => check);
    const running = Promise.allSettled([result]).then(() => {
      if (this.running === running) this.running = undefined;
    });
    this.running = running;
    return result;
  }
}
