/**
 * One run of a task or saga: the plan, its steps, then the result. `step-scheduler.ts` runs the steps, and
 * `end-phases.ts` lists what happens after them. `core/event-log/event.ts` defines the events.
 *
 * 1. Every change of state is an event, recorded at the point where history records the same fact.
 * 2. After the pivot, neither a failure nor a cancellation stops the task.
 * 3. The leader plans, assigns steps, decides votes and makes the result (see `../election/on-leader.ts`). A saga has no
 *    leader. A turn and a task from `defineTask` avoid the leader's queue if they can (see
 *    `activities/election/decide-locally.ts`).
 */
import {
  CancellationScope,
  isCancellation,
  makeContinueAsNewFunc,
  setHandler,
  workflowInfo,
} from '@temporalio/workflow';
import { CadreError } from '../../core/errors/failures';
import { type Stop, timeLimitReached } from '../../core/engine/ending';
import { findEnding, nextActions } from '../../core/engine/next-actions';
import { listTrustedSteps } from '../../core/task/find-authors';
import {
  type AggregateOutcome,
  type AggregateRequest,
  type PlanOutcome,
  type PlanRequest,
  aggregateEvents,
  planEvents,
} from '../../core/election/leader-requests';
import { AGGREGATE_STEP, LONG_WORKFLOW_TASK_TIMEOUT, PLAN_STEP } from '../../core/naming/names';
import { agentsOf, kindProblem } from '../../core/task/plan';
import type { Resume } from '../../core/task/resume-input';
import { parseSagaInput } from '../../core/saga/saga-input';
import {
  type TaskResult,
  type TaskState,
  isGivenUp,
  policyOf,
  finalOutputs,
  mustComplete,
  resultOf,
} from '../../core/event-log/state';
import { type TaskInput, parseTaskInput } from '../../core/task/input';
import { startEvents, taskRoot } from '../../core/event-log/start-events';
import { readResume } from '../../core/task/resume';
import { QueuePlace } from './queue-place';
import { RowTask } from './row-task';
import { TurnTask } from './turn-task';
import type { TurnInput } from '../../core/thread/turn-task';
import { HumanInput } from './human-input';
import { acquireTaskLock } from '../saga/acquire-lock';
import { startPhases } from './end-phases';
import { endOf } from './ending';
import { type TaskParts, completedEnding, failedEnding } from './task-endings';
import { decidesLocally, onLeader } from '../election/on-leader';
import { pinPolicies } from './pin';
import { TaskRecord } from '../event-log/task-record';
import { startedAt, startTimeLimit } from './time-limit';
import { omitUndefined } from '../../core/values/omit-undefined';
import { withRemainingSleep } from '../breaker/sleep-after-refusal';
import { StepScheduler, errorOf, shieldPastPivot } from './step-scheduler';
import { messageSignal } from '../messages';
import { messageEvent } from '../../core/delegation/waits';
import { isClosed } from '../../core/delegation/call-tree';
import { viewIfChanged } from '../../core/crdt/saving/task-view';
import { takeBack, waitForTerminated } from '../saga/take-back';
import { wakeThread } from './wake-thread';
import { patched } from '../patches';
import { EarlyUndos } from '../saga/early-undos';
import { handleStops } from './handle-stops';
import { serveBoard } from './serve-board';

/** The fields of a task's input from which its plan is made. */
type GivenPlan = Pick<TaskInput, 'plan' | 'task' | 'input'>;

export class TaskRun {
  private readonly task = new TaskRecord();
  readonly humanInput = new HumanInput(this.task);
  private readonly queue = new QueuePlace(this.task);
  /** Present if the task is a turn of a thread. */
  private readonly turn = TurnTask.of(this.task);
  /** Scope of all work except the compensations. */
  private readonly forward = new CancellationScope();
  /** Present if the task continues a row of a batch. */
  private row: RowTask | undefined;
  /** True if the time limit was reached while the pivot of a function kept the task from stopping. */
  private isOverdue = false;
  private scheduler: StepScheduler | undefined;
  private stopTimer: (() => void) | undefined;
  private readonly undos: EarlyUndos;

  /** `led`: true if a leader plans and makes the result; false if the input has all steps. */
  constructor(private readonly led: boolean) {
    this.undos = new EarlyUndos(this.task, this.humanInput, led);
  }

  get state(): TaskState {
    return this.task.state;
  }

