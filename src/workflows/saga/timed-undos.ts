/**
 * Tries failed compensations again on a timer, so that an undo outlasts an outage.
 *
 * 1. The compensation stays failed during a try. So it stays in the inbox, asks only once, and a person can decide at any time.
 * 2. A try is no decision of a person, so `once` repeats no effect of unknown outcome.
 * 3. A task has one timer, and each pause ends with at most one failed try. A task that is being undone cannot continue
 *    as new, so its history must not grow with the number of failed compensations.
 * 4. A skip cancels the open try. It may still wait for a worker, and would repeat an undo that the person does by hand.
 */
import { CancellationScope, condition } from '@temporalio/workflow';
import { type StackEntry, entryKey, findCompensation } from '../../core/saga/compensation-stack';
import { mayRetryOnTimer } from '../../core/saga/failed-undos';
import { backoff } from '../../core/time/backoff';
import type { TaskRecord } from '../event-log/task-record';
import { patched } from '../patches';
import { isHistoryLong } from '../task/draining';

/** First and longest pause in ms. */
const PAUSES = [60_000, 60 * 60_000] as const;
/** Time in ms after a failure for which its compensation is tried. */
const PERIOD = 3 * 24 * 60 * 60_000;

/** Runs one attempt of a compensation, and records its outcome. `earlier`: the number of timed tries before it. */
type TryUndo = (earlier: number) => Promise<void>;

interface Watched {
  readonly entry: StackEntry;
  readonly tryUndo: TryUndo;
  /** End of the tries, in ms since 1970. */
  readonly until: number;
  readonly tries: number;
}

const OF_TASKS = new WeakMap<TaskRecord, TimedUndos>();

export class TimedUndos {
  /** The compensations by `entryKey`, in the order of their next tries. */
  private readonly watched = new Map<string, Watched>();
  private isActive = false;
  private running: StackEntry | undefined;

  private constructor(private readonly task: TaskRecord) {}

  /** Returns the one instance of a task, which its early undos and the undo of the whole task share. */
  static of(task: TaskRecord): TimedUndos {
    let timed = OF_TASKS.get(task);
    if (timed === undefined) OF_TASKS.set(task, (timed = new TimedUndos(task)));
    return timed;
  }

  /** Returns true if a person has decided about a compensation whose try still runs. Later work must wait for that try. */
  get isOverruled(): boolean {
    return this.running !== undefined && findCompensation(this.task.state, this.running)?.kind !== 'failed';
  }

  /** Starts the tries of a failed compensation, unless they have started or cannot help. */
  watch(entry: StackEntry, tryUndo: TryUndo): void {
    const key = entryKey(entry);
    if (this.watched.has(key) || !mayRetryOnTimer(this.task.state, entry)) return;
    if (!patched('retries-undos-on-timer')) return;
    this.watched.set(key, { entry, tryUndo, until: Date.now() + PERIOD, tries: 0 });
    // A bug in the code of a `Saga` stays unhandled. It fails the workflow task, which a fixed deployment repeats.
    if (!this.isActive) void CancellationScope.nonCancellable(() => this.tryUntilNoneIsDue());
  }

  /** Ends the tries of a compensation that runs again, so that its next failure starts new ones. */
  forget(entry: StackEntry): void {
    this.watched.delete(entryKey(entry));
  }

  /** Starts no further try of the compensations so far. */
  clear(): void {
    this.watched.clear();
  }

  private async tryUntilNoneIsDue(): Promise<void> {
    this.isActive = true;
    const isNoneDue = (): boolean => this.findNext() === undefined;
    for (let pauses = 1; !isNoneDue(); pauses += 1) {
      await condition(isNoneDue, backoff(pauses, ...PAUSES), { summary: 'next try of a failed undo' });
      // The outage has ended if one try succeeds, so the others follow at once.
      while (await this.tryNext()) pauses = 0;
    }
    this.isActive = false;
  }

  private findNext(): Watched | undefined {
    if (isHistoryLong()) return undefined;
    for (const one of this.watched.values())
      if (Date.now() < one.until && mayRetryOnTimer(this.task.state, one.entry)) return one;
    return undefined;
  }

  /** Returns true if a compensation was due, and has succeeded. */
  private async tryNext(): Promise<boolean> {
    const next = this.findNext();
    if (next === undefined) return false;
    const { entry, tries } = next;
    this.watched.delete(entryKey(entry));
    this.watched.set(entryKey(entry), { ...next, tries: tries + 1 });
    this.running = entry;
    const trying = next.tryUndo(tries).then(() => {
      this.running = undefined;
      this.task.runningUndos.delete(entryKey(entry));
    });
    this.task.runningUndos.set(entryKey(entry), trying);
    await trying;
    return findCompensation(this.task.state, entry)?.kind === 'undone';
  }
}

/** Runs a try, and cancels it if a person skips its compensation. A try that has started is still awaited. */
export async function cancelOnSkip(
  task: TaskRecord,
  entry: StackEntry,
  tryUndo: () => Promise<void>,
): Promise<void> {
  const scope = new CancellationScope();
  let hasEnded = false;
  void condition(() => hasEnded || findCompensation(task.state, entry)?.kind === 'skipped').then(() => {
    if (!hasEnded && patched('skip-cancels-timed-undo')) scope.cancel();
  });
  await scope.run(tryUndo);
  hasEnded = true;
}
