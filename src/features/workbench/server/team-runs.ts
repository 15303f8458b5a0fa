/**
 * The team's runs for a page that asks again and again. Each refresh makes a limited number of requests.
 *
 * 1. An ended run never changes. A refresh lists the running ones, those that ended recently, and a part of the older
 *    ones that it lacks. The kept runs cover one period without gaps.
 * 2. The server counts the runs of that period. If the count differs from ours, a run was deleted, has expired or was
 *    listed late. A binary search over the close times then finds the ranges to list again.
 * 3. A deletion and a late run may cancel each other in a count, so the kept runs are dropped every hour.
 */
import type { Client } from '@temporalio/client';
import { type CostRun, costQuery } from '../../../client/budget/cadre-cost';
import { listExecutions } from '../../../client/listing/list-executions';
import type { Coverage } from '../list-api';
import { type TeamRun, toTeamRun } from './team-days';

export interface RunLimits {
  /** Time in ms for which an ended run is listed again. The server's list is usually about a second behind. */
  readonly lag: number;
  /** Largest number of runs that are listed again without a further search. */
  readonly range: number;
  /** Number of runs after which a query stops, and after which a refresh leaves older runs to the next one. */
  readonly step: number;
  /** Largest number of ended runs that are kept. Older ones are left out. */
  readonly kept: number;
}

const LIMITS: RunLimits = { lag: 30_000, range: 500, step: 5000, kept: 200_000 };
/** Time in ms after which the kept runs are dropped, also if no page is open. */
const KEPT_FOR = 60 * 60 * 1000;
const PAGE_SIZE_MAXIMUM = 1000;

export interface ListedRuns {
  /** The runs in the server's order. A run that is listed again is a new object. */
  readonly runs: readonly TeamRun[];
  /** Number of running workflows that `runs` leaves out. */
  readonly unlisted: number;
  /** Absent if `runs` has exactly the ended runs that the server has. */
  readonly coverage?: Coverage;
}

interface Kept {
  /** The runs that ended from `from` to before `until`, the latest first. */
  ended: readonly TeamRun[];
  from: number;
  until: number;
}

/** The progress of one refresh. */
interface Refresh {
  /** Number of ended runs that it may still list. */
  left: number;
  /** Start of the covered period. 0 if there are no older runs. */
  from: number;
  /** True if it has left a part of the period unverified. */
  isBehind: boolean;
}

export class TeamRuns {
  private kept: Kept | undefined;
  private readonly limits: RunLimits;

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    limits: Partial<RunLimits> = {},
  ) {
    this.limits = { ...LIMITS, ...limits };
  }

  /** Calls must not overlap. */
  async refresh(): Promise<ListedRuns> {
    const kept = (this.kept ??= this.startKeeping());
    const { lag, step } = this.limits;
    const until = Math.max(kept.until, Date.now() - lag);
    const refresh: Refresh = { left: step, from: kept.from, isBehind: false };
    const { running, unlisted } = await this.listRunning();
    let ended = await this.listEnded(refresh, kept.until, Infinity, step);
    if (refresh.from < kept.until)
      ended = ended.concat(await this.verify(refresh, kept.ended, refresh.from, kept.until));
    const room = Math.min(refresh.left, this.limits.kept - ended.length);
    if (refresh.from > 0 && room > 0) {
      const to = refresh.from;
      refresh.from = 0;
      ended = ended.filter((run) => closedAt(run) >= to).concat(await this.listEnded(refresh, 0, to, room));
    }
    ended = ended.filter((run) => closedAt(run) >= refresh.from).sort((a, b) => closedAt(b) - closedAt(a));
    const isFull = ended.length >= this.limits.kept;
    const dropped = ended[this.limits.kept];
    const from = dropped === undefined ? refresh.from : closedAt(dropped) + 1;
    ended = ended.filter((run) => closedAt(run) >= from);
    kept.from = from;
    kept.until = Math.max(from, until);
    kept.ended = ended.filter((run) => closedAt(run) < kept.until);

    // A run that is listed as running and then as ended counts once.
    const runs = [...new Map([...running, ...ended].map((run) => [run.runId, run])).values()];
    if (from === 0 && !refresh.isBehind) return { runs, unlisted };
    return { runs, unlisted, coverage: { from, isLoading: refresh.isBehind || !isFull } };
  }

  private startKeeping(): Kept {
    setTimeout(() => (this.kept = undefined), KEPT_FOR).unref();
    return { ended: [], from: 0, until: 0 };
  }

  /** Returns the runs that ended from `from` to before `to`. `known`: the result of an earlier refresh. */
  private async verify(
    refresh: Refresh,
    known: readonly TeamRun[],
    from: number,
    to: number,
  ): Promise<readonly TeamRun[]> {
    const { range, step } = this.limits;
    const { count } = await this.client.workflow.count(this.queryEnded(from, to));
    if (count === known.length) return known;
    if (refresh.left <= 0) {
      refresh.isBehind = true;
      return known;
    }
    const median = known[known.length >> 1];
    const middle = median === undefined ? from : closedAt(median);
    const later = known.filter((run) => closedAt(run) >= middle);
    if (Math.min(count, known.length) <= range || later.length === known.length) {
      // The search for a range takes requests too, even if the range is now empty.
      refresh.left -= Math.max(0, range - count);
      return this.listEnded(refresh, from, to, step);
    }
    return [
      ...(await this.verify(refresh, later, middle, to)),
      ...(await this.verify(refresh, known.slice(later.length), from, middle)),
    ];
  }

  private async listRunning(): Promise<{ running: TeamRun[]; unlisted: number }> {
    const { step } = this.limits;
    const query = `${costQuery(this.cadre)} AND ExecutionStatus = "Running"`;
    const running: TeamRun[] = [];
    for await (const run of this.list(query, step)) {
      if (running.length >= step)
        return { running, unlisted: Math.max(1, (await this.client.workflow.count(query)).count - step) };
      running.push(run);
    }
    return { running, unlisted: 0 };
  }

  /** Lists the latest `limit` runs of a period. If there are more, the covered period starts with the last listed one. */
  private async listEnded(refresh: Refresh, from: number, to: number, limit: number): Promise<TeamRun[]> {
    const runs: TeamRun[] = [];
    let last = Infinity;
    for await (const run of this.list(this.queryEnded(from, to), limit)) {
      // A period has all runs of its first millisecond.
      if (runs.length >= limit && closedAt(run) < last) {
        refresh.from = Math.max(refresh.from, last);
        break;
      }
      runs.push(run);
      last = closedAt(run);
    }
    refresh.left -= runs.length;
    return runs;
  }

  private async *list(query: string, limit: number): AsyncGenerator<TeamRun> {
    const pageSize = Math.min(limit + 1, PAGE_SIZE_MAXIMUM);
    for await (const run of listExecutions(this.client, { query, pageSize })) yield toTeamRun(run);
  }

  private queryEnded(from: number, to: number): string {
    const before = to === Infinity ? '' : ` AND CloseTime < "${new Date(to).toISOString()}"`;
    const period = `CloseTime >= "${new Date(from).toISOString()}"${before}`;
    return `${costQuery(this.cadre)} AND ExecutionStatus != "Running" AND ${period}`;
  }
}

function closedAt({ closeTime }: CostRun): number {
  return closeTime?.getTime() ?? Infinity;
}