  /**
   * Runs the task to its end. Returns its result, continues as new, or throws the failure that ends the
   * workflow.
   */
  async execute(start: unknown): Promise<TaskResult> {
    try {
      const given = this.begin(start);
      // The undo has no failure that ends it.
      if (this.state.takenBack)
        return takeBack(this.task, this.humanInput, this.queue, start as Resume<TaskState>);
      this.stopTimer = startTimeLimit(this.task, () => this.timeIsOver());
      await this.forward.run(() => this.goForward(start, given));
    } catch (error) {
      this.undos.stop();
      const isAnswered = this.turn !== undefined && (await this.turn.isCancelledTooLate());
      if (!isAnswered) throw await this.fail(error);
    } finally {
      this.stopTimer?.();
    }
    this.undos.stop();
    if (this.unfinished()) return this.continueAsNew();
    for (const { phase, running } of startPhases(completedEnding(this.parts))) {
      try {
        await running;
      } catch (error) {
        // The knowledge is full, or the task was cancelled while its save waited for a person.
        if (phase === 'save') throw await this.fail(error);
        throw error;
      }
    }
    return resultOf(this.state);
  }

  /** Undoes the task after `error`. Returns the failure with which the workflow ends. */
  private async fail(error: unknown): Promise<unknown> {
    // The batch must not repeat a compensation that still runs here.
    if (this.task.runningUndos.size > 0 && this.row?.returnsToBatch(error))
      await CancellationScope.nonCancellable(() => this.undos.drain());
    if (this.row?.returnsToBatch(error)) return endOf(this.task, await this.row.returnToBatch());
    const isOverdue = (this.isOverdue || this.state.cancellation === 'timeLimit') && isCancellation(error);
    const reason = isOverdue ? timeLimitReached(this.state) : error;
    const ending = failedEnding(this.parts, reason);
    for (const { running } of startPhases(ending)) await running;
    return ending.failure();
  }

  private get parts(): TaskParts {
    const { task, humanInput, queue, row, turn } = this;
    return { task, humanInput, queue, row, turn };
  }

  /** Records the start of the task. Returns the fields of its input from which the leader makes the plan. */
  private begin(start: unknown): GivenPlan {
    CancellationScope.current().cancelRequested.catch(() => this.task.record({ type: 'cancelRequested' }));
    const { workflowId, firstExecutionRunId, continuedFromExecutionRunId } = workflowInfo();
    const root = taskRoot(workflowId, firstExecutionRunId, continuedFromExecutionRunId);
    for (const event of startEvents(start, root, startedAt())) this.task.record(event);
    if (continuedFromExecutionRunId !== undefined) this.humanInput.hook.skipOpen();
    setHandler(messageSignal, (message) => this.receive(message), {
      description: 'Gives the task a message for `receive`',
    });
    handleStops(this.task, () => this.scheduler?.notify());
    serveBoard(this.task);
    const resume = readResume(start);
    this.queue.listen(resume?.origin.kind === 'continuedAsNew');
    const { row } = this.state;
    if (row !== undefined) this.row = new RowTask(row, this.task, this.humanInput, this.forward);
    if (resume !== undefined || this.turn !== undefined) return {};
    if (this.led) return parseTaskInput(start);
    parseSagaInput(start);
    return {};
  }

  private receive(message: unknown): void {
    this.task.record(messageEvent(this.state, message));
    this.scheduler?.notify();
  }

  private async goForward(start: unknown, given: GivenPlan): Promise<void> {
    const resume = readResume(start);
    const waking = resume && resume.origin.kind !== 'continuedAsNew' ? wakeThread() : undefined;
    if (waking !== undefined) await waking;
    if (resume?.origin.kind === 'terminated') await this.afterTerminate(resume);
    if (this.state.options?.lock !== undefined) await acquireTaskLock(this.task);
    if (!this.led || resume?.origin.kind === 'forked') await this.pin();
    else if (this.state.plan === undefined)
      await this.makePlan(this.turn === undefined ? given : await this.turn.open(start as TurnInput));
    // After a continue-as-new, only the calls that need the key wait for it.
    if (this.queue.mustWait && resume?.origin.kind !== 'continuedAsNew') await this.queue.waitForTurn();
    this.scheduler = new StepScheduler(this.task, this.humanInput, {
      reassigns: this.led,
      undos: this.undos,
      row: this.row,
      queue: this.queue,
    });
    if (this.state.plan !== undefined) await this.scheduler.runSteps(this.state.plan);
    if (this.undos.isOpen || this.task.runningUndos.size > 0)
      await shieldPastPivot(this.state, () => this.awaitUndos());
    // The next run takes the open questions as reported.
    const { hook } = this.humanInput;
    if (this.unfinished() && hook.isStarting()) await shieldPastPivot(this.state, () => hook.started());
    if (this.aggregates()) await shieldPastPivot(this.state, () => this.aggregate());
    const stop = this.finalStop();
    if (stop !== undefined && patched('ends-with-failed-step')) throw errorOf(this.state, stop);
  }

  /** A task does not end before its late undos. Its next run takes over those that are not running. */
  private awaitUndos(): Promise<void> {
    if (this.unfinished()) return this.undos.drain();
    // All steps have ended in time, so the time limit must not undo them.
    this.stopTimer?.();
    return this.undos.finished();
  }

