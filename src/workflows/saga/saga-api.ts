/**
 * The class `Saga`, for your own workflows. Each step is recorded when it starts. Completed steps are undone
 * if the workflow fails, is cancelled or exceeds its time limit. The worker's interceptors trigger that (see
 * `interceptors.ts`).
 */
import { CancelledFailure } from '@temporalio/common';
import { CancellationScope, condition, isCancellation, log, workflowInfo } from '@temporalio/workflow';
import { toApplicationFailure, failureInfo } from '../../core/errors/failure-info';
import { canonicalJson, fieldMessage } from '../../core/values/json';
import type { Resume } from '../../core/task/resume-input';
import {
  type GivenSagaOptions,
  type SagaOptions,
  sagaOptionProblems,
  storedSagaOptions,
} from '../../core/saga/compensation-stack';
import { findResume } from '../../core/task/resume';
import { type TaskState } from '../../core/event-log/state';
import { earliest, startEvents } from '../../core/event-log/start-events';
import type { AgentInput, AgentName, AgentOutput, AnyTeam } from '../../core/team/team';
import { HumanInput } from '../task/human-input';
import { acquireTaskLock } from './acquire-lock';
import { ObservedPromise } from '../observed-promise';
import { timeLimitReached } from '../../core/engine/ending';
import { type Ending, startPhases, unlockPhases } from '../task/end-phases';
import { endOf } from '../task/ending';
import { pinPolicies } from '../task/pin';
import { saveCompleted, saveFailed } from '../crdt/remembering';
import { handleMessages } from '../task/task';
import { TaskRecord } from '../event-log/task-record';
import { startedAt, startTimeLimit } from '../task/time-limit';
import { type InputOfUndoing, undoGivenUp, unwind } from './unwinding';
import { omitUndefined } from '../../core/values/omit-undefined';
import { guard, handlersHaveSteps, noteStep } from './saga-guard';
import type { SagaCompensation, SagaStep } from './saga-step';
import { SagaSteps, checkOptionNames, refused } from './saga-steps';
import { deepCopy } from '../../core/values/deep-copy';
import { thisRun } from '../this-run';
import type { KnownOptions } from '../../core/errors/ignored-options';

const OPTIONS: KnownOptions<GivenSagaOptions> = { lock: true, timeLimit: true, unwinding: true };

/** A step that {@link Saga.execute} will run. */
interface Added {
  readonly id: string;
  readonly agent: string;
  /** The step's input, or a function that computes it from the outputs so far. */
  readonly action: unknown;
  readonly compensate?: false | SagaCompensation;
}

/**
 * Steps that either all complete or are undone. A workflow can have one saga. Start a child workflow for
 * another.
 *
 * `Team` types the inputs and outputs without importing the agents' code into the workflow:
 * `new Saga<typeof import('./agents')>()`.
 */
export class Saga<Team = AnyTeam> {
  private readonly task = new TaskRecord();
  private readonly humanInput = new HumanInput(this.task, { own: true });
  /** Running calls of {@link step} and {@link parallel}, each with its cancellation scope. */
  private readonly inFlight = new Map<Promise<unknown>, CancellationScope>();
  /** Promises returned to the workflow's code that have rejected, with their errors. */
  private readonly rejected: { readonly promise: ObservedPromise<unknown>; readonly error: unknown }[] = [];
  private readonly steps: SagaSteps;
  private readonly added: Added[] = [];
  private readonly options: SagaOptions;
  private readonly deadline: number | undefined;
  private readonly stopTimer: () => void;
  private prepared: Promise<void> | undefined;
  private overdue = false;
  /** True when no more steps may start. */
  private closing = false;
  /** Error from a signal or update handler that fails the workflow. */
  private failedBy: unknown;
  private readonly compensationInput: InputOfUndoing = (step, undoes) =>
    this.steps.compensationInput(step.id, undoes);

