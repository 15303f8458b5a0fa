/**
 * Advances one row of a batch while it holds a slot.
 *
 * 1. The row runs in this process until it needs a person, a vote or another worker. It then continues as an
 *    ordinary task with the same state and keys.
 * 2. The hand-over is durable before the task starts. From then on only the task runs steps of the row.
 * 3. The row keeps its slot until its task ends or waits for a person.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { backoff } from '../../../core/time/backoff';
import { type RangeRequest, type RowOutcome, type RowRecord, idOfRow } from '../core/batch';
import {
  lostTask,
  outcomeOfRow,
  outcomeOfTask,
  restart,
  resumedEvent,
  returnedState,
  stateForTask,
} from '../core/row-snapshots';
import type { RowChange, RowState } from '../core/row-state';
import type { RowTaskStatus, RowTasks } from '../core/row-tasks';
import { budgetReached, spendingOf } from '../../../core/budget/budget';
import { failureInfo } from '../../../core/errors/failure-info';
import type { FailureType } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { foldTask } from '../../../core/event-log/fold';
import { type Plan, inlineMaximumBytes, planProblems, declaredPlan } from '../../../core/task/plan';
import type { TaskState } from '../../../core/event-log/state';
import { addUsage } from '../../../core/budget/usage';
import type { ArtifactStore } from '../../../storage/artifact-store';
import type { RangeBlocks } from './range-blocks';
import { type LocalOutcome, LocalRun } from '../../../activities/local-run/local-run';
import type { LocalTeam } from '../../../activities/local-run/local-team';
import type { HostActivity } from '../../../activities/local-run/work';
import type { ForkedRow } from './forked-rows';
import type { RangeStop } from './range-stop';
import { RowCalls, inheritedCalls } from './row-calls';
import type { RowJournal } from './row-journal';
import type { RowPlanner } from './row-planner';
import { scopeOf } from '../../../core/task/task-scope';
import { observeRow } from './observe-row';
import { rowTaskId } from '../../../core/task/rows';
import type { StoreRetries } from '../../../activities/attempt/store-retries';
import { CANCELLED } from '../../../core/engine/step-failure';

/** The data and services that the rows of a range share. */
export interface RowDependencies {
  readonly host: HostActivity;
  /** Resolves when Temporal has accepted a heartbeat of the host. All rows share it. */
  readonly confirmHost?: (() => Promise<void>) | undefined;
  /** Present if the range waits for a store that is down. */
  readonly storeRetries?: StoreRetries | undefined;
  /** True if the last attempt of the range has ended without a crash. */
  readonly wasInterrupted?: boolean;
  readonly batchId: string;
  readonly request: RangeRequest;
  readonly team: LocalTeam;
  readonly planner: RowPlanner;
  readonly rowTasks: RowTasks;
  readonly stop: RangeStop;
  readonly artifacts: ArtifactStore;
  readonly blocks: RangeBlocks | undefined;
  /** Returns true once no row of the range runs any more. */
  readonly isOver: () => boolean;
}

/** The state in which a row starts, if it is not new. */
export interface RowPast {
  /** Revision of the row's input, if an update has replaced it. */
  readonly revision?: number | undefined;
  /** The row before a retry or an update started it again. */
  readonly earlier?: RowState | undefined;
  /** The work that the row reuses, if its map belongs to a fork. */
  readonly forked?: ForkedRow | undefined;
}

/** First and longest time in ms between two looks at a running task. */
const LOOK_INTERVALS = [25, 1000] as const;

/** Time in ms in which a worker must start the task of a row. */
const START_TIME_LIMIT = 10_000;

export class RowRun {
  protected readonly id: string;
  private readonly calls: RowCalls;

  constructor(
    readonly log: RowJournal,
    private readonly input: unknown,
    protected readonly past: RowPast,
    protected readonly dependencies: RowDependencies,
  ) {
    this.id = rowTaskId(dependencies.batchId, log.row);
    const { artifacts, isOver, blocks, storeRetries } = dependencies;
    this.calls = new RowCalls(log, artifacts, isOver, blocks, storeRetries);
  }

  /** Runs the row until it ends or waits for a person. Rejects if the range must stop. */
  advance(): Promise<void> {
    return this.observed(() => this.runToEnd());
  }

  private observed(work: () => Promise<void>): Promise<void> {
    const { id: task, log, dependencies } = this;
    return observeRow(
      { name: dependencies.request.batch.task, task, row: log.row, end: () => log.facts.end },
      work,
    );
  }

  private async runToEnd(): Promise<void> {
    const { log } = this;
    if (log.state.plan === undefined) await this.begin();
    if (log.facts.handOver) await this.waitForEarlierStart();
    else this.updateViewOfMap();
    await this.runWhile(() => !log.facts.end);
  }

  /** A task that was resumed has saved the changes that the row saw as unsaved. The row would count them twice. */
  private updateViewOfMap(): void {
    const { log } = this;
    const { mapped } = this.dependencies.request.batch;
    if (mapped === undefined || log.facts.end || log.state.mapped?.view === undefined) return;
    if (isDeepStrictEqual(log.state.mapped.view, mapped.view)) return;
    log.record({ events: [resumedEvent({ ...stateForTask(log), mapped })] });
  }

