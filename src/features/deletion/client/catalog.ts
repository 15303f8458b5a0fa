import type { Client } from '@temporalio/client';
import { BATCH_WORKFLOW, forkId, repeatedUndoId, taskQueue } from '../../../core/naming/names';
import { type Run, listRuns } from '../../../client/workflow-runs';

/** A server answers about 10 searches per second, so one search has up to this many conditions. */
const CONDITIONS_MAXIMUM = 32;

/** Number of resumes and of forks whose ids a search names. The earlier ones of a chain may have expired. */
const CHAIN_LENGTH = 4;

/** Returns the id without the endings of rows, resumes, forks and repeated undos. */
export function baseId(id: string): string {
  return id.replace(/(?:\.row-\d+|\.resume|\.fork-\d+|\.undo-again-\d+)+$/, '');
}

interface Search {
  readonly conditions: string[];
  readonly found: Promise<Run[]>;
}

/** The server's list of a team's runs, which is about a second behind. Only {@link all} reads the whole list. */
export class Catalog {
  private whole: Promise<{ byStart: Run[]; byBase: Map<string, Run[]> }> | undefined;
  private readonly families = new Map<string, Promise<Run[]>>();
  private readonly exact = new Map<string, Promise<Run[]>>();
  private readonly spans: { readonly from: number; readonly to: number; readonly found: Promise<Run[]> }[] =
    [];
  /** The search that starts when the one before it has ended. Until then, it takes further conditions. */
  private next: Search | undefined;

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {}

  async all(): Promise<readonly Run[]> {
    return (await this.load()).byStart;
  }

  /** Returns the runs of a workflow that has no rows, resumes or forks. */
  runsOf(id: string): Promise<Run[]> {
    return this.searchIds([id]);
  }

  /**
   * Like {@link relatives}, but searches by prefix only if the task has a resume or a fork, is a batch, or has
   * expired. `hasCompleted`: the store shows that the task has completed, so its expiry needs no such search.
   */
  async relativesOfTask(id: string, hasCompleted = false): Promise<Run[]> {
    if (this.whole || baseId(id) !== id) return this.relatives(id);
    const numbers = Array.from({ length: CHAIN_LENGTH }, (_, index) => index + 1);
    const chains = numbers.flatMap((number) => [id + '.resume'.repeat(number), forkId(id, number)]);
    const runs = await this.searchIds([id, ...chains, repeatedUndoId(id, 1)]);
    // Any number of resumes may have expired with the task, and a later one may still have its history.
    if (runs.length === 0 && !hasCompleted) return this.relatives(id);
    const isAlone = runs.every((run) => run.id === id && run.type !== BATCH_WORKFLOW);
    return isAlone ? runs : this.relatives(id);
  }

  /**
   * Returns the runs of `id` and of its rows, resumes and forks. It searches by prefix, for which PostgreSQL may read
   * all runs of the team.
   */
  async relatives(id: string): Promise<Run[]> {
    const base = baseId(id);
    const found = this.whole ? ((await this.whole).byBase.get(base) ?? []) : await this.searchFamily(base);
    return found.filter((run) => run.id === id || run.id.startsWith(`${id}.`));
  }

  async startedBetween(from: number, to: number): Promise<Run[]> {
    const byStart = this.whole ? (await this.whole).byStart : await this.searchSpan(from, to);
    return byStart.slice(firstFrom(byStart, from), firstFrom(byStart, to + 1));
  }

  private async searchIds(ids: readonly string[]): Promise<Run[]> {
    if (this.whole) {
      const { byBase } = await this.whole;
      return ids.flatMap((id) => byBase.get(baseId(id))?.filter((run) => run.id === id) ?? []);
    }
    const condition = `WorkflowId IN (${ids.map((id) => JSON.stringify(id)).join(', ')})`;
    const found = this.exact.getOrInsertComputed(condition, () => this.search(condition));
    return (await found).filter((run) => ids.includes(run.id));
  }

  private searchFamily(base: string): Promise<Run[]> {
    const condition = `WorkflowId = ${JSON.stringify(base)} OR WorkflowId STARTS_WITH ${JSON.stringify(`${base}.`)}`;
    const found =
      this.families.get(base) ??
      this.search(condition).then((runs) => runs.filter((run) => baseId(run.id) === base));
    this.families.set(base, found);
    return found;
  }

  /** Reuses a search that covers the span, such as that of a batch for its rows. */
  private searchSpan(from: number, to: number): Promise<Run[]> {
    const known = this.spans.find((span) => span.from <= from && to <= span.to);
    if (known !== undefined) return known.found;
    const [start, end] = [from, to].map((time) => new Date(time).toISOString());
    const found = this.search(`StartTime BETWEEN "${start}" AND "${end}"`).then(sortByStart);
    this.spans.push({ from, to, found });
    return found;
  }

  /** The result also has the runs of other conditions. */
  private search(condition: string): Promise<Run[]> {
    const before = this.next;
    if (
      before !== undefined &&
      before.conditions.length > 0 &&
      before.conditions.length < CONDITIONS_MAXIMUM
    ) {
      before.conditions.push(condition);
      return before.found;
    }
    const conditions = [condition];
    const found = Promise.allSettled([before?.found]).then(() =>
      listRuns(this.client, taskQueue(this.cadre), `(${conditions.splice(0).join(' OR ')})`),
    );
    this.next = { conditions, found };
    return found;
  }

  private load(): NonNullable<Catalog['whole']> {
    return (this.whole ??= listRuns(this.client, taskQueue(this.cadre)).then((runs) => {
      const byBase = new Map<string, Run[]>();
      for (const run of runs) {
        const group = byBase.getOrInsert(baseId(run.id), []);
        group.push(run);
      }
      return { byStart: sortByStart(runs), byBase };
    }));
  }
}

function sortByStart(runs: readonly Run[]): Run[] {
  return runs.toSorted((a, b) => a.startedAt - b.startedAt);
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
