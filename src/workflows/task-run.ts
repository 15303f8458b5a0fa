/**
 * One run of a task or saga: the plan, its steps, then the result. `core/engine/next-actions.ts` decides what
 * happens to the steps, and this file carries it out with activities. `core/task/event.ts` defines the events.
 *
 * 1. Every change of state is an event, recorded at the point where history records the same fact.
 * 2. At most {@link STEPS_IN_FLIGHT} activities run at once, so that the response to a workflow task stays
 *    under Temporal's 4 MB. Steps that wait for a breaker are not counted.
 * 3. No step starts after a failure, after a cancellation, or when Temporal suggests to continue as new. The
 *    task waits for the running steps. After a failure or cancellation it cancels them first.
 * 4. After the pivot, neither a failure nor a cancellation stops the task.
 * 5. The leader plans, assigns steps, decides votes and makes the result (see `on-leader.ts`). A saga has no
 *    leader.
 */
import {
  ApplicationFailure,
  CancellationScope,
  isCancellation,
  makeContinueAsNewFunc,
  patched,
  sleep,
  workflowInfo,
} from '@temporalio/workflow';
import { failureInfo } from '../core/failure-info';
import { CadreError, type FailureInfo } from '../core/failures';
import {
  CANCELLED,
  type Ending,
  type Stop,
  stepFailure,
  stopOf,
  timeLimitReached,
} from '../core/engine/ending';
import { endingIn, isStepAction, nextActions } from '../core/engine/next-actions';
import { assignRequest } from '../core/engine/step-action';
import {
  type AggregateOutcome,
  type AggregateRequest,
  type AssignOutcome,
  type AssignRequest,
  type PlanOutcome,
  type PlanRequest,
  aggregateEvents,
  assignEvents,
  planEvents,
} from '../core/task/leader-requests';
import { AGGREGATE_STEP, LONG_WORKFLOW_TASK_TIMEOUT, PLAN_STEP } from '../core/names';
import {
  type AgentStep,
  type Plan,
  type Step,
  type VoteStep,
  agentsOf,
  inlineMaximumBytes,
  kindProblem,
  stepAgents,
} from '../core/task/plan';
import type { Resume } from '../core/resume';
import { parseSagaInput } from '../core/task/saga-input';
import { safeToResumeAt } from '../core/task/saga-resume';
import { stepInputs } from '../core/task/step-inputs';
import {
  type TaskResult,
  type TaskState,
  isGivenUp,
  policyOf,
  finalOutputs,
  mustComplete,
  pivotPassed,
  resultOf,
  stepState,
} from '../core/task/state';
import { type TaskInput, parseTaskInput } from '../core/task/input';
import { startEvents, taskRoot } from '../core/task/start-events';
import { readResume } from '../core/task/resume';
import { ballotStep } from '../core/task/vote';
import { callAgent } from './agent-call';
import { RowTask } from './batch/row-task';
import { HumanInput } from './human-input';
import { claimLock, giveLockBack } from './claim';
import { endOf } from './ending';
import { onLeader } from './on-leader';
import { pinPolicies } from './pin';
import { remember } from './remembering';
import { type StepSlots, StepRun } from './step-run';
import { TaskRecord } from './task-record';
import { startedAt, startTimeLimit } from './time-limit';
import { undoGivenUp, unwind } from './unwinding';
import { VoteRun } from './vote-run';
import { omitUndefined } from '../core/omit-undefined';

/** The fields of a task's input from which its plan is made. */
type GivenPlan = Pick<TaskInput, 'plan' | 'task' | 'input'>;

const STEPS_IN_FLIGHT = 100;
/**
 * Patches for histories of f890a82, which ignored a step that was failed at the start of a run, or that had
 * cancelled itself. Such a run that is still open stops at the second patch.
 */
const STARTS_FAILED = 'starts-with-failed-step';
const ENDS_FAILED = 'ends-with-failed-step';