  /** Takes the row back from its task, if it has one that can stop. */
  async recall(): Promise<void> {
    const { log } = this;
    if (!log.facts.handOver) return;
    await this.waitForEarlierStart();
    await this.confirmedTask();
    // The worker may have died before it started the task.
    if (log.facts.started === log.facts.handOver) await this.followTask(true);
    else log.record({ facts: { handOver: null } });
  }

  /** Undoes a half-done row, which then starts again if the batch continues. A row past its pivot completes. */
  async undo(): Promise<void> {
    const { log } = this;
    await this.recall();
    if (!log.hasOpenEffects || log.facts.handOver) return;
    log.record({ events: [{ type: 'cancelRequested' }] });
    await this.observed(() => this.runWhile(() => log.hasOpenEffects));
  }

  /** Makes a row that has ended start again when the batch continues. */
  requeue(): void {
    const { log } = this;
    const { root, goal, generatedGoal, mapped, plan, policies } = log.state;
    if (plan === undefined) return;
    const planned = foldTask([
      { type: 'taskStarted', root, goal, ...omitUndefined({ generatedGoal, mapped }), ...scopeOf(log.state) },
      {
        type: 'planned',
        plan: { ...plan, steps: plan.steps.filter(({ call }) => call === undefined) },
        policies,
        by: 'caller',
        term: 0,
      },
    ]);
    const { events, facts } = restart(log, planned);
    log.record({ events, facts: { ...facts, requeued: true } });
  }

  /** Returns the result of the row. `withTask`: a row in a task has that task as its result. */
  result(withTask: boolean): RowRecord | undefined {
    const { row, facts } = this.log;
    if (facts.end) return facts.end;
    return withTask && facts.handOver
      ? {
          row,
          ...idOfRow(this.input),
          kind: 'task',
          task: this.id,
          ...omitUndefined({ revision: this.past.revision }),
        }
      : undefined;
  }

  /** Returns true if the task of the row no longer waits for a person. */
  async hasChanged(): Promise<boolean> {
    return (await this.dependencies.rowTasks.status(this.id))?.kind !== 'waitsForPerson';
  }

  protected async begin(): Promise<void> {
    const fault = this.dependencies.planner.fault();
    if (fault !== undefined) throw fault;
    this.dependencies.planner.checkStart(this.input);
    await this.dependencies.planner.refuseWrites(this.input);
    await this.recordStart(inheritedCalls(this.past.earlier));
  }

  /** Records the plan of the row and the work that it reuses. Ends the row if it cannot be planned. */
  protected async recordStart(calls: RowChange): Promise<void> {
    const { log, past } = this;
    const { planner, request } = this.dependencies;
    const { earlier, revision } = past;
    try {
      const events = await planner.start(log.row, this.input);
      const local = request.hasLocalLimit && { facts: { ...calls.facts, hasLocalLimit: true as const } };
      log.record({ ...calls, ...local, events });
    } catch (error) {
      // A later retry must still know the completed steps and the keys.
      if (earlier?.state.plan !== undefined) {
        const kept = omitUndefined({ spent: earlier.facts.spent, revision: earlier.facts.revision });
        log.record({
          ...calls,
          events: [resumedEvent(earlier.snapshot())],
          facts: { ...calls.facts, ...kept, counted: earlier.usage },
        });
      }
      return this.end({ kind: 'failed', failure: failureInfo(error) });
    }
    if (revision !== undefined) log.record({ facts: { revision } });
    if (earlier?.state.plan !== undefined) {
      const { events, facts } = restart(earlier, log.snapshot(), earlier.facts.revision !== revision);
      log.record({ events, facts: { ...facts, counted: earlier.usage } });
    }
    if (past.forked !== undefined) {
      const policies = { ...past.forked.policies, ...log.state.policies };
      log.record({ events: [resumedEvent({ ...log.snapshot(), ...past.forked, policies })] });
    }
  }

  private async runWhile(isOpen: () => boolean): Promise<void> {
    while (isOpen()) {
      if (!this.log.facts.handOver) await this.settle(await this.runHere());
      else if (!(await this.followTask(false))) return;
    }
  }

  private runHere(): Promise<LocalOutcome> {
    const { host, confirmHost, team, request, stop } = this.dependencies;
    const { budget } = request.batch;
    const inlineMaximum = inlineMaximumBytes(this.log.state.plan as Plan);
    const batch = { budget: budget && spendingOf(budget) };
    const { log, id: task, calls } = this;
    const { wasInterrupted } = this.dependencies;
    return stop.execute(
      new LocalRun(log, { host, confirmHost, team, task, inlineMaximum, batch, calls, wasInterrupted }),
    );
  }