  /**
   * Fails as InputInvalid if an option is out of range, if the workflow already has a saga, or if the worker
   * does not have Cadre's interceptors.
   */
  constructor(options: GivenSagaOptions = {}) {
    if (guard.forward === undefined) {
      throw refused("This worker cannot undo a saga: run the workflow on one of Cadre's workers");
    }
    if (guard.saga !== undefined) {
      throw refused(
        'A workflow can have only one saga: add the steps to the existing one, or start a child workflow',
      );
    }
    const [problem] = sagaOptionProblems({ ...options });
    if (problem !== undefined) throw refused(fieldMessage(options, problem));
    checkOptionNames('new Saga', options, OPTIONS);
    guard.saga = this;
    this.begin();
    this.steps = new SagaSteps(
      this.task,
      this.humanInput,
      () => this.ready(),
      () => this.closing,
    );
    const { options: recorded, deadline } = this.task.state;
    const own = storedSagaOptions(options);
    // Options of the caller replace only the same options of the code.
    this.options = guard.settings === undefined ? (recorded ?? own) : { ...own, ...recorded };
    this.deadline =
      recorded?.timeLimit === undefined
        ? earliest(deadline, deadlineOf(this.options))
        : (deadline ?? deadlineOf(this.options));
    const replaced = Object.entries(own).filter(
      ([field, value]) => canonicalJson(value) !== canonicalJson(Reflect.get(this.options, field) ?? null),
    );
    for (const [field] of replaced)
      log.warn(
        `\`${field}\` of new Saga has no effect: the workflow's input or an earlier run sets the options`,
      );
    handleMessages(() => this.task.state, this.humanInput);
    this.stopTimer = startTimeLimit(this.task, () => this.timeIsOver(), this.deadline);
  }

  /** The current state of the saga. */
  get state(): TaskState {
    return this.task.snapshot();
  }

  /**
   * Returns the state that the next run needs to undo the steps of this run. Pass it as the first argument of
   * `continueAsNew`, or as a field of that: `continueAsNew({ ...input, saga: saga.snapshot() })`. The
   * `new Saga()` of the next run finds it there.
   */
  snapshot(): Resume<TaskState> {
    const { workflowId, runId } = workflowInfo();
    return {
      snapshot: this.task.snapshot(),
      origin: { kind: 'continuedAsNew', workflowId, runId, startedAt: this.task.startedAt },
      overrides: {},
    };
  }

  /**
   * Runs a step and returns its agent's output. `id` must be unique in the workflow. It may contain letters,
   * digits, `.`, `_` and `-`, but not only digits. A step that an earlier run completed is not run again.
   *
   * Rejects with StepFailed if the step has run out of attempts, and with the cancellation if the step was
   * cancelled. Earlier steps are undone only if the workflow fails. The effects of the failed step itself are
   * undone before the next step starts. If the workflow's code ends without awaiting a step, the workflow
   * waits for the step and fails if the step fails.
   *
   * The saga keeps copies of the input and the output, so the workflow's code may change both.
   *
   * Also rejects with:
   * - BudgetReached if the task has a budget and the step exceeds a limit.
   * - InputInvalid or PlanInvalid if the step is not allowed: it would run at the same time as a pivot, the
   *   saga is ending, or the saga would have more than 1,000 steps or 512 KiB of step definitions.
   * - AgentUnknown if no worker has the agent.
   * - AgentOutputInvalid if the output is larger than 1 MiB.
   */
  step<Name extends AgentName<Team>>(
    id: string,
    step: SagaStep<Team, Name>,
  ): Promise<AgentOutput<Team, Name>> {
    noteStep();
    const scope = new CancellationScope();
    const running = scope.run(() => this.steps.run(id, step as unknown as SagaStep<AnyTeam, string>));
    return this.track(running as Promise<AgentOutput<Team, Name>>, scope);
  }

  /**
   * Tracks `work` until it ends, and returns the promise for the workflow's code. `scope` cancels the work.
   */
  private track<Value>(work: Promise<Value>, scope: CancellationScope): Promise<Value> {
    const promise = ObservedPromise.of(work);
    const ended: Promise<void> = work
      .then(
        () => undefined,
        (error: unknown) => void this.rejected.push({ promise, error }),
      )
      .then(() => void this.inFlight.delete(ended));
    this.inFlight.set(ended, scope);
    return promise;
  }

