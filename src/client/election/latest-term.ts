import type { Client } from '@temporalio/client';
import { electionId } from '../../core/naming/names';
import { FreshReads } from '../crdt/fresh-reads';
import { describeElection, readElection } from './read-election';

/** Reads the latest term of an election. A read does not wake the election, and Temporal Cloud does not bill it. */
export class LatestTerm {
  private readonly reads = new FreshReads((election) => this.load(election));
  /** The term at the end of the history that was read last. */
  private known: { readonly position: string; readonly term: number } | undefined;
  private highest = 0;

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {}

  /**
   * Resolves to undefined if there is no election, or if its term has fallen, as after a restore of Temporal.
   * Rejects with the SDK's errors.
   */
  read(): Promise<number | undefined> {
    return this.reads.read(electionId(this.cadre));
  }

  private async load(election: string): Promise<number | undefined> {
    const run = await describeElection(this.client, election);
    if (run === undefined) return undefined;
    const position = `${run.runId}/${run.historyLength}`;
    if (this.known?.position !== position) {
      const { term } = await readElection(this.client, run);
      this.known = { position, term };
    }
    if (this.known.term < this.highest) return undefined;
    this.highest = this.known.term;
    return this.highest;
  }
}