  private async settle(outcome: LocalOutcome): Promise<void> {
    const { log } = this;
    if (outcome.kind === 'cancelled') return this.settleUndone();
    const savesAsTask =
      outcome.kind === 'completed' && log.state.saving !== undefined && !log.state.remembered;
    if (outcome.kind !== 'blocked' && !savesAsTask) return this.end(outcomeOfRow(log.state, outcome));
    const [problem] = planProblems(declaredPlan(log.state.plan as Plan), undefined);
    if (problem === undefined) {
      await this.calls.moveToStore();
      return log.record({ facts: { handOver: randomUUID() } });
    }
    // The inputs of a row may be larger than a task allows.
    log.record({ events: [{ type: 'cancelRequested' }] });
    const undone = (await this.runHere()).kind === 'blocked' ? 'were not undone' : 'were undone';
    const message = `The row cannot continue as a task, and its steps ${undone}: ${problem.message}`;
    this.end({ kind: 'failed', failure: { type: 'PlanInvalid' satisfies FailureType, message } });
  }

  /** An undone map never continues. A row that started again would repeat a compensation that a person has skipped. */
  private settleUndone(): void {
    if (this.log.state.mapped === undefined) this.requeue();
    else this.end({ kind: 'failed', failure: CANCELLED });
  }

  /** A replaced worker may still be starting the task. That must not happen after the row has moved on. */
  private async waitForEarlierStart(): Promise<void> {
    const { handOver, started, startBy = 0 } = this.log.facts;
    if (started !== handOver && startBy > Date.now())
      await delay(Math.min(startBy - Date.now(), START_TIME_LIMIT));
  }

  /** Waits until the task has ended, and returns true. Returns false if it waits for a person. */
  private async followTask(recalls: boolean): Promise<boolean> {
    const { rowTasks, stop } = this.dependencies;
    let status = await this.startedTask();
    if (recalls && status !== undefined && status.kind !== 'ended') {
      await rowTasks.stop(status.id);
      status = await this.startedTask();
    }
    for (let looks = 1; status !== undefined && status.kind !== 'ended'; looks += 1) {
      if (status.kind === 'waitsForPerson') return false;
      stop.signal.throwIfAborted();
      if (status.kind === 'waitsForSlot' && !recalls) await rowTasks.grantSlot(status.id);
      await delay(backoff(looks, ...LOOK_INTERVALS));
      status = await this.startedTask();
    }
    if (status === undefined) this.end({ kind: 'failed', failure: lostTask(this.id) });
    else this.takeBack(await rowTasks.state(status.id), recalls);
    return true;
  }

  /** Returns the task of the current hand-over. Starts it if it never ran. Undefined after its retention. */
  private async startedTask(): Promise<RowTaskStatus | undefined> {
    const { log, id } = this;
    const { rowTasks, request, batchId } = this.dependencies;
    const handOver = log.facts.handOver ?? '';
    const status = await this.confirmedTask();
    if (log.facts.started === handOver) return status;
    const startBy = Date.now() + START_TIME_LIMIT;
    log.record({ facts: { startBy } });
    await log.durable();
    const { budget } = request.batch;
    const hasTenantKnowledge = request.batch.knowledge === 'tenant' || undefined;
    const state: TaskState = {
      ...stateForTask(log),
      row: { batch: batchId, range: request.range, row: log.row, ...omitUndefined({ hasTenantKnowledge }) },
      ...(budget === undefined ? {} : { budget: { ...budget, revision: 0 } }),
    };
    await rowTasks.start(id, state, handOver, startBy);
    return (await this.confirmedTask()) ?? { id, handOver, kind: 'runs' };
  }

  /** Returns the task of the current hand-over if it exists, and records that it does. */
  private async confirmedTask(): Promise<RowTaskStatus | undefined> {
    const status = await this.dependencies.rowTasks.status(this.id);
    const { handOver, started } = this.log.facts;
    if (!handOver || status?.handOver !== handOver) return undefined;
    if (started !== handOver) this.log.record({ facts: { started: handOver } });
    return status;
  }

  /** Records the last state of the task. Throws BudgetReached if that made the task return the row. */
  private takeBack({ row: _row, budget: _budget, ...state }: TaskState, recalls: boolean): void {
    const { log } = this;
    const { phase } = state;
    const wasCancelled = log.state.cancellation !== undefined;
    const isReturned =
      phase.kind === 'failed' && phase.failure.type === ('BatchStopped' satisfies FailureType);
    log.record({
      events: [resumedEvent(isReturned ? returnedState(state) : state)],
      facts: { handOver: null },
    });
    if (!isReturned) {
      const outcome = outcomeOfTask(state);
      const isUndone = wasCancelled && outcome.kind === 'failed' && outcome.failure.type === 'Cancelled';
      return isUndone ? this.settleUndone() : this.end({ ...outcome, task: this.id });
    }
    for (const step of recalls ? [] : Object.values(state.steps)) {
      if ('failure' in step && step.kind !== 'parked' && step.failure?.short !== undefined)
        throw budgetReached(step.failure.short);
    }
  }

  protected end(outcome: RowOutcome & { readonly task?: string }): void {
    const { log } = this;
    const usage = addUsage(...Object.values(log.usage));
    const end = {
      row: log.row,
      ...idOfRow(this.input),
      ...outcome,
      ...omitUndefined({ revision: this.past.revision }),
      ...(usage.length === 0 ? {} : { usage }),
    };
    log.record({ facts: { end } });
  }
}
