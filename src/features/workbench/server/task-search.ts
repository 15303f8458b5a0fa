/**
 * Finds tasks by a selection, a filter, and words of their goals, inputs, ids and errors. Temporal's server cannot search for
 * those, so a search reads the list. Each request reads a limited part of it, and the next request can continue.
 */
import type { CadreClient } from '../../../assembly/cadre-client';
import { type CheckedTasks, checkTasks } from '../../../client/listing/select-tasks';
import { type ListedPage, type TaskSummary, listPages } from '../../../client/task/list-tasks';
import { inputInvalid } from '../../../core/errors/failures';
import { rowTaskId } from '../../../core/task/rows';
import { type TaskSelection, fixSelection, isEmptySelection } from '../../../core/task/selection';
import type { TaskPage, TasksRequest } from '../api';
import { FILTER_NAMES, TASK_FILTERS } from '../task-filters';
import { InputTexts } from './input-texts';
import { ListLabels, type ListRow } from './list-labels';

/** Number of workflows that a list without a search may read per row. Undone rows of a batch, for example, are not listed. */
const WORKFLOWS_PER_ROW = 8;
const WORKFLOWS_MINIMUM = 400;
/** Time in ms from the start of a scan during which a search for other words uses it. */
const SHARED_FOR = 10_000;
/** A poll repeats a scan after this multiple of the time that its reads took, so that an open page adds little load. */
const PAUSE_FACTOR = 10;
/** Age in ms from which the page says when a scan was made. */
const OUTDATED_AFTER = 15_000;
/** Time in ms after which an unused scan is dropped. */
const IDLE_MAXIMUM = 60_000;
const SCANS_MAXIMUM = 8;
/** Number of inputs after which a request stops its search. */
const INPUTS_PER_REQUEST = 100;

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
  private readonly inputs: InputTexts;
  private readonly options: SearchOptions;

  constructor(
    private readonly client: CadreClient,
    options: Partial<SearchOptions> = {},
  ) {
    const list: SearchOptions['list'] = (listed) => listPages(client.temporal, client.cadre, listed);
    this.options = { step: 1000, kept: 10_000, list, ...options };
    this.labels = new ListLabels(client);
    this.inputs = new InputTexts(client);
  }

  /** Returns up to `limit` tasks of the selection that pass the filter and contain all words of `search`. */
  async find(request: TasksRequest): Promise<TaskPage> {
    const { search = '', show = 'all', limit, selection = {} } = request;
    if (!FILTER_NAMES.includes(show))
      throw inputInvalid('the filter', `one of ${FILTER_NAMES.join(', ')}`, show);
    const { matches, onlyRunning } = TASK_FILTERS[show];
    const words = search.toLowerCase().split(/\s+/).filter(Boolean);
    const isNarrowed = words.length > 0 || show !== 'all';
    if (!isNarrowed && isEmptySelection(selection)) return this.listLatest(limit);
    const scan = this.openScan(selection, (known) => chooseMaximumAge(request, known));
    const end = scan.checked + this.options.step;
    const found: ListRow[] = [];
    const toPage = async (): Promise<TaskPage> => ({
      ...(await this.toPage(found, limit)),
      ...(Date.now() - scan.startedAt > OUTDATED_AFTER && { readAt: scan.startedAt }),
    });
    const isFound = (task: TaskSummary): boolean => hasWords(task, this.inputs.get(task), words);
    let reads = INPUTS_PER_REQUEST;
    for (let next = 0; ; await scan.advance()) {
      const candidates = scan.tasks.slice(next).filter(matches);
      next = scan.tasks.length;
      const unread = candidates.filter((task) => this.inputs.isMissing(task) && !isFound(task));
      await this.inputs.load(unread.slice(0, reads));
      const stop = unread[reads];
      reads -= unread.length;
      const checked = stop === undefined ? candidates : candidates.slice(0, candidates.indexOf(stop));
      for (const summary of checked) if (isFound(summary)) found.push({ summary });
      if (stop !== undefined && found.length <= limit)
        return { ...(await toPage()), searched: { workflows: scan.tasks.indexOf(stop), canContinue: true } };
      // The server lists the running tasks first.
      const hasAll = scan.isDone || (onlyRunning && scan.tasks.at(-1)?.endedAt !== undefined);
      if (found.length > limit || hasAll) return toPage();
      const isFull = isNarrowed && next >= this.options.kept;
      if (isFull || scan.checked >= end)
        return { ...(await toPage()), searched: { workflows: scan.checked, canContinue: !isFull } };
    }
  }

  /** Returns up to `limit` rows of a batch that continue as tasks. Reads no other tasks. */
  findRows(batch: string, limit: number): Promise<TaskPage> {
    return this.listLatest(limit, { idPrefix: rowTaskId(batch, 1).slice(0, -1) });
  }

  private async listLatest(limit: number, options: { readonly idPrefix?: string } = {}): Promise<TaskPage> {
    const found: ListRow[] = [];
    let workflows = 0;
    for await (const page of this.options.list({ ...options, limit: limit + 1 })) {
      found.push(...page.tasks);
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

  private async toPage(found: readonly ListRow[], limit: number): Promise<TaskPage> {
    return { tasks: await this.labels.fill(found.slice(0, limit)), more: found.length > limit };
  }

  /** Returns the scan of a selection. Starts it again if it has failed, or has reached its maximum age. */
  private openScan(selection: TaskSelection, maximumAge: (scan: Scan) => number): Scan {
    const key = JSON.stringify(selection);
    const known = this.scans.get(key)?.scan;
    const isUsable =
      known !== undefined && !known.hasFailed && Date.now() - known.startedAt < maximumAge(known);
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

/** Returns the age in ms up to which a request uses an earlier scan. */
function chooseMaximumAge({ search = '', continues, refreshes }: TasksRequest, { readTime }: Scan): number {
  if (continues) return Infinity;
  if (refreshes) return PAUSE_FACTOR * readTime;
  return search.trim() === '' ? 0 : SHARED_FOR;
}

function hasWords({ id, goal, error }: TaskSummary, input: string, words: readonly string[]): boolean {
  const text = [id, goal, input, error?.type, error?.message].join(' ').toLowerCase();
  return words.every((word) => text.includes(word));
}

/** One pass through the list of tasks, which several requests share. */
class Scan {
  readonly startedAt = Date.now();
  /** The selected tasks so far. */
  readonly tasks: TaskSummary[] = [];
  /** Number of workflows that were checked, selected or not. */
  checked = 0;
  /** Time in ms that the reads have taken. */
  readTime = 0;
  isDone = false;
  hasFailed = false;
  private reading: Promise<void> | undefined;

  constructor(private readonly parts: AsyncGenerator<CheckedTasks>) {}

  /** Reads the next part. After an error, every call throws it, because the generator would report its end. */
  advance(): Promise<void> {
    const start = Date.now();
    return (this.reading ??= this.parts.next().then(
      (part) => {
        this.reading = undefined;
        this.readTime += Date.now() - start;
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
