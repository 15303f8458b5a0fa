/**
 * Finds the attempts of workers that have died on any machine, by their locks in PostgreSQL. Any error here leaves the
 * attempts to their heartbeat timeout.
 *
 * 1. A worker is dead if its row stays without a lock for `grace`. A living worker replaces such a row at once.
 * 2. A watcher whose connection has failed ends no attempt for `recovery`, because the other workers may have lost theirs too.
 * 3. A row from before a restart or a failover proves nothing. It is deleted after `recovery`.
 * 4. The session is open for `idle` after the last attempt, and as long as any worker of the team has a note.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { NoteRemover, NoteStore } from '../../activities/attempt/attempt-note';
import type { AttemptAddress } from '../../activities/attempt/scope';
import { backoff } from '../../core/time/backoff';
import type { Keyring } from '../../storage/encryption/keyring';
import type { Database } from '../../storage/postgres/database';
import { within } from '../../util/waiting';
import { DatabaseNotes } from './database-notes';
import { LockSession, type OtherRow } from '../../storage/postgres/lock-session';

/** In ms. `cutOff` is the time without a lock after which a worker tells Temporal that its attempts still run. */
const TIMES = { poll: 1000, cutOff: 500, grace: 3000, recovery: 31_000, idle: 120_000 };
/** First and longest pause between two connections, in ms. */
const PAUSES = [100, 2000] as const;
/** Time in ms for which a stopping worker waits for the deletion of its row. */
const CLOSE_PATIENCE = 1000;

export interface LockWatchOptions {
  readonly database: Database;
  readonly keyring: Keyring | undefined;
  /** The same text on all workers of the team. */
  readonly team: string;
  readonly onLost: (attempts: readonly AttemptAddress[], signal: AbortSignal) => Promise<void>;
  readonly times?: Partial<typeof TIMES>;
}

export class LockWatch implements NoteStore {
  private readonly notes: DatabaseNotes;
  private readonly times: typeof TIMES;
  private readonly closing = new AbortController();
  private phase: 'new' | 'watching' | 'asleep' | 'off' = 'new';
  private running: Promise<void> | undefined;
  private session: LockSession | undefined;
  private cutOffTimer: NodeJS.Timeout | undefined;
  /** Number of failures since the last successful poll. */
  private failures = 0;
  private idleAt = 0;
  private silentUntil = 0;

  constructor(private readonly options: LockWatchOptions) {
    this.notes = new DatabaseNotes(options.database, options.keyring);
    this.times = { ...TIMES, ...options.times };
  }

  /** Connects in the background. */
  open(): void {
    if (this.phase === 'new') this.phase = 'asleep';
    this.keepWatching();
  }

  keepWatching(): void {
    this.stayAwake(this.times.idle);
    if (this.phase !== 'asleep') return;
    this.phase = 'watching';
    this.running = this.run();
  }

  addNote(address: AttemptAddress, onCutOff?: (isCutOff: boolean) => void): NoteRemover | undefined {
    if (this.phase === 'new' || this.phase === 'off') return undefined;
    this.keepWatching();
    const remove = this.notes.add(address, onCutOff);
    return (options) => {
      this.stayAwake(this.times.idle);
      return remove(options);
    };
  }

  /** Never rejects. If the database does not answer, another worker deletes the row. */
  async close(): Promise<void> {
    this.phase = 'off';
    this.closing.abort();
    if (this.running !== undefined) await within(this.running, CLOSE_PATIENCE);
    this.session?.close();
    clearTimeout(this.cutOffTimer);
  }

  private stayAwake(ms: number): void {
    this.idleAt = Math.max(this.idleAt, performance.now() + ms);
  }

  private get isNeeded(): boolean {
    return this.phase === 'watching' && (!this.notes.isEmpty || performance.now() < this.idleAt);
  }

  /** Opens one session after another, until the worker is idle. */
  private async run(): Promise<void> {
    while (this.isNeeded) {
      try {
        await this.runSession();
      } catch {
        this.cutOffTimer ??= setTimeout(() => this.notes.reportCutOff(), this.times.cutOff).unref();
        await pause(backoff(this.failures, ...PAUSES), this.closing.signal);
        this.failures += 1;
      }
    }
    if (this.phase === 'watching') this.phase = 'asleep';
  }

  /** Rejects if the session fails. */
  private async runSession(): Promise<void> {
    const { notes, times } = this;
    const session = (this.session = new LockSession(this.options.database, this.options.team));
    try {
      if (!(await session.open())) {
        this.phase = 'off';
        return;
      }
      await notes.attach(session);
      clearTimeout(this.cutOffTimer);
      this.cutOffTimer = undefined;
      if (this.failures > 0) this.silentUntil = performance.now() + times.recovery;
      await this.watch(session);
      await notes.detach(session);
    } finally {
      session.close();
    }
  }

  /** Polls the rows of the other workers, until no watch is needed. */
  private async watch(session: LockSession): Promise<void> {
    const interrupted = AbortSignal.any([session.ended, this.closing.signal]);
    const freeSince = new Map<string, number>();
    while (!this.closing.signal.aborted) {
      const rows = await session.listOthers();
      const now = performance.now();
      this.failures = 0;
      const free = rows.filter(({ isFree }) => isFree);
      for (const path of freeSince.keys()) if (!free.some((row) => row.path === path)) freeSince.delete(path);
      let nextPoll = now + this.times.poll;
      for (const row of free) {
        const deadAt = this.findDeadline(row, freeSince.getOrInsert(row.path, now));
        if (deadAt <= now) await this.takeOver(session, row);
        else nextPoll = Math.min(nextPoll, deadAt);
      }
      if (rows.some(({ hasNotes }) => hasNotes)) this.stayAwake(this.times.recovery);
      if (!this.isNeeded) return;
      await pause(Math.max(1, nextPoll - performance.now()), interrupted);
    }
  }

  /** Returns the time from which a row without a lock may be deleted. */
  private findDeadline({ isOfThisServer }: OtherRow, freeSince: number): number {
    const { grace, recovery } = this.times;
    return Math.max(freeSince + (isOfThisServer ? grace : recovery), this.silentUntil);
  }

  private async takeOver(session: LockSession, { path, isOfThisServer }: OtherRow): Promise<void> {
    const content = await session.take(path);
    if (!content?.length || !isOfThisServer) return;
    // The watch continues while Temporal answers.
    this.notes
      .decode(path, content)
      .then((attempts) => this.options.onLost(attempts, this.closing.signal))
      .catch(() => undefined);
  }
}

/** Waits without keeping the process alive. Never rejects. */
function pause(ms: number, signal: AbortSignal): Promise<void> {
  return delay(ms, undefined, { signal, ref: false }).catch(() => undefined);
}
