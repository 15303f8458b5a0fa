/**
 * The team's cost for a page that asks again and again. It keeps the ended runs, and gives the figures of `client.cost`.
 *
 * 1. An ended run never changes. A refresh lists only the running ones, and those that ended recently.
 * 2. The server counts the older runs. If the count differs from ours, a run was deleted, has expired or was listed
 *    late. A binary search over the close times then finds the ranges to list again.
 * 3. A deletion and a late run may cancel each other in a count, so all runs are listed again every hour.
 */
import type { Client } from '@temporalio/client';
import {
  type CadreCost,
  type CadreUsage,
  type CostRun,
  costQuery,
  readCadreUsage,
  sumUsage,
} from '../../../client/budget/cadre-cost';
import { reportLostServer } from '../../../client/connection/lost-server';
import { listExecutions } from '../../../client/listing/list-executions';
import type { CostKey, TaskUsage } from '../../../core/cost';
import { originalId } from '../../../core/names';
import type { TeamDays } from '../list-api';
import { type TeamRun, summarizeDays, toTeamRun } from './team-days';

const LIMITS = {
  /** Time in ms for which an ended run is listed again. The server's list is usually about a second behind. */
  lag: 30_000,
  /** Largest number of runs that are listed again without a further search. */
  range: 500,
  /** Largest number of runs that are kept. With more, each refresh lists them all. */
  kept: 200_000,
};
/** Time in ms after which the kept runs are dropped, also if no page is open. */
const KEPT_FOR = 60 * 60 * 1000;

interface Kept {
  /** The runs that ended before `until`, the latest first. */
  ended: readonly TeamRun[];
  until: number | undefined;
}

interface Reading {
  readonly runs: readonly TeamRun[];
  readonly usage: CadreUsage;
}

export class TeamCost {
  private kept: Kept | undefined;
  private reading: Promise<Reading> | undefined;
  /** Usage of ended runs. That of a resumed task depends on `chain`, the listed runs with the same original id. */
  private readonly usage = new WeakMap<CostRun, { readonly chain: string; readonly value: TaskUsage }>();
  private readonly limits: typeof LIMITS;

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    limits: Partial<typeof LIMITS> = {},
  ) {
    this.limits = { ...LIMITS, ...limits };
  }

  async read<By extends CostKey>(by: By): Promise<CadreCost<By>> {
    return { ...sumUsage((await this.readShared()).usage, { by }), by };
  }

  async readDays(): Promise<TeamDays> {
    const { runs, usage } = await this.readShared();
    return summarizeDays(runs, usage, Date.now());
  }

  /** Concurrent calls share one refresh. */
  private readShared(): Promise<Reading> {
    return (this.reading ??= this.refresh().finally(() => (this.reading = undefined)));
  }

  private async refresh(): Promise<Reading> {
    const runs = await this.listRuns();
    const chains = new Map<string, string>();
    for (const { workflowId, runId, status } of runs) {
      const id = originalId(workflowId);
      chains.set(id, `${chains.get(id) ?? ''}${runId} ${status.name} `);
    }
    const usage = await readCadreUsage(this.client, runs, async (run, read) => {
      const id = originalId(run.workflowId);
      const chain = id === run.workflowId ? '' : (chains.get(id) ?? '');
      const known = this.usage.get(run);
      if (known?.chain === chain) return known.value;
      const value = await read();
      this.usage.set(run, { chain, value });
      return value;
    });
    return { runs, usage };
  }

  /** Returns all runs in the server's order. A run that is listed again is a new object. */
  private async listRuns(): Promise<TeamRun[]> {
    const kept = (this.kept ??= this.startKeeping());
    const until = Math.max(kept.until ?? 0, Date.now() - this.limits.lag);
    const recent = await this.list(costQuery(this.cadre, kept.until));
    const older = kept.until === undefined ? [] : await this.verify(kept.ended, 0, kept.until);
    // A run that is listed as running and then as ended counts once.
    const runs = [...new Map([...recent, ...older].map((run) => [run.runId, run])).values()];
    const ended = runs.filter((run) => closedAt(run) < until).sort((a, b) => closedAt(b) - closedAt(a));
    Object.assign(kept, ended.length > this.limits.kept ? { ended: [], until: undefined } : { ended, until });
    return runs;
  }

  private startKeeping(): Kept {
    setTimeout(() => (this.kept = undefined), KEPT_FOR).unref();
    return { ended: [], until: undefined };
  }

  /** Returns the runs that ended from `from` to before `to`. `known`: the result of an earlier refresh. */
  private async verify(known: readonly TeamRun[], from: number, to: number): Promise<readonly TeamRun[]> {
    const [first, last] = [from, to].map((time) => new Date(time).toISOString());
    const query = `${costQuery(this.cadre)} AND CloseTime >= "${first}" AND CloseTime < "${last}"`;
    if ((await this.client.workflow.count(query)).count === known.length) return known;
    const median = known[known.length >> 1];
    const middle = median === undefined ? from : closedAt(median);
    const later = known.filter((run) => closedAt(run) >= middle);
    if (known.length <= this.limits.range || later.length === known.length) return this.list(query);
    const earlier = known.slice(later.length);
    return [...(await this.verify(later, middle, to)), ...(await this.verify(earlier, from, middle))];
  }

  private async list(query: string): Promise<TeamRun[]> {
    const runs: TeamRun[] = [];
    for await (const run of listExecutions(this.client, { query })) runs.push(toTeamRun(run));
    return runs;
  }
}

reportLostServer(TeamCost);

function closedAt({ closeTime }: CostRun): number {
  return closeTime?.getTime() ?? Infinity;
}