export class TaskRun {
  private readonly task = new TaskRecord();
  readonly humanInput = new HumanInput(this.task);
  /** Scope of all work except the compensations. */
  private readonly forward = new CancellationScope();
  private inFlight = 0;
  /** Number of steps that wait for a breaker. They do not count as in flight. */
  private held = 0;
  private readonly slots: StepSlots = {
    free: () => {
      this.inFlight -= 1;
      this.held += 1;
      this.wake();
    },
    tryTake: () => {
      if (this.inFlight >= STEPS_IN_FLIGHT) return false;
      this.slots.take();
      return true;
    },
    take: () => {
      this.inFlight += 1;
      this.held -= 1;
    },
    ofBatch: () => this.row?.slot(),
  };
  /** Steps that run or are in {@link ready}. */
  private readonly running = new Set<string>();
  /** Steps that wait for a slot, in the order in which they became ready. */
  private ready: Step[] = [];
  /** The ending in the last decision. Undefined while the task continues. */
  private ending: Ending | undefined;
  /** Present if the task continues a row of a batch. */
  private row: RowTask | undefined;
  /**
   * Makes the loop of {@link runActions} check again: a slot is free, a step is ready to start, or a step
   * has failed.
   */
  private wake: () => void = () => undefined;

  /** `led`: true if a leader plans and makes the result; false if the input has all steps. */
  constructor(private readonly led: boolean) {}

  get state(): TaskState {
    return this.task.state;
  }

  /**
   * Runs the task to its end. Returns its result, continues as new, or throws the failure that ends the
   * workflow.
   */
  async execute(start: unknown): Promise<TaskResult> {
    let stopTimer: (() => void) | undefined;
    try {
      const given = this.begin(start);
      stopTimer = startTimeLimit(this.task, () => this.timeIsOver());
      await this.forward.run(() => this.goForward(start, given));
    } catch (error) {
      if (this.row?.returnsToBatch(error)) throw endOf(this.task, await this.row.returnToBatch());
      const isOverdue = this.state.cancellation === 'timeLimit' && isCancellation(error);
      const reason = isOverdue ? timeLimitReached(this.state) : error;
      await unwind(this.task, this.humanInput, failureInfo(reason));
      if (this.state.locked) await giveLockBack(this.task);
      await this.report();
      throw endOf(this.task, reason);
    } finally {
      stopTimer?.();
    }
    if (this.unfinished()) return this.continueAsNew();
    // Awaits nothing if there is nothing to do: each promise costs a workflow about 0.1 ms.
    if (this.state.stack !== undefined) await undoGivenUp(this.task, this.humanInput);
    if (this.state.locked) await giveLockBack(this.task);
    const reporting = this.report();
    if (reporting !== undefined) await reporting;
    this.task.record({ type: 'taskCompleted' });
    return resultOf(this.state);
  }

  /** Sends the agents what they have learned. A row notifies its batch, which does that for all its rows. */
  private report(): Promise<void> | undefined {
    return this.row === undefined ? remember(this.task) : this.row.reportEnd();
  }

  /** Records the start of the task. Returns the fields of its input from which the leader makes the plan. */
  private begin(start: unknown): GivenPlan {
    CancellationScope.current().cancelRequested.catch(() => this.task.record({ type: 'cancelRequested' }));
    const { workflowId, firstExecutionRunId, continuedFromExecutionRunId } = workflowInfo();
    const root = taskRoot(workflowId, firstExecutionRunId, continuedFromExecutionRunId);
    for (const event of startEvents(start, root, startedAt())) this.task.record(event);
    const { row } = this.state;
    if (row !== undefined) this.row = new RowTask(row, this.task, this.humanInput, this.forward);
    if (readResume(start) !== undefined) return {};
    if (this.led) return parseTaskInput(start);
    parseSagaInput(start);
    return {};
  }

  private async goForward(start: unknown, given: GivenPlan): Promise<void> {
    const resume = readResume(start);
    if (resume?.origin.kind === 'terminated') await this.afterTerminate(resume);
    if (this.state.options?.lock !== undefined) await claimLock(this.task);
    if (!this.led || resume?.origin.kind === 'forked') await this.pin();
    else if (this.state.plan === undefined) await this.makePlan(given);
    if (this.state.plan !== undefined) await this.runSteps(this.state.plan);
    const aggregates = this.led && this.row === undefined && !this.unfinished();
    if (aggregates) await this.shieldPastPivot(() => this.aggregate());
    const stop = this.finalStop();
    if (stop !== undefined && patched(ENDS_FAILED)) throw this.errorOf(stop);
  }

