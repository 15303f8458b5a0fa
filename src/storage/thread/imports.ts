/**
 * Adds imported turns to a transcript, without a worker and without a lock.
 *
 * 1. The importer stages all turns in one record, and commits it with a claim on the idle thread.
 * 2. Any client that finds this claim last finishes the import before it reads or claims. All write the same entries.
 */
import { randomUUID } from 'node:crypto';
import { toDeniedFailure } from '../../core/errors/store-outage';
import type { ThreadMessage } from '../../core/thread/message';
import type { EndedTurn, Exchange, HistoryBlock, SentText, ThreadState } from '../../core/thread/records';
import { mapConcurrently } from '../../util/map-concurrently';
import type { ArtifactStore } from '../artifact-store';
import { type ClaimedQueue, Claims } from './claims';
import { addPackedBlock, packExchanges } from './history-blocks';
import { JsonRecord, Transcript, TurnRecords, transcriptFolder } from './thread-store';

export interface ImportedTurn {
  readonly turn: string;
  readonly sent: SentText;
  readonly messages: readonly ThreadMessage[];
  readonly exchange: Exchange;
  readonly isUntrusted: boolean;
  readonly isUnprompted?: boolean;
}

interface StagedTurn extends Omit<ImportedTurn, 'exchange'> {
  readonly block: HistoryBlock;
}

const WRITES_AT_ONCE = 16;
const UNTRUSTED_ORIGIN = 'a tool result that was imported without `trusted: true`';

export class Imports {
  private readonly transcript: Transcript;

  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly key: string,
  ) {
    this.transcript = new Transcript(artifacts, key);
  }

  /** Returns the id for the claim. */
  async stage(turns: readonly ImportedTurn[]): Promise<string> {
    const id = randomUUID();
    await this.staged(id).write(await packExchanges(this.artifacts, this.key, turns));
    return id;
  }

  async discard(id: string): Promise<void> {
    try {
      await this.artifacts.removeRecord?.(this.nameOf(id));
    } catch (error) {
      // Only deletions need the right to delete in a thread's folder. The record then stays until the thread is deleted.
      if (toDeniedFailure(error) === undefined) throw error;
    }
  }

  /** Writes the entries that the claim's import still lacks. Does nothing for other claims. */
  async finish(claim: ClaimedQueue | undefined): Promise<void> {
    if (claim?.imported === undefined) return;
    const { imported, ended, epoch } = claim;
    const turns = await this.readStaged(claim);
    const claims = new Claims(this.artifacts, this.key);
    let state = await this.transcript.state(ended);
    // Only a deletion shortens the transcript.
    while (state.ended >= ended && state.ended < ended + turns.length) {
      const group = turns.slice(state.ended - ended, state.ended - ended + WRITES_AT_ONCE);
      await mapConcurrently(group, WRITES_AT_ONCE, ({ turn, sent }) =>
        new TurnRecords(this.artifacts, turn).message.write(sent),
      );
      for (const staged of group) {
        const made = makeEntry(staged, state);
        const entry = await this.transcript.entry(made.state.ended).write(made);
        if ((await claims.readFirst())?.epoch !== epoch) return;
        // A client of an earlier release does not finish imports, so its turn may have taken the number.
        if (entry.turn !== staged.turn) return this.discard(imported.id);
        ({ state } = entry);
      }
    }
    await this.discard(imported.id);
  }

  /** Returns true if the claim commits an import whose last entry is missing. */
  async isUnfinished({ imported, ended }: ClaimedQueue): Promise<boolean> {
    return imported !== undefined && !(await this.transcript.entry(ended + imported.turns).read());
  }

  async readStaged(claim: ClaimedQueue | undefined): Promise<readonly StagedTurn[]> {
    return (claim?.imported && (await this.staged(claim.imported.id).read())) ?? [];
  }

  private staged(id: string): JsonRecord<readonly StagedTurn[]> {
    return new JsonRecord(this.artifacts, this.nameOf(id));
  }

  private nameOf(id: string): string {
    return `${transcriptFolder(this.key)}/imports/${id}`;
  }
}

function makeEntry(
  { turn, messages, block, isUntrusted, isUnprompted }: StagedTurn,
  { refused: _refused, refusedReplaced: _replaced, ...before }: ThreadState,
): EndedTurn {
  const state: ThreadState = {
    ...(isUntrusted && { untrusted: true, untrustedOrigin: UNTRUSTED_ORIGIN }),
    ...before,
    ended: before.ended + 1,
    history: { ...addPackedBlock(before.history, block), ...(isUnprompted && { hasUnprompted: true }) },
  };
  const outcome = { output: { value: null } };
  return { turn, messages, outcome, state, at: Date.now() };
}
