/**
 * Adds imported turns to a transcript, without a worker and without a lock.
 *
 * 1. The importer stages all turns in one record, and commits it with a claim on the idle thread.
 * 2. Any client that finds this claim last finishes the import before it reads or claims. All write the same entries.
 */
import { randomUUID } from 'node:crypto';
import type { ThreadMessage } from '../../core/thread/message';
import type { EndedTurn, Exchange, HistoryBlock, SentText, ThreadState } from '../../core/thread/records';
import { mapConcurrently } from '../../util/map-concurrently';
import type { ArtifactStore } from '../artifact-store';
import { type ClaimedQueue, Claims } from './claims';
import { addPackedBlock, packExchanges } from './history-blocks';
import { JsonRecord, Transcript, TurnRecords, transcriptFolder, turnFolder } from './thread-store';

export interface ImportedTurn {
  readonly turn: string;
  readonly sent: SentText;
  readonly messages: readonly ThreadMessage[];
  readonly exchange: Exchange;
  readonly isUntrusted: boolean;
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
    await this.artifacts.removeRecord?.(this.nameOf(id));
  }

  /** Writes the entries that the claim's import still lacks. Does nothing for other claims. */
  async finish(claim: ClaimedQueue | undefined): Promise<void> {
    if (claim?.imported === undefined) return;
    const { imported, ended, epoch } = claim;
    if (await this.transcript.entry(ended + imported.turns).read()) return;
    const turns = (await this.staged(imported.id).read()) ?? [];
    const claims = new Claims(this.artifacts, this.key);
    let state = await this.transcript.state(ended);
    while (state.ended < ended + turns.length) {
      const group = turns.slice(state.ended - ended, state.ended - ended + WRITES_AT_ONCE);
      await mapConcurrently(group, WRITES_AT_ONCE, ({ turn, sent }) =>
        new TurnRecords(this.artifacts, turn).message.write(sent),
      );
      const written: EndedTurn[] = [];
      for (const staged of group) {
        const entry = await this.writeEntry(staged, state);
        // A client of an earlier release does not finish imports, so its turn may have taken the number.
        if (entry.turn !== staged.turn) return this.discard(imported.id);
        written.push(entry);
        ({ state } = entry);
      }
      if ((await claims.readFirst())?.epoch !== epoch) return this.removeAfterDeletion(written);
    }
    await this.discard(imported.id);
  }

  private writeEntry(
    { turn, messages, block, isUntrusted }: StagedTurn,
    { refused: _refused, refusedReplaced: _replaced, ...before }: ThreadState,
  ): Promise<EndedTurn> {
    const state: ThreadState = {
      ...(isUntrusted && { untrusted: true, untrustedOrigin: UNTRUSTED_ORIGIN }),
      ...before,
      ended: before.ended + 1,
      history: addPackedBlock(before.history, block),
    };
    const outcome = { output: { value: null } };
    return this.transcript.entry(state.ended).write({ turn, messages, outcome, state, at: Date.now() });
  }

  private async removeAfterDeletion(entries: readonly EndedTurn[]): Promise<void> {
    for (const { turn, state } of entries) {
      await this.artifacts.removeRecords?.(turnFolder(turn));
      await this.artifacts.removeRecord?.(`${transcriptFolder(this.key)}/${state.ended}`);
    }
  }

  private staged(id: string): JsonRecord<readonly StagedTurn[]> {
    return new JsonRecord(this.artifacts, this.nameOf(id));
  }

  private nameOf(id: string): string {
    return `${transcriptFolder(this.key)}/imports/${id}`;
  }
}