  /**
   * Waits until no activity of the terminated execution can still be running. Throws if its steps must be
   * undone.
   */
  private async afterTerminate(resume: Resume<TaskState>): Promise<void> {
    const wait = safeToResumeAt(resume) - Date.now();
    const summary = 'time limit of what was running at the terminate';
    if (wait > 0) await CancellationScope.nonCancellable(() => sleep(wait, { summary }));
    if (mustComplete(resume.snapshot)) return;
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
    if (this.state.cancellation === 'timeLimit') this.forward.cancel();
  }

  private async makePlan({ plan, task, input }: GivenPlan): Promise<void> {
    const { goal, docs } = this.state;
    const request: PlanRequest = {
      goal,
      ...omitUndefined({ docs, plan, task, input }),
    };
    await onLeader<PlanRequest, PlanOutcome>(this.task, {
      work: 'plan',
      step: PLAN_STEP,
      activityId: PLAN_STEP,
      summary: plan === undefined ? `${task ?? 'planner'}: ${goal}` : 'check the given plan',
      request,
      requested: (term) => ({ type: 'planRequested', term }),
      succeeded: planEvents,
      failed: (failure) => ({ type: 'planFailed', failure }),
    });
  }

  private async aggregate(): Promise<void> {
    const { goal, plan } = this.state;
    await onLeader<AggregateRequest, AggregateOutcome>(this.task, {
      work: 'aggregate',
      step: AGGREGATE_STEP,
      activityId: AGGREGATE_STEP,
      summary: 'make the result',
      request: {
        goal,
        outputs: finalOutputs(this.state),
        ...(plan?.result === undefined ? {} : { final: true }),
      },
      requested: (term) => ({ type: 'aggregateRequested', term }),
      succeeded: aggregateEvents,
      failed: (failure) => ({ type: 'aggregateFailed', failure }),
    });
  }

  /**
   * Runs the steps of the plan. If the pivot may have taken effect, the steps are completed despite a
   * cancellation.
   */
  private async runSteps(plan: Plan): Promise<void> {
    try {
      await this.runActions(plan);
    } catch (error) {
      if (!isCancellation(error) || !mustComplete(this.state)) throw error;
      await CancellationScope.nonCancellable(() =>
        CancellationScope.cancellable(() => this.runActions(plan)),
      );
    }
  }

  private shieldPastPivot<Result>(work: () => Promise<Result>): Promise<Result> {
    return pivotPassed(this.state) ? CancellationScope.nonCancellable(work) : work();
  }

  /** Carries out the actions on steps until none is left. If a step fails, cancels the current scope. */
  private async runActions(plan: Plan): Promise<void> {
    const scope = CancellationScope.current();
    const inlineMaximum = inlineMaximumBytes(plan);
    this.decideFirst(plan);
    for (;;) {
      while (this.mayStart(scope)) {
        const step = this.ready.shift();
        if (step === undefined) break;
        this.runStep(step, inlineMaximum);
      }
      if (this.inFlight + this.held === 0) break;
      if (this.hasFailed() && !scope.consideredCancelled) scope.cancel();
      await new Promise<void>((resolve) => (this.wake = resolve));
    }
    // A step that was only cancelled does not outrank the cancellation.
    const stop = stopOf(this.state, { running: this.running, reassigns: this.led });
    if (scope.consideredCancelled && stop?.kind !== 'failed') await scope.cancelRequested;
    if (stop !== undefined) throw this.errorOf(stop);
  }

  private decideFirst({ steps }: Plan): void {
    this.running.clear();
    this.ready = [];
    const failed = this.state.own
      ? []
      : steps.filter(({ id }) => stepState(this.state, id).kind === 'failed');
    if (failed.length > 0 && !patched(STARTS_FAILED)) for (const { id } of failed) this.running.add(id);
    this.decide();
  }

  /** Queues the steps that can advance now. */
  private decide(): void {
    const actions = nextActions(this.state, { running: this.running, reassigns: this.led });
    this.ending = endingIn(actions[0]);
    for (const { step } of actions.filter(isStepAction)) {
      this.running.add(step.id);
      this.ready.push(step);
    }
  }

  /** Decides again without `step`, which has ended or cannot advance in this run. */
  private release({ id }: Step): void {
    if (this.running.delete(id)) this.decide();
    this.wake();
  }

