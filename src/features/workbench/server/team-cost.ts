/** The team's cost for a page that asks again and again. Once it covers all runs, it has the figures of `client.cost`. */
import type { Client } from '@temporalio/client';
import { type CadreUsage, type CostRun, readCadreUsage, sumUsage } from '../../../client/budget/cadre-cost';
import { reportLostServer } from '../../../client/connection/lost-server';
import type { CostKey, TaskUsage } from '../../../core/budget/cost';
import { originalId } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { CostGaps, ShownCost, TeamDays } from '../list-api';
import { type TeamRun, summarizeDays } from './team-days';
import { type RunLimits, TeamRuns } from './team-runs';

interface Reading {
  readonly runs: readonly TeamRun[];
  readonly usage: CadreUsage;
  readonly gaps: CostGaps;
}

export class TeamCost {
  private readonly runs: TeamRuns;
  private reading: Promise<Reading> | undefined;
  /** Usage of ended runs. That of a resumed task depends on `chain`, the listed runs with the same original id. */
  private readonly usage = new WeakMap<CostRun, { readonly chain: string; readonly value: TaskUsage }>();

  constructor(
    private readonly client: Client,
    cadre: string,
    limits: Partial<RunLimits> = {},
  ) {
    this.runs = new TeamRuns(client, cadre, limits);
  }

  async read(by: CostKey): Promise<ShownCost> {
    const { usage, gaps } = await this.readShared();
    return { ...sumUsage(usage, { by }), gaps };
  }

  async readDays(): Promise<TeamDays> {
    const { runs, usage, gaps } = await this.readShared();
    return { days: summarizeDays(runs, usage, Date.now(), gaps.coverage?.from), gaps };
  }

  /** Concurrent calls share one refresh. */
  private readShared(): Promise<Reading> {
    return (this.reading ??= this.refresh().finally(() => (this.reading = undefined)));
  }

  private async refresh(): Promise<Reading> {
    const { runs, unlisted, coverage } = await this.runs.refresh();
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
    return { runs, usage, gaps: { unread: usage.unread.length + unlisted, ...omitUndefined({ coverage }) } };
  }
}

reportLostServer(TeamCost);
