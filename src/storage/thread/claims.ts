/**
 * The queue of a thread. A sender claims the next number, and the first write wins.
 *
 * 1. Claims are numbered from 1 without gaps.
 * 2. A claim lists all turns that were unfinished when it was made, so the last claim has the whole queue.
 * 3. The names of later claims contain the epoch of the first one. A write that arrives after the thread's deletion
 *    therefore never joins the queue of a new thread with the same id.
 * 4. The store may be restored to an earlier state. So a remembered claim counts only while the store has the same one.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { QueuedTurn } from '../../core/thread/turn';
import type { ClaimId } from '../../core/thread/turn-task';
import type { ArtifactStore } from '../artifact-store';
import { findLastRecord } from '../records/find-last-record';
import { readLimitsOf } from '../records/read-limits';
import { JsonRecord, transcriptFolder } from './thread-store';

export interface QueueItem {
  readonly turn: string;
  /** Number of the claim with its request. Absent if the workflow `cadreThread` runs the turn. */
  readonly claim?: number;
}

/** The queue at the time of a claim. */
export interface ClaimedQueue extends ClaimId {
  /** Oldest first. */
  readonly items: readonly QueueItem[];
  /** Lower bound for the number of ended turns. */
  readonly ended: number;
  /** Present if the claim commits an import. Its turns follow entry `ended`. */
  readonly imported?: { readonly id: string; readonly turns: number };
}

export interface Claim extends ClaimedQueue {
  readonly request?: QueuedTurn;
}

/** The last claim that this process has seen, by the thread's key. It only shortens the search. */
const lastSeen = new Map<string, ClaimedQueue>();
const THREADS_REMEMBERED = 10_000;

export class Claims {
  private added: Claim | undefined;

  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly key: string,
  ) {}

  read(id: ClaimId): Promise<Claim | undefined> {
    return this.record(id).read();
  }

  readFirst(): Promise<Claim | undefined> {
    return this.read({ epoch: '', number: 1 });
  }

  readNext({ epoch, number }: ClaimId): Promise<Claim | undefined> {
    return this.read({ epoch, number: number + 1 });
  }

  /** The last claim that this process has seen. {@link readLast} returns the same object if it is still the last. */
  get seen(): ClaimedQueue | undefined {
    return lastSeen.get(this.key);
  }

  async readLast(): Promise<ClaimedQueue | undefined> {
    const { seen } = this;
    const [isStored, next] = seen ? await Promise.all([this.has(seen), this.readNext(seen)]) : [];
    if (!isStored) lastSeen.delete(this.key);
    const from = isStored ? next : await this.readFirst();
    if (from === undefined) return isStored ? seen : undefined;
    const { epoch } = from;
    const last = await findLastRecord(
      { number: from.number, value: from },
      (number) => this.read({ epoch, number }),
      readLimitsOf(this.artifacts).guesses,
    );
    return this.remember(last.value);
  }

  /** Returns false if a deletion or a restore has removed `claim`. Another claim may have its number by now. */
  async has(claim: Claim): Promise<boolean> {
    const stored = await this.read(claim);
    return stored !== undefined && isDeepStrictEqual(withoutRequest(stored), withoutRequest(claim));
  }

  /** Writes the claim after `last`. Returns the claim that has won, which may be that of another sender. */
  async add(last: ClaimId | undefined, make: (number: number) => Omit<Claim, keyof ClaimId>): Promise<Claim> {
    const id = { epoch: last?.epoch ?? randomUUID(), number: (last?.number ?? 0) + 1 };
    this.added = await this.record(id).write({ ...id, ...make(id.number) });
    return this.added;
  }

  /** Remembers the result of {@link add}. Call it only if the store still has the claim before that one. */
  confirmAdded(): void {
    if (this.added !== undefined) this.remember(this.added);
  }

  /** Keeps no request, because it has the user's context. */
  private remember(claim: Claim): ClaimedQueue {
    const queue = withoutRequest(claim);
    lastSeen.delete(this.key);
    lastSeen.set(this.key, queue);
    const [oldest = ''] = lastSeen.keys();
    if (lastSeen.size > THREADS_REMEMBERED) lastSeen.delete(oldest);
    return queue;
  }

  record({ epoch, number }: ClaimId): JsonRecord<Claim> {
    const name = number === 1 ? 'first' : `${epoch}-${number}`;
    return new JsonRecord(this.artifacts, `${transcriptFolder(this.key)}/claims/${name}`);
  }
}

function withoutRequest({ request: _request, ...queue }: Claim): ClaimedQueue {
  return queue;
}
