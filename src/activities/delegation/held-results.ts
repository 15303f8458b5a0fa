/**
 * Holds the results of an agent's later rounds back. An earlier attempt was suspended when the agent was idle, so a
 * result that came after that waits until it is idle again. Each read of knowledge then repeats, also in parallel branches.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Round } from '../../core/task/causes';
import type { Learning } from '../crdt/learning';

/** The knowledge of an attempt, as its calls need it. */
export type CallRounds = Pick<Learning, 'round' | 'begin' | 'waitForReads'>;

export class HeldResults {
  private held: { readonly round: Round; readonly release: () => void }[] = [];
  private isReleasing = false;

  constructor(private readonly learning: CallRounds | undefined) {}

  get isEmpty(): boolean {
    return this.held.length === 0;
  }

  /** Returns a promise that resolves when `round` begins, or undefined if it has begun. */
  hold(round: Round | undefined): Promise<void> | undefined {
    const current = this.learning?.round?.number ?? 0;
    if (this.learning === undefined || round === undefined || round.number <= current) return undefined;
    return new Promise((release) => this.held.push({ round, release }));
  }

  /** Begins the next round when the reads of this one have ended. */
  async releaseNext(isBusy: () => boolean): Promise<void> {
    if (this.isReleasing) return;
    this.isReleasing = true;
    // The end of a read may start another one.
    while (await this.learning?.waitForReads()) await nextTurn();
    this.isReleasing = false;
    // The end of a read may also start an effect. The end of that effect tries again.
    if (isBusy()) return;
    const next = Math.min(...this.held.map(({ round }) => round.number));
    const due = this.held.filter(({ round }) => round.number === next);
    this.held = this.held.filter(({ round }) => round.number !== next);
    this.learning?.begin(due[0]?.round);
    for (const { release } of due) release();
  }
}
