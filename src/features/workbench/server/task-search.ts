/**
 * Finds tasks by a selection, and by words of their goals and ids. Temporal's server cannot search for those, so a search
 * reads the list. Each request reads a limited part of it, and the next request can continue.
 */
import type { CadreClient } from '../../../assembly/cadre-client';
import { type CheckedTasks, checkTasks } from '../../../client/listing/select-tasks';
import { type ListedPage, type TaskSummary, listPages } from '../../../client/task/list-tasks';
import { rowTaskId } from '../../../core/task/rows';
import { type TaskSelection, fixSelection, isEmptySelection } from '../../../core/task/selection';
import type { TaskPage, TasksRequest } from '../api';
import { ListLabels } from './list-labels';

/** Number of workflows that a list without a search may read per row. Undone rows of a batch, for example, are not listed. */
const WORKFLOWS_PER_ROW = 8;
const WORKFLOWS_MINIMUM = 400;
/** Time in ms from the start of a scan during which a search for other words uses it. */
const SHARED_FOR = 10_000;
/** Time in ms after which an unused scan is dropped. */
const IDLE_MAXIMUM = 60_000;
const SCANS_MAXIMUM = 8;

interface SearchOptions {
  /** Number of workflows after which a request stops its search. */
  readonly step: number;
  /** Maximum number of tasks in which words are searched. They stay in memory while a person types. */
  readonly kept: number;
  readonly list: (options: Parameters<typeof listPages>[2]) => AsyncIterable<ListedPage>;
}

export class TaskSearch {
  /** The scans by their selection, the least recently used first. */
  private readonly scans = new Map<string, { readonly scan: Scan; readonly timer: NodeJS.Timeout }>();
  private readonly labels: ListLabels;
  private readonly options: SearchOptions;

  constructor(
    private readonly client: CadreClient,
    options: Partial<SearchOptions> = {},
  ) {
    const list: SearchOptions['list'] = (listed) => listPages(client.temporal, client.cadre, listed);
    this.options = { step: 1000, kept: 10_000, list, ...options };
    this.labels = new ListLabels(client);
  }

  /** Returns up to `limit` tasks of the selection that contain all words of `search`. */
  async find({ search = '', limit, selection = {}, continues = false }: TasksRequest): Promise<TaskPage> {
    const words = search.toLowerCase().split(/\s+/).filter(Boolean);
    if (words.length === 0 && isEmptySelection(selection)) return this.listLatest(limit);
    const scan = this.openScan(selection, continues ? Infinity : words.length > 0 ? SHARED_FOR : 0);
    const end = scan.checked + this.options.step;
    const found: TaskSummary[] = [];
    for (let next = 0; ; await scan.advance()) {
      for (const task of scan.tasks.slice(next)) if (hasWords(task, words)) found.push(task);
      next = scan.tasks.length;
      if (found.length > limit || scan.isDone) return this.toPage(found, limit);
      const isFull = words.length > 0 && next >= this.options.kept;
      if (isFull || scan.checked >= end) {
        const searched = { workflows: scan.checked, canContinue: !isFull };
        return { ...(await this.toPage(found, limit)), searched };
      }
    }
  }

  /** Returns up to `limit` rows of a batch that continue as tasks. Reads no other tasks. */
  findRows(batch: string, limit: number): Promise<TaskPage> {
    return this.listLatest(limit, { idPrefix: rowTaskId(batch, 1).slice(0, -1) });
  }

  private async listLatest(limit: number, options: { readonly idPrefix?: string } = {}): Promise<TaskPage> {
    const found: TaskSummary[] = [];
    let workflows = 0;
    for await (const page of this.options.list({ ...options, limit: limit + 1 })) {
      for (const { summary } of page.tasks) found.push(summary);
      workflows += page.workflows;
      if (found.length > limit) break;
      if (workflows >= Math.max(limit * WORKFLOWS_PER_ROW, WORKFLOWS_MINIMUM))
        return {
          ...(await this.toPage(found, limit)),
          more: true,
          searched: { workflows, canContinue: false },
        };
    }
    return this.toPage(found, limit);
  }

  private async toPage(found: readonly TaskSummary[], limit: number): Promise<TaskPage> {
    return { tasks: await this.labels.fill(found.slice(0, limit)), more: found.length > limit };
  }

  /** Returns the scan of a selection. Starts it again if it has failed, or if it started `age` ms ago or earlier. */
  private openScan(selection: TaskSelection, age: number): Scan {
    const key = JSON.stringify(selection);
    const known = this.scans.get(key)?.scan;
    const isUsable = known !== undefined && !known.hasFailed && Date.now() - known.startedAt < age;
    const scan = isUsable ? known : new Scan(this.check(selection));
    this.dropScan(key);
    const [oldest] = this.scans.keys();
    if (oldest !== undefined && this.scans.size >= SCANS_MAXIMUM) this.dropScan(oldest);
    this.scans.set(key, { scan, timer: setTimeout(() => this.dropScan(key), IDLE_MAXIMUM).unref() });
    return scan;
  }

  private dropScan(key: string): void {
    clearTimeout(this.scans.get(key)?.timer);
    this.scans.delete(key);
  }

  private async *check(selection: TaskSelection): AsyncGenerator<CheckedTasks> {
    const { client } = this;
    if (isEmptySelection(selection))
      for await (const { tasks, workflows } of this.options.list({ limit: Infinity }))
        yield { count: workflows, matches: tasks.map(({ summary }) => summary) };
    else yield* checkTasks(client, client.cadre, fixSelection(selection, Date.now()));
  }
}

function hasWords({ id, goal }: TaskSummary, words: readonly string[]): boolean {
  const text = `${id} ${goal}`.toLowerCase();
  return words.every((word) => text.includes(word));
}

/** One pass through the list of tasks, which several requests share. */
class Scan {
  readonly startedAt = Date.now();
  /** The selected tasks so far. */
  readonly tasks: TaskSummary[] = [];
  /** Number of workflows that were checked, selected or not. */
  checked = 0;
  isDone = false;
  hasFailed = false;
  private reading: Promise<void> | undefined;

  constructor(private readonly parts: AsyncGenerator<CheckedTasks>) {}

  /** Reads the next part. After an error, every call throws it, because the generator would report its end. */
  advance(): Promise<void> {
    return (this.reading ??= this.parts.next().then(
      (part) => {
        this.reading = undefined;
        if (part.done) this.isDone = true;
        else {
          this.checked += part.value.count;
          for (const { caller: _caller, ...task } of part.value.matches) this.tasks.push(task);
        }
      },
      (error: unknown) => {
        this.hasFailed = true;
        throw error;
      },
    ));
  }
}
