/**
 * Records the changes that the callback of `once` or `calls.run` makes to knowledge. A later attempt reads the callback's
 * result instead of running it, and then replays these changes.
 *
 * 1. A change belongs to each running callback in its async context, so parallel callbacks stay apart, and an outer one
 *    has the changes of the inner ones.
 * 2. A tool changes a branch of the knowledge, which its own record has. Only callbacks inside the tool record that branch.
 * 3. The changes are stored next to the result.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Change } from '../../core/task/step-changes';
import type { Stored } from '../../core/values/stored';
import type { ArtifactStore } from '../../storage/artifact-store';
import { load, store } from '../../storage/stored-values';
import { ReplayQueue } from './replay-queue';

/** The methods of `Learning` that records need. That class imports this file. */
interface ChangeTarget {
  replay(change: Change): void;
  readUser(user: string): Promise<unknown>;
}

/** A change in the record of a callback. Records store this type, so only add fields. */
interface RecordedChange {
  readonly change: Change;
  /** Position among the changes of all callbacks of the step. */
  readonly at: number;
  /** Present if the change is in the branch of the tool that ran the callback. */
  readonly inTool?: true;
}

/** The field that a record has next to its result. */
export interface WithChanges {
  readonly changes?: Stored;
}

/** The tool and the callbacks that run the current code. */
interface Frame {
  readonly recorder: ChangeRecorder;
  readonly branch: ChangeTarget | undefined;
  /** The outermost first. */
  readonly callbacks: readonly RunningCallback[];
}

interface RunningCallback {
  readonly branch: ChangeTarget | undefined;
  readonly changes: RecordedChange[];
  hasEnded: boolean;
}

/** This size and the largest inline result together fit into a step's unwritten results. */
const INLINE_BYTES = 4096;

const FRAME = new AsyncLocalStorage<Frame>();

/** Adds a change of `learning` to the records of the callbacks that have made it. */
export function noteChange(learning: ChangeTarget, change: Change): void {
  const frame = FRAME.getStore();
  if (frame === undefined) return;
  const { recorder, callbacks } = frame;
  const inTool = learning !== recorder.learning;
  const at = recorder.takePosition();
  for (const { branch, changes, hasEnded } of callbacks) {
    if (hasEnded || (inTool && learning !== branch)) continue;
    changes.push({ change, at, ...(inTool && { inTool }) });
  }
}

/** The changes of all callbacks in one attempt. */
export class ChangeRecorder {
  readonly queue = new ReplayQueue();
  private readonly callbacks = new Map<string, CallbackChanges>();
  private nextPosition = 0;

  /** `learning`: the knowledge in the agent's context. */
  constructor(
    readonly learning: ChangeTarget,
    readonly artifacts: ArtifactStore,
  ) {}

  get frame(): Frame {
    const frame = FRAME.getStore();
    // An agent may run another attempt in its own process, as a test does.
    return frame?.recorder === this ? frame : { recorder: this, branch: undefined, callbacks: [] };
  }

  /** True in a tool, or in the callback of `once` or `calls.run`. */
  get isInsideCallback(): boolean {
    return this.frame.callbacks.some(({ hasEnded }) => !hasEnded);
  }

  /** Returns the changes for one record. All requests of that record in this attempt get the same object. */
  open(kind: 'effect' | 'call', name: string): CallbackChanges {
    const key = `${kind} ${name}`;
    return this.callbacks.getOrInsertComputed(key, () => new CallbackChanges(this));
  }

  /** Runs a tool that changes `branch`. */
  runTool<Result>(branch: ChangeTarget | undefined, run: () => Result): Result {
    return FRAME.run({ ...this.frame, branch }, run);
  }

  takePosition(): number {
    return this.nextPosition++;
  }

  /** Gives new changes a later position than a recorded one. */
  skipPosition(at: number): void {
    this.nextPosition = Math.max(this.nextPosition, at + 1);
  }
}

/** The changes for the record of one effect or call. */
export class CallbackChanges {
  /** Includes the changes of runs that threw, because the attempt keeps those too. */
  private readonly changes: RecordedChange[] = [];
  /** True if this attempt has made or replayed the changes of the record. */
  private isApplied = false;

  constructor(private readonly recorder: ChangeRecorder) {}

  /** Runs a callback, and collects its changes until it ends. */
  async collect<Result>(callback: () => Result | Promise<Result>): Promise<Result> {
    const { frame } = this.recorder;
    const running: RunningCallback = { branch: frame.branch, changes: this.changes, hasEnded: false };
    try {
      return await FRAME.run({ ...frame, callbacks: [...frame.callbacks, running] }, callback);
    } finally {
      running.hasEnded = true;
    }
  }

  /** Returns the field for the record. It is absent if there are no changes. */
  async store(): Promise<WithChanges> {
    const { changes, recorder } = this;
    this.isApplied = true;
    if (changes.length === 0) return {};
    const users = [...new Set(changes.flatMap(({ change }) => change.user ?? []))];
    // A read records the user's version, so that a later deletion also refuses the replayed changes.
    const reads = users.map((user) => recorder.learning.readUser(user));
    // A record may pass through a history, which must not have the values of users.
    const inlineBytes = users.length > 0 ? 0 : INLINE_BYTES;
    // The callback has had its effect, so a failed read must not prevent the record.
    const [stored] = await Promise.all([
      store(recorder.artifacts, changes, inlineBytes),
      Promise.allSettled(reads),
    ]);
    return { changes: stored };
  }

  /** Reads a record. Replays of other records wait for it, because it may have earlier changes. */
  lookUp<Result>(read: () => Promise<Result>): Promise<Result> {
    return this.recorder.queue.holdDuring(read);
  }

  /** Makes the changes of `record` again, unless this attempt has them already. Throws ArtifactMissing. */
  async replay({ changes: stored }: WithChanges): Promise<void> {
    if (stored === undefined || this.isApplied) return;
    const { recorder } = this;
    const changes = await this.lookUp(() => load(recorder.artifacts, stored as Stored<RecordedChange[]>));
    this.isApplied = true;
    const { frame } = recorder;
    const replays = changes.map(({ change, at, inTool }) => {
      recorder.skipPosition(at);
      const learning = (inTool && frame.branch) ?? recorder.learning;
      // The queue runs this in another async context, but the outer callbacks must get the change.
      return { at, apply: () => FRAME.run(frame, () => learning.replay(change)) };
    });
    await recorder.queue.add(replays);
  }
}