  /** Returns the failed step that keeps the task from completing, if there is one. */
  private finalStop(): Stop | undefined {
    const ending = endingIn(nextActions(this.state, { running: new Set(), reassigns: false })[0]);
    return ending?.kind === 'failed' ? ending : undefined;
  }

  private errorOf(stop: Stop): Error {
    if (stop.kind === 'failed') return stepFailure(this.state, stop);
    // The task started with a cancelled state. Temporal accepts only a cancellation that it has requested.
    return ApplicationFailure.nonRetryable(CANCELLED.message, CANCELLED.type);
  }

  private hasFailed(): boolean {
    return this.ending?.kind === 'failed';
  }

  private mayStart(scope: CancellationScope): boolean {
    return (
      this.inFlight < STEPS_IN_FLIGHT &&
      this.ending === undefined &&
      !scope.consideredCancelled &&
      !workflowInfo().continueAsNewSuggested
    );
  }

  /** Runs a step, which keeps its outcome in the state. */
  private runStep(step: Step, inlineMaximum: number): void {
    const weight = stepAgents(step).length;
    this.inFlight += weight;
    const over = (): void => {
      this.inFlight -= weight;
      this.release(step);
    };
    const run =
      step.vote === undefined ? this.runAgent(step, inlineMaximum) : this.runVote(step, inlineMaximum);
    run.then(over, (error: unknown) => {
      if (!isCancellation(error))
        this.task.record({ type: 'stepFailed', step: step.id, failure: failureInfo(error) });
      over();
    });
  }

  /**
   * Runs a step until an agent completes it, it is cancelled, or it fails and the leader assigns no other
   * agent.
   */
  private runAgent(step: AgentStep, inlineMaximum: number): Promise<unknown> {
    const reassign = this.led ? (failure: FailureInfo) => this.assignToAnother(step, failure) : undefined;
    const { task, humanInput, slots } = this;
    return new StepRun(task, humanInput, step, inlineMaximum, undefined, slots, reassign).execute();
  }

  private async runVote(step: VoteStep, inlineMaximum: number): Promise<void> {
    const vote = new VoteRun(this.task, step, (agent, voter, handedBack) => {
      const id = ballotStep(step.id, voter);
      const { choices } = step.vote;
      return callAgent(this.state, step, {
        agent,
        envelope: this.task.envelope(id, 'act'),
        activityId: id,
        instruction: step.instruction,
        request: {
          ...stepInputs(this.state, step),
          inlineMaximum,
          ballot: choices === undefined ? {} : { choices },
          ...omitUndefined({ handedBack }),
        },
      });
    });
    await this.shieldPastPivot(() => vote.execute(() => this.release(step)));
  }

  /** Asks the leader to assign the step to another agent. Returns true if the leader did. */
  private async assignToAnother(step: AgentStep, failure: FailureInfo): Promise<boolean> {
    if (this.hasFailed()) return false;
    const { id } = step;
    const request = assignRequest(this.state, step, failure);
    try {
      await onLeader<AssignRequest, AssignOutcome>(this.task, {
        work: 'assign',
        step: id,
        activityId: `${id}/assign`,
        summary: `${id}: another agent than ${request.tried.join(', ')}`,
        request,
        requested: (term) => ({ type: 'assignRequested', step: id, term }),
        succeeded: (outcome, state) => assignEvents(id, outcome, state),
        failed: (reason) => ({ type: 'assignFailed', step: id, failure: reason }),
      });
    } catch (error) {
      if (isCancellation(error) && !this.hasFailed()) throw error;
      return false;
    }
    return !this.hasFailed() && stepState(this.state, id).kind === 'waiting';
  }

  private unfinished(): boolean {
    const { steps } = this.state;
    return Object.entries(steps).some(([id, { kind }]) => kind !== 'completed' && !isGivenUp(this.state, id));
  }

  private continueAsNew(): Promise<never> {
    const { workflowId, runId } = workflowInfo();
    this.task.record({ type: 'continuedAsNew' });
    const resume: Resume<TaskState> = {
      snapshot: this.task.snapshot(),
      origin: { kind: 'continuedAsNew', workflowId, runId },
      overrides: {},
    };
    const continueAsNew = makeContinueAsNewFunc<(start: Resume<TaskState>) => Promise<TaskResult>>({
      workflowTaskTimeout: LONG_WORKFLOW_TASK_TIMEOUT,
    });
    return continueAsNew(resume);
  }
}