  /**
   * Runs steps in parallel and returns their outputs, by id. If one fails, the others are cancelled. Rejects
   * with that step's error when all have ended.
   */
  parallel<Names extends Readonly<Record<string, AgentName<Team>>>>(
    steps: {
      readonly [Id in keyof Names]: SagaStep<Team, Names[Id]>;
    },
  ): Promise<{ -readonly [Id in keyof Names]: AgentOutput<Team, Names[Id]> }> {
    const all = steps as unknown as Record<string, SagaStep<Team, AgentName<Team>>>;
    const scope = new CancellationScope();
    const running = this.runParallel(Object.entries(all), scope);
    type Outputs = { -readonly [Id in keyof Names]: AgentOutput<Team, Names[Id]> };
    return this.track(running as Promise<Outputs>, scope);
  }

  private async runParallel(
    entries: readonly [string, SagaStep<Team, AgentName<Team>>][],
    scope: CancellationScope,
  ): Promise<Record<string, unknown>> {
    const pivot = entries.find(([, { kind }]) => kind === 'pivot');
    if (pivot !== undefined && entries.length > 1) {
      throw refused(`Step "${pivot[0]}" is a pivot and must run alone: move it out of parallel()`);
    }
    const failures: unknown[] = [];
    const outputs = await scope.run(() =>
      Promise.all(
        entries.map(async ([id, step]) => {
          try {
            return [id, await this.step(id, step)] as const;
          } catch (error) {
            failures.push(error);
            scope.cancel();
            return [id, undefined] as const;
          }
        }),
      ),
    );
    if (failures.length > 0) throw failures[0];
    return Object.fromEntries(outputs);
  }

  /**
   * Adds a step for {@link execute}: the agent, its input (or a function that computes it from the outputs so
   * far, by step id), and how the step is undone. The step's id is the agent's name. If an agent is added
   * again, the ids are `NAME-2`, `NAME-3` and so on.
   */
  add<Name extends AgentName<Team>>(
    agent: Name,
    action: AgentInput<Team, Name> | ((outputs: Readonly<Record<string, unknown>>) => AgentInput<Team, Name>),
    compensate?: false | SagaCompensation,
  ): this {
    const earlier = this.added.filter((one) => one.agent === agent).length;
    const id = earlier === 0 ? agent : `${agent}-${earlier + 1}`;
    this.added.push(deepCopy({ id, agent, action, ...omitUndefined({ compensate }) }));
    return this;
  }

  /** Runs the added steps in order and returns their outputs, by step id. Rejects like {@link step}. */
  async execute(): Promise<Record<string, unknown>> {
    const outputs: Record<string, unknown> = {};
    for (const { id, agent, action, compensate } of this.added) {
      const input: unknown = typeof action === 'function' ? action(outputs) : action;
      const step = { agent, input, ...omitUndefined({ compensate }) };
      outputs[id] = await this.step(id, step as SagaStep<Team, AgentName<Team>>);
    }
    return outputs;
  }

  /**
   * Completes the saga, after which its completed steps can no longer be undone. Rejects if a signal handler
   * has failed, or a step that was not awaited. Called by the interceptors.
   */
  async complete(): Promise<void> {
    const cancelledBefore = guard.whole?.consideredCancelled;
    await this.settled();
    while (handlersHaveSteps()) {
      await condition(() => !handlersHaveSteps());
      await this.settled();
    }
    this.closing = true;
    const { undos } = this.steps;
    if (undos.isOpen) {
      // All steps have ended, so the time limit does not apply to a late undo.
      this.stopTimer();
      await CancellationScope.nonCancellable(() => undos.finished());
    }
    undos.stop();
    if (this.failedBy !== undefined) throw this.failedBy;
    // The workflow's code has already handled a cancellation that came before it ended.
    if (!cancelledBefore && guard.whole?.consideredCancelled)
      throw new CancelledFailure('Workflow cancelled');
    if (this.overdue) throw toApplicationFailure(this.timeLimitFailure());
    const lost = this.rejected.find(({ promise }) => !promise.observed);
    if (lost !== undefined) throw lost.error;
    const { task, humanInput } = this;
    const ending: Ending = {
      ...unlockPhases(task),
      undo: () => undoGivenUp(task, humanInput, this.compensationInput),
      stopTimer: this.stopTimer,
      save: () => Promise.resolve(saveCompleted(task, humanInput)),
      recordOutcome: () => task.record({ type: 'taskCompleted' }),
    };
    for (const { running } of startPhases(ending)) await running;
  }