  /**
   * Waits until no activity of the terminated execution can still be running. Throws if its steps must be
   * undone.
   */
  private async afterTerminate(resume: Resume<TaskState>): Promise<void> {
    const waiting = waitForTerminated(resume);
    if (waiting !== undefined) await waiting;
    if (mustComplete(resume.snapshot)) return;
    if (this.queue.mustWait && this.queue.hasEffects) await this.queue.waitForTurn();
    const { workflowId } = resume.origin;
    throw new CadreError(
      'TerminatedBefore',
      `${workflowId} was terminated; its completed steps have been undone`,
    );
  }

  /** Records the policies of the plan's agents. */
  private async pin(): Promise<void> {
    const { plan } = this.state;
    const names = new Set((plan?.steps ?? []).flatMap(agentsOf));
    const agents = [...names].filter((agent) => policyOf(this.state, agent) === undefined);
    if (agents.length > 0) await pinPolicies(this.task, { agents });
    const problem = kindProblem(plan, this.state.policies);
    if (problem !== undefined) throw new CadreError('PlanInvalid', problem.message, { details: [problem] });
  }

  private timeIsOver(): void {
    // A function may continue after its pivot has failed. Its scheduler keeps the cancellation until then.
    this.isOverdue = this.state.plan?.steps[0]?.run !== undefined && mustComplete(this.state);
    if (this.isOverdue || this.state.cancellation === 'timeLimit') this.forward.cancel();
  }

  private async makePlan({ plan, task, input }: GivenPlan): Promise<void> {
    const { goal, docs, encoding, generatedGoal } = this.state;
    // Only a turn has both a given plan and a generated goal. The id cannot decide, because a replay may change it.
    const turn = plan?.result === undefined ? undefined : generatedGoal;
    const request: PlanRequest = {
      goal,
      ...omitUndefined({ docs, encoding, plan, task, input, turn }),
    };
    await onLeader<PlanRequest, PlanOutcome>(this.task, {
      work: 'plan',
      step: PLAN_STEP,
      activityId: PLAN_STEP,
      summary: plan === undefined ? `${task ?? 'planner'}: ${goal}` : 'check the given plan',
      request,
      local: task === undefined && !turn ? undefined : { kind: 'plan', request },
      requested: (term) => ({ type: 'planRequested', term }),
      succeeded: planEvents,
      failed: (failure) => ({ type: 'planFailed', failure }),
    });
  }

  /** Returns true if the leader must make the result now. */
  private aggregates(): boolean {
    if (!this.led || this.row !== undefined || this.unfinished()) return false;
    return !(this.state.defined && decidesLocally());
  }

  private async aggregate(): Promise<void> {
    const { goal, plan } = this.state;
    const outputs = finalOutputs(this.state);
    const trusted = listTrustedSteps(this.state, Object.keys(outputs));
    await onLeader<AggregateRequest, AggregateOutcome>(this.task, {
      work: 'aggregate',
      step: AGGREGATE_STEP,
      activityId: AGGREGATE_STEP,
      summary: 'make the result',
      request: {
        goal,
        outputs,
        untrustedSteps: Object.keys(outputs).filter((id) => !trusted.includes(id)),
        ...(plan?.result === undefined ? {} : { final: true }),
        ...omitUndefined({ view: viewIfChanged(this.state, AGGREGATE_STEP) }),
      },
      requested: (term) => ({ type: 'aggregateRequested', term }),
      succeeded: aggregateEvents,
      failed: (failure) => ({ type: 'aggregateFailed', failure }),
    });
  }

  /** Returns the failed step that keeps the task from completing, if there is one. */
  private finalStop(): Stop | undefined {
    const ending = findEnding(nextActions(this.state, { running: new Set(), reassigns: false })[0]);
    return ending?.kind === 'failed' ? ending : undefined;
  }

  private unfinished(): boolean {
    const { steps } = this.state;
    return Object.entries(steps).some(
      ([id, { kind }]) => kind !== 'completed' && !isGivenUp(this.state, id) && !isClosed(this.state, id),
    );
  }

  private continueAsNew(): Promise<never> {
    const { workflowId, runId } = workflowInfo();
    this.task.record({ type: 'continuedAsNew' });
    const resume: Resume<TaskState> = {
      snapshot: {
        ...withRemainingSleep(this.task.snapshot()),
        ...this.task.clocks.timeUsed(this.state, Date.now()),
      },
      origin: { kind: 'continuedAsNew', workflowId, runId, startedAt: this.task.startedAt },
      overrides: {},
    };
    const continueAsNew = makeContinueAsNewFunc<(start: Resume<TaskState>) => Promise<TaskResult>>({
      workflowTaskTimeout: LONG_WORKFLOW_TASK_TIMEOUT,
    });
    return continueAsNew(resume);
  }
}
