/**
 * The activity that runs a range of a batch's rows. Its results and events are records in the artifact store;
 * history has only the counts. An attempt continues from the journal of the attempts before it.
 */
import { Context } from '@temporalio/activity';
import { ApplicationFailure, ApplicationFailureCategory } from '@temporalio/common';
import type { Replicas } from '../../../core/crdt/replicas/replicas';
import {
  type RangeOutcome,
  type RangeRequest,
  type RowOutcome,
  hasWarnings,
  type RowRange,
  batchRoot,
  keepsTeamKnowledge,
  subtractTotals,
} from '../core/batch';
import { wallTimeReached } from '../../../core/budget/budget';
import type { RowTasks } from '../core/row-tasks';
import { CANCELLED } from '../../../core/engine/step-failure';
import { failureInfo, toApplicationFailure } from '../../../core/errors/failure-info';
import { CadreError, type FailureType } from '../../../core/errors/failures';
import { valueAt } from '../../../core/values/json';
import { outageOf, toDeniedFailure } from '../../../core/errors/store-outage';
import { type ModelUsage, addUsage } from '../../../core/budget/usage';
import type { ArtifactStore } from '../../../storage/artifact-store';
import type { RepeatRequest } from '../storage/journal';
import { StoredRange, readInputs, readRanges } from '../storage/stored-range';
import { CountsWriter } from './counts-writer';
import { limitLocalRows } from './limit-local-rows';
import { RangeBlocks } from './range-blocks';
import { Memory } from '../../../activities/crdt/memory';
import { type LocalTeam, type LocalTeamOptions, localTeam } from '../../../activities/local-run/local-team';
import { StoreRetries } from '../../../activities/attempt/store-retries';
import { writeResults } from '../../../activities/attempt/unwritten-results';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { HandedBack } from '../../../core/attempt/handed-back';
import type { Task } from '../../../activities/tasks/define-task';
import { withSharedReads } from './range-knowledge';
import { type RangeRows, claimRows, recordsMissing } from './range-rows';
import { RangeRun } from './range-run';
import { RangeSaves } from './range-saves';
import type { RowRun } from './row-run';
import { RangeStop } from './range-stop';
import { RowPlanner } from './row-planner';
import { type BatchTotals, NO_ROWS, warningCountField } from '../../../core/task/rows';
import { makeActivityScope } from '../../../activities/attempt/scope';
import { shareConfirmation } from '../../../activities/attempt/share-confirmation';

const HEARTBEAT_INTERVAL = 1000;
/** Longest time in ms for which a write of the journal waits for the store. */
const JOURNAL_WAIT = 24 * 60 * 60 * 1000;
/** Largest size of the results that an interrupted range passes to its next attempt. */
const UNWRITTEN_MAXIMUM_BYTES = 256 * 1024;

/** The part of a range's last heartbeat that replaces the journal, which may not have been writable. */
interface Handover extends Pick<HandedBack, 'unwritten'> {
  /** Number of the attempt that a shutdown or an outage has ended. */
  readonly interrupted?: number;
}

export type RangeActivity = (request: RangeRequest) => Promise<RangeOutcome>;

export interface RangeDependencies extends Omit<LocalTeamOptions, 'memory'> {
  readonly tasks: ReadonlyMap<string, Task>;
  readonly rowTasks: RowTasks;
  readonly replicas: Replicas;
  /** Aborts when the worker begins to stop. Running attempts then have its grace time to end. */
  readonly stopping: AbortSignal;
  /** Returns true if the batch was asked to stop. Default: only heartbeats report that. */
  readonly isCancelled?: (batch: string) => Promise<boolean>;
}

