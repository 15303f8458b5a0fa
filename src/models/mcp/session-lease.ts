/**
 * Decides which step may use an MCP session.
 *
 * 1. Only steps of its owner, a task or a thread, ever get it, and only one at a time.
 * 2. A step that waits, as for a person or a retry, keeps it reserved. Otherwise a parallel step could open another page
 *    before an approved click. The step's own delegates may borrow it, because they work for that step.
 */

/** One run of a model agent, until it answers, fails or waits. */
export interface SessionHolder {
  /** Identifies the task or the thread, together with its tenant. */
  readonly owner: string;
  /** Identifies the task, which differs for each turn of a thread. */
  readonly root: string;
  readonly step: string;
  readonly isInThread: boolean;
}

export class SessionLease {
  /** The run that uses the session now. */
  holder: SessionHolder | undefined;
  isOfThread = false;
  /** The unfinished steps that have used the session. Each is a delegate of the one before it. */
  private unfinished: readonly SessionHolder[] = [];

  constructor(private readonly owner: string) {}

  get isReserved(): boolean {
    return this.unfinished.length > 0;
  }

  /** Returns true if `next` may take the session while it has no holder. */
  isOpenTo(next: SessionHolder): boolean {
    if (next.owner !== this.owner) return false;
    const last = this.unfinished.at(-1);
    // The turns of a thread run one after another, so the steps of another turn have ended.
    if (last === undefined || last.root !== next.root) return true;
    return this.isReservedFor(next) || isDelegateOf(next, last);
  }

  isReservedFor({ root, step }: SessionHolder): boolean {
    return this.unfinished.some((one) => one.root === root && one.step === step);
  }

  take(next: SessionHolder): void {
    this.holder = next;
    this.isOfThread = next.isInThread;
    this.unfinished = this.unfinished.filter((one) => isDelegateOf(next, one));
  }

  release(isFinished: boolean): void {
    if (!isFinished && this.holder !== undefined) this.unfinished = [...this.unfinished, this.holder];
    this.holder = undefined;
  }

  /** Ends the reservation of a step that has finished without using the session again. */
  endReservation({ root, step }: SessionHolder): void {
    const index = this.unfinished.findIndex((one) => one.root === root && one.step === step);
    if (index >= 0) this.unfinished = this.unfinished.slice(0, index);
  }
}

/** The id of a delegate's step starts with that of its caller, at any depth. */
function isDelegateOf(delegate: SessionHolder, caller: SessionHolder): boolean {
  return delegate.root === caller.root && delegate.step.startsWith(`${caller.step}.`);
}