  /**
   * Undoes the completed steps and returns the failure that ends the workflow. Called by the interceptors.
   */
  async fail(error: unknown): Promise<unknown> {
    this.closing = true;
    this.stop();
    this.steps.undos.stop();
    await CancellationScope.nonCancellable(() => this.settled());
    this.stopTimer();
    const reason = this.reasonOf(error);
    const { task, humanInput } = this;
    let failure: unknown;
    const ending: Ending = {
      ...unlockPhases(task),
      undo: () => unwind(task, humanInput, failureInfo(reason), this.compensationInput),
      save: () => saveFailed(task, humanInput, failureInfo(reason)),
      recordOutcome: () => {
        failure = endOf(task, reason, guard.whole?.consideredCancelled);
      },
    };
    for (const { running } of startPhases(ending)) await running;
    return failure;
  }

  /** Cancels the workflow's code and all running steps. Steps that handlers started have their own scopes. */
  private stop(): void {
    guard.forward?.cancel();
    for (const scope of this.inFlight.values()) scope.cancel();
  }

  /** Fails the workflow with the error of a signal or update handler. Called by the interceptors. */
  failBy(error: unknown): void {
    if (this.closing || (isCancellation(error) && guard.forward?.consideredCancelled)) return;
    this.failedBy ??= error;
    this.stop();
  }

  /**
   * Throws InputInvalid if the next run, which gets `input`, could not undo the steps of this run. Called by
   * the interceptors.
   */
  checkContinuing(input: unknown): void {
    const { state } = this.task;
    if (this.closing) throw refused('Cannot continue as new: the saga is ending');
    if (this.inFlight.size > 0) {
      throw refused(
        `Steps are still running (${this.steps.running.join(', ')}): await them before continueAsNew`,
      );
    }
    if (state.plan === undefined && state.locked !== true) return;
    const given = findResume(input)?.snapshot;
    if (given !== undefined && (given === state || canonicalJson(given) === canonicalJson(state))) return;
    throw refused(
      'Expected the result of saga.snapshot() as the first argument of continueAsNew, or as a field of that argument: without it, the next run would repeat the completed steps and could not undo them',
    );
  }

  private reasonOf(error: unknown): unknown {
    if (isCancellation(error) && this.failedBy !== undefined) return this.failedBy;
    return isCancellation(error) && this.overdue ? this.timeLimitFailure() : error;
  }

  private timeLimitFailure(): Error {
    // The state has the saga's deadline only after the first step.
    return timeLimitReached({ ...this.task.state, ...omitUndefined({ deadline: this.deadline }) });
  }

  private async settled(): Promise<void> {
    while (this.inFlight.size > 0) await Promise.all(this.inFlight.keys());
  }

  private begin(): void {
    guard.whole?.cancelRequested.catch(() => this.task.record({ type: 'cancelRequested' }));
    const { root, at } = thisRun();
    for (const event of startEvents(guard.start, root, at, guard.settings ?? {})) this.task.record(event);
  }

  /**
   * Resolves when the agents' policies are recorded and the lock is acquired. All callers share one attempt.
   * If it fails, the next call tries again.
   */
  private ready(): Promise<void> {
    const forward = guard.forward ?? CancellationScope.current();
    return (this.prepared ??= forward
      .run(() => this.prepare())
      .catch((error: unknown) => {
        this.prepared = undefined;
        throw error;
      }));
  }

  /** Records the agents' policies and acquires the lock. */
  private async prepare(): Promise<void> {
    if (Object.keys(this.task.state.policies).length === 0) {
      const { options, deadline } = this;
      await pinPolicies(this.task, {
        ...(Object.keys(options).length === 0 ? {} : { options }),
        ...omitUndefined({ deadline }),
      });
    }
    await acquireTaskLock(this.task);
  }

  private timeIsOver(): void {
    const { phase, cancellation, lateUndos } = this.task.state;
    // The phase of a late undo that needs a person hides the cancellation.
    const isHidden = lateUndos !== undefined && cancellation === 'timeLimit';
    if (phase.kind !== 'cancelling' && !isHidden) return;
    this.overdue = true;
    this.stop();
  }
}

function deadlineOf({ timeLimit }: SagaOptions): number | undefined {
  return timeLimit === undefined ? undefined : startedAt() + timeLimit;
}
