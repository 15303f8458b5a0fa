/**
 * Stores the call records of a row in the journal of its range, where all rows share each write.
 *
 * 1. A record is returned only when it is durable.
 * 2. The records of a row are either all in the journal or all in the artifact store. The fact `journalsCalls`
 *    decides. Rows that an earlier version has begun lack it.
 * 3. The records move to the store before the row continues as a task, and when they get too large. They never
 *    move back.
 * 4. A late result, which the journal can no longer take, is saved in the store under a separate name. It becomes a
 *    record only if a later attempt finds none, so it never replaces a result that was used.
 */
import { Buffer, isUtf8 } from 'node:buffer';
import type { RowChange, RowState } from '../core/row-state';
import { CadreError } from '../../../core/failures';
import { type CallStore, isEntryName, resultNameOf } from '../../../storage/call-journal';
import { usesEarlierLayout } from '../../../storage/owner-folder';
import type { Draws } from '../../../activities/budget/budgets';
import type { RangeBlocks } from './range-blocks';
import type { AttemptCallStore } from '../../../activities/calls/call-stores';
import { lateName, withLateResults } from '../../../activities/calls/late-results';
import type { RowJournal } from './row-journal';

/** Largest size of a row's records in the journal. Workers and clients hold a whole range in memory. */
export const JOURNALED_MAXIMUM_BYTES = 32 * 1024;

/** Returns the change with which a row begins. `earlier`: the row before a retry or an update. */
export function inheritedCalls(earlier: RowState | undefined): RowChange {
  const isNew = earlier?.state.plan === undefined;
  if (isNew) return usesEarlierLayout() ? {} : { facts: { journalsCalls: true } };
  return earlier.facts.journalsCalls ? { facts: { journalsCalls: true }, calls: { ...earlier.calls } } : {};
}

export class RowCalls implements AttemptCallStore {
  readonly draws: Draws | undefined;
  private moving: Promise<void> | undefined;

  constructor(
    private readonly log: RowJournal,
    private readonly store: CallStore,
    private readonly isRangeOver: () => boolean,
    blocks?: RangeBlocks,
  ) {
    // A call starts after its entry is durable, and the journal writes the draw before that entry.
    this.draws = blocks?.drawsOf(log, () => this.usesJournal);
  }

  /** Only tasks accept texts, and a row whose calls are in the journal has never been a task. */
  get isSteerable(): boolean {
    return this.log.facts.journalsCalls !== true;
  }

  async recall(name: string): Promise<Uint8Array | undefined> {
    if (!this.usesJournal) return this.afterMove(() => withLateResults(this.store).recall(name));
    const text = this.log.calls[name];
    if (text !== undefined) {
      await this.log.durable();
      return Buffer.from(text);
    }
    // Only retries ask for a missing result, so other rows never read the store.
    const late = isEntryName(name) ? undefined : await this.store.recall(lateName(name));
    return late && this.write(name, late);
  }

  async record(name: string, content: Uint8Array): Promise<Uint8Array> {
    const isJournaled = this.log.facts.journalsCalls === true;
    try {
      return await this.write(name, content);
    } catch (error) {
      if (isJournaled && !isEntryName(name))
        await this.store.record(lateName(name), content).catch(() => undefined);
      throw error;
    }
  }

  /** Copies the records to the store, which then gets all later ones. Can be repeated after a failure. */
  async moveToStore(): Promise<void> {
    if (this.usesJournal) {
      this.moving = this.copy().catch((error: unknown) => {
        if (this.log.facts.journalsCalls) this.moving = undefined;
        throw error;
      });
    }
    await this.moving;
  }

  private async write(name: string, content: Uint8Array): Promise<Uint8Array> {
    const { log } = this;
    if (!this.usesJournal) return this.afterMove(() => this.store.record(name, content));
    if (log.calls[name] !== undefined) return (await this.recall(name)) as Uint8Array;
    this.throwIfRangeIsOver();
    if (!this.fits(content)) return this.moveToStore().then(() => this.store.record(name, content));
    log.record({ calls: { [name]: Buffer.from(content).toString('utf8') } });
    await log.durable();
    return content;
  }

  private get usesJournal(): boolean {
    return this.moving === undefined && this.log.facts.journalsCalls === true;
  }

  /** An attempt that has timed out may outlive its range. Its write would take the journal from the next worker. */
  private throwIfRangeIsOver(): void {
    if (this.isRangeOver())
      throw new CadreError(
        'ArtifactsUnavailable',
        'The call cannot be recorded, because its range has ended',
      );
  }

  private fits(content: Uint8Array): boolean {
    return this.log.callsLength + content.byteLength <= JOURNALED_MAXIMUM_BYTES && isUtf8(content);
  }

  private async afterMove<Result>(request: () => Promise<Result>): Promise<Result> {
    await this.moving;
    return request();
  }

  private async copy(): Promise<void> {
    const { log, store } = this;
    // A replaced worker must not publish records that its successor does not know.
    await log.durable();
    const records = Object.entries(log.calls);
    await Promise.all(records.map(([name, text]) => store.record(name, Buffer.from(text))));
    this.throwIfRangeIsOver();
    log.record({ facts: { journalsCalls: null } });
    await log.durable();
    const stored = new Set(records.map(([name]) => name));
    const missing = records
      .flatMap(([name, text]) => resultNameOf(name, text) ?? [])
      .filter((one) => !stored.has(one));
    await Promise.allSettled(missing.map((name) => this.copyLateResult(name)));
  }

  private async copyLateResult(name: string): Promise<void> {
    const late = await this.store.recall(lateName(name));
    if (late !== undefined) await this.store.record(name, late);
  }
}
