/** Finds the replicas that a worker's agents do not name. After a deployment, only removed agents may have the knowledge. */
import type { Member } from '../../core/crdt/replicas/members';
import { within } from '../../util/waiting';

/** Time in ms for which a list is kept, because the server allows few of them, and the same for a failure. */
const KEPT_FOR = 10 * 60_000;
const FAILURE_KEPT_FOR = 10_000;
/** In ms. Knowledge must also work while the server cannot list workflows. */
const TIME_LIMIT = 2000;

export class ListedTeam {
  /** True while the last listing has failed or has not ended. The team may then have other replicas. */
  isIncomplete = false;
  private listed: readonly Member[] = [];
  private listing: Promise<unknown> | undefined;
  private keptUntil = -Infinity;

  constructor(
    private readonly seeds: readonly Member[],
    private readonly list: () => Promise<Member[]>,
  ) {}

  /** Returns the seeds, and the other replicas that ran recently. A client has no seeds, and lists for itself. */
  async read(): Promise<readonly Member[]> {
    if (this.seeds.length === 0) return [];
    if (performance.now() >= this.keptUntil) this.listing = within(this.refresh(), TIME_LIMIT);
    await this.listing;
    return [...new Set([...this.seeds, ...this.listed])];
  }

  private async refresh(): Promise<void> {
    this.keptUntil = performance.now() + KEPT_FOR;
    this.isIncomplete = true;
    try {
      this.listed = await this.list();
      this.isIncomplete = false;
    } catch {
      this.keptUntil = performance.now() + FAILURE_KEPT_FOR;
    }
  }
}
