import type { Client } from '@temporalio/client';
import { taskQueue } from '../../../core/names';
import { type Run, listRuns } from '../../../client/workflow-runs';

/** After this many searches, one list of all runs is cheaper: a server answers about 10 searches per second. */
const SEARCHES_MAXIMUM = 20;

/** Returns the id without the endings of rows, resumes and forks. */
export function baseId(id: string): string {
  return id.replace(/(?:\.row-\d+|\.resume|\.fork-\d+)+$/, '');
}

/** The server's list of a team's runs, which is about a second behind. */
export class Catalog {
  private searches = 0;
  private whole: Promise<{ byStart: Run[]; byBase: Map<string, Run[]> }> | undefined;

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {}

  async all(): Promise<readonly Run[]> {
    return (await this.load()).byStart;
  }

  /** Returns the runs of `id` and of its rows, resumes and forks. */
  async relatives(id: string): Promise<Run[]> {
    const base = baseId(id);
    const found =
      (await this.search(`WorkflowId STARTS_WITH ${JSON.stringify(id)}`)) ??
      (await this.load()).byBase.get(base) ??
      [];
    return found.filter((run) => baseId(run.id) === base && (run.id === id || run.id.startsWith(`${id}.`)));
  }

  async startedBetween(from: number, to: number): Promise<Run[]> {
    const [start, end] = [from, to].map((time) => new Date(time).toISOString());
    const found = await this.search(`StartTime BETWEEN "${start}" AND "${end}"`);
    if (found !== undefined) return found;
    const { byStart } = await this.load();
    return byStart.slice(firstFrom(byStart, from), firstFrom(byStart, to + 1));
  }

  private async search(condition: string): Promise<Run[] | undefined> {
    if (this.whole !== undefined || ++this.searches > SEARCHES_MAXIMUM) return undefined;
    return listRuns(this.client, taskQueue(this.cadre), condition);
  }

  private load(): NonNullable<Catalog['whole']> {
    return (this.whole ??= listRuns(this.client, taskQueue(this.cadre)).then((runs) => {
      const byBase = new Map<string, Run[]>();
      for (const run of runs) {
        const group = byBase.get(baseId(run.id)) ?? [];
        byBase.set(baseId(run.id), group);
        group.push(run);
      }
      return { byStart: runs.sort((a, b) => a.startedAt - b.startedAt), byBase };
    }));
  }
}

function firstFrom(byStart: readonly Run[], time: number): number {
  let [low, high] = [0, byStart.length];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if ((byStart[middle]?.startedAt ?? time) < time) low = middle + 1;
    else high = middle;
  }
  return low;
}
