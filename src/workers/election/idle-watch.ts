/** Finds the moment at which a leader may let the election sleep. */
import type { Client } from '@temporalio/client';
import { describeQueue } from '../../client/deployment/queue';
import { IDLE } from '../../core/election/election';
import { leaderQueue } from '../../core/naming/names';
import { pause } from '../../util/waiting';
import type { LeaderQueuePoller } from './leader-worker';

interface WatchedLeader {
  readonly client: Client;
  readonly cadre: string;
  readonly poller: Pick<LeaderQueuePoller, 'busy'>;
}

/** Watches one term. */
export class IdleWatch {
  private lastDecision = performance.now();

  constructor(private readonly leader: WatchedLeader) {}

  noteDecision(): void {
    this.lastDecision = performance.now();
  }

  /** Resolves when no decision has run or waited for `idleTime` ms, or when `over` has aborted. */
  async waitUntilIdle(idleTime: number, over: AbortSignal): Promise<typeof IDLE> {
    const { client, cadre, poller } = this.leader;
    while (!over.aborted) {
      const seen = this.lastDecision;
      await pause(Math.max(0, seen + idleTime - performance.now()), over);
      if (over.aborted || this.lastDecision !== seen) continue;
      // Without a count, the candidates of an election that sleeps could miss a decision. So it stays awake.
      const waiting = await countWaitingDecisions(client, cadre).catch(() => undefined);
      const isWanted = waiting !== 0 || poller.busy?.() === true;
      if (isWanted) this.noteDecision();
      else if (this.lastDecision === seen) break;
    }
    return IDLE;
  }
}

/** Returns undefined if the server does not report that number. Rejects with the SDK's errors. */
export async function countWaitingDecisions(client: Client, cadre: string): Promise<number | undefined> {
  const { backlog } = await describeQueue(client, leaderQueue(cadre), 'activity');
  return backlog;
}