export function rangeActivity(given: RangeDependencies): RangeActivity {
  const dependencies = { ...given, replicas: withSharedReads(given.replicas) };
  const team = localTeam({ ...dependencies, streams: undefined, memory: new Memory(dependencies.replicas) });
  const stops = new Set<RangeStop>();
  given.stopping.addEventListener('abort', () => {
    for (const stop of stops) stop.pause(workerStops());
  });
  return async (request) => {
    if (given.stopping.aborted) throw workerStops();
    dependencies.replicas.refresh();
    const activity = Context.current();
    const attempt = new RangeAttempt(limitLocalRows(request, given.agents), activity, team, dependencies);
    stops.add(attempt.stop);
    try {
      return await attempt.execute();
    } catch (error) {
      if (activity.cancellationDetails?.workerShutdown) throw workerStops();
      // A refused permission stops the batch and undoes nothing. A `map` is then parked.
      throw toDeniedFailure(error) ?? toApplicationFailure(error);
    } finally {
      stops.delete(attempt.stop);
    }
  };
}

/** Another worker continues the range at once, from the journal. */
function workerStops(): ApplicationFailure {
  return ApplicationFailure.create({
    type: 'HandedBack' satisfies FailureType,
    message: 'The worker is stopping',
    nextRetryDelay: 1,
    category: ApplicationFailureCategory.BENIGN,
  });
}

class RangeAttempt {
  readonly stop = new RangeStop();
  private readonly batchId: string;
  private readonly root: string;
  private readonly stored: StoredRange;
  private readonly storeRetries: StoreRetries | undefined;
  private readonly counts: CountsWriter;
  private readonly handover: Handover;
  private rows: RangeRows | undefined;
  private isOver = false;
  private wallTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly request: RangeRequest,
    private readonly activity: Context,
    private readonly team: LocalTeam,
    private readonly dependencies: RangeDependencies,
  ) {
    this.batchId = activity.info.workflowExecution?.workflowId ?? '';
    this.handover = (activity.info.heartbeatDetails ?? {}) as Handover;
    this.root = batchRoot(this.batchId, request.batch);
    this.counts = new CountsWriter(
      dependencies.streams,
      activity.info.namespace,
      this.batchId,
      request.batch,
    );
    // Without its journal, the range would lose the attempts of all running rows. A batch that stops does not wait.
    const retries =
      dependencies.waitsForStores && !request.stop
        ? new StoreRetries(makeActivityScope(activity), JOURNAL_WAIT)
        : undefined;
    this.storeRetries = retries;
    const retry: RepeatRequest | undefined =
      retries && ((write) => retries.run('ArtifactsUnavailable', write));
    this.stored = new StoredRange(
      dependencies.artifacts,
      this.root,
      request.range,
      request.batch.retries,
      retry,
    );
  }

  async execute(): Promise<RangeOutcome> {
    const { activity, stored, stop } = this;
    const { cancellationSignal: signal } = activity;
    const interrupt = (): void =>
      stop.interrupt(signal.reason, !activity.cancellationDetails?.cancelRequested);
    if (signal.aborted) interrupt();
    else signal.addEventListener('abort', interrupt);
    const timer = setInterval(() => this.heartbeat(), HEARTBEAT_INTERVAL);
    this.watchWallTime();
    try {
      await writeResults(this.handover.unwritten ?? [], this.dependencies);
      const outcome =
        (await stored.totals()) ?? (await this.runRows().catch((error: unknown) => this.checkLoss(error)));
      await this.counts.end({ ...outcome, range: this.request.range });
      return outcome;
    } catch (error) {
      // Clients count the rows of an interrupted range by its last heartbeat.
      this.heartbeat(this.makeHandover(error));
      throw error;
    } finally {
      clearInterval(timer);
      clearTimeout(this.wallTimer);
      await stored.journal.close();
    }
  }

  private async runRows(): Promise<RangeOutcome> {
    const { activity: host, batchId, team, stop, stored, dependencies } = this;
    const { artifacts, agents, budgets, tasks, rowTasks } = dependencies;
    // A task that an earlier attempt was watching does not report its end.
    const { changed: _changed, ...forAll } = this.request;
    const request = host.info.attempt > 1 ? forAll : this.request;
    const [range] = await Promise.all([rangeOf(artifacts, request), this.checkCancelled()]);
    const planner = new RowPlanner(request.batch, this.root, agents, tasks, this.dependencies.artifacts);
    const isOver = (): boolean => this.isOver;
    const blocks = budgets && new RangeBlocks(budgets, request.atOnce, stop.signal);
    const { confirmHeartbeat } = makeActivityScope(host);
    const shared = {
      confirmHost: confirmHeartbeat && shareConfirmation(() => confirmHeartbeat(this.readProgress())),
      storeRetries: this.storeRetries,
      wasInterrupted: this.wasInterrupted,
      host,
      batchId,
      request,
      team,
      planner,
      rowTasks,
      stop,
      artifacts,
      blocks,
      isOver,
    };
    const rows = await claimRows(
      stored,
      await readInputs(artifacts, range),
      range,
      shared,
      this.knownEntries(),
    );
    // An earlier attempt may have finished the range and deleted its journal just before the claim.
    const finished = await stored.totals();
    if (finished !== undefined) return finished;
    this.rows = rows;
    const pause = request.stop || request.batch.undo ? undefined : request.batch.pause;
    const due = rows.runs.filter(({ log }) => log.row <= (pause?.row ?? Infinity));
    await new RangeRun(due, request, stop).execute();
    this.isOver = true;
    const logs = rows.runs.map(({ log }) => log);
    const closed = await Promise.allSettled([blocks?.end()]);
    const written = await Promise.allSettled(logs.map((log) => log.durable()));
    const failed = [...written, ...closed].find((one) => one.status === 'rejected');
    if (failed !== undefined) throw failed.reason;
    await this.saveKnowledge(rows.runs);
    const withTasks = request.retryFollows === true && stop.stopped === undefined;
    const results = [
      ...rows.kept,
      ...rows.removed,
      ...rows.runs.flatMap((run) => run.result(withTasks) ?? []),
    ].sort((a, b) => a.row - b.row);
    if (results.length === range.count) return stored.finish(totalsOf(rows), results, rows.archive);
    if (stop.stopped !== undefined) throw stop.stopped.reason;
    if (pause !== undefined && due.every((run) => run.result(withTasks))) return totalsOf(rows);
    return { ...totalsOf(rows), open: true, entries: rows.countEntries() };
  }

  /** Throws `error`, or RecordsMissing if a restore is its cause. */
  private async checkLoss(error: unknown): Promise<RangeOutcome> {
    const { type } = failureInfo(error);
    if (
      type !== ('RecordsMissing' satisfies FailureType) &&
      type !== ('ArtifactMissing' satisfies FailureType)
    )
      throw error;
    const isBehind = (await this.stored.journal.read()).length < this.knownEntries();
    if (!isBehind) throw error;
    // An earlier attempt may have just finished the range, and deleted its journal.
    const finished = await this.stored.totals();
    if (finished === undefined) throw recordsMissing(this.request.range, this.knownEntries());
    return finished;
  }

  /** Returns the number of entries in the journal that Temporal knows of, by a heartbeat or the range's last run. */
  private knownEntries(): number {
    const heard = valueAt(this.activity.info.heartbeatDetails, ['entries']);
    return Math.max(typeof heard === 'number' ? heard : 0, this.request.entries ?? 0);
  }

  /** A row whose save has failed continues as a task. That task saves the rest, unless the row is undone here. */
  private async saveKnowledge(runs: readonly RowRun[]): Promise<void> {
    const { batchId, dependencies, activity, request, stop } = this;
    // The replica may need this worker, whose workflows stop first.
    const throwIfStopped = (): void => {
      if (dependencies.stopping.aborted) throw workerStops();
      if (!activity.cancellationDetails?.cancelRequested) activity.cancellationSignal.throwIfAborted();
    };
    const saves = new RangeSaves(batchId, dependencies, throwIfStopped, keepsTeamKnowledge(request.batch));
    const logs = runs.map(({ log }) => log);
    const opened = await saves.save(logs);
    if (opened.length === 0) return;
    await new RangeRun(
      runs.filter(({ log }) => opened.includes(log)),
      request,
      stop,
    ).execute();
    await Promise.all(opened.map((log) => log.durable()));
    await saves.save(opened);
  }

  /** A batch that was cancelled while no worker ran has not cancelled its activities yet. */
  private async checkCancelled(): Promise<void> {
    const { stop, batch } = this.request;
    if (stop || batch.undo || !(await this.dependencies.isCancelled?.(this.batchId))) return;
    const category = ApplicationFailureCategory.BENIGN;
    const { type, message } = CANCELLED;
    throw ApplicationFailure.create({ type, message, nonRetryable: true, category });
  }

  private get wasInterrupted(): boolean {
    return this.handover.interrupted === this.activity.info.attempt - 1;
  }

  private makeHandover(error: unknown): Handover {
    const { activity, dependencies, rows, storeRetries } = this;
    const isInterrupted =
      rows === undefined
        ? this.wasInterrupted
        : dependencies.stopping.aborted || outageOf(error) !== undefined;
    return omitUndefined({
      unwritten: storeRetries?.unwritten.list(UNWRITTEN_MAXIMUM_BYTES),
      interrupted: isInterrupted ? activity.info.attempt : undefined,
    });
  }

  private heartbeat(handover: Handover = {}): void {
    const { activity, rows, request } = this;
    const totals = rows && totalsOf(rows);
    if (totals) void this.counts.update({ ...totals, range: request.range });
    const details = this.readProgress();
    activity.heartbeat(details && { ...details, ...handover });
  }

  /** Returns the details for a heartbeat. */
  private readProgress(): object | undefined {
    const { activity, rows, request } = this;
    if (rows === undefined) return activity.info.heartbeatDetails as object | undefined;
    return { ...subtractTotals(totalsOf(rows), request.counted ?? NO_ROWS), entries: rows.countEntries() };
  }

  private watchWallTime(): void {
    const { budget, undo } = this.request.batch;
    if (budget?.until === undefined || undo || this.request.stop) return;
    const left = budget.until - Date.now();
    if (left <= 0) this.stop.interrupt(wallTimeReached(this.root, budget), false);
    else this.wallTimer = setTimeout(() => this.watchWallTime(), Math.min(left, HEARTBEAT_INTERVAL));
  }
}

function totalsOf({ kept, runs }: RangeRows): BatchTotals {
  const logs = runs.map(({ log }) => log);
  const count = (wanted: RowOutcome['kind']): number =>
    [...kept, ...logs].filter(({ kind }) => kind === wanted).length;
  const ends = [...kept, ...logs.map(({ facts }) => facts.end)];
  const usages = logs.map((log) => log.newUsage);
  const agents = [...new Set(usages.flatMap((usage) => Object.keys(usage)))];
  const sumOf = (agent: string): ModelUsage[] => addUsage(usages.flatMap((usage) => usage[agent] ?? []));
  return {
    completed: count('completed'),
    failed: count('failed'),
    ...warningCountField(ends.filter(hasWarnings).length),
    tasks: count('task'),
    usage: Object.fromEntries(agents.map((agent) => [agent, sumOf(agent)])),
  };
}

/** The list of ranges of the batch that ran last. */
let listed: { readonly artifact: string; readonly ranges: readonly RowRange[] } | undefined;

async function rangeOf(artifacts: ArtifactStore, { batch, range }: RangeRequest): Promise<RowRange> {
  const { artifact } = batch.ranges;
  if (listed?.artifact !== artifact) listed = { artifact, ranges: await readRanges(artifacts, batch) };
  const found = listed.ranges[range];
  if (found === undefined) throw new CadreError('InputInvalid', `The batch has no range ${range}`);
  return found;
}
