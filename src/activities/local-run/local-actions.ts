/** Carries out single actions of a task in this process, and records their events. */
import { ApplicationFailure } from '@temporalio/common';
import { backoff } from '../../core/time/backoff';
import { afterRefusal, isRefusal, readRefusal } from '../../core/breaker/refusal';
import type { Spending } from '../../core/budget/budget';
import { type Ending, discardReason, undoReason, type FailedStep } from '../../core/engine/ending';
import type { Action } from '../../core/engine/next-actions';
import {
  actRequest,
  compensateRequest,
  makeEnvelope,
  stepToUndo,
  undoRequest,
} from '../../core/engine/requests';
import { assignRequest } from '../../core/engine/step-action';
import { StepClocks } from '../../core/engine/step-clocks';
import type { Envelope } from '../../core/attempt/envelope';
import { failureDetails, failureInfo } from '../../core/errors/failure-info';
import { CadreError, type FailureInfo, isHandedBack } from '../../core/errors/failures';
import { type ResolvedPolicy, policyOfStep, splitPerCall } from '../../core/attempt/policy';
import type { ActOutcome } from '../../core/task/activity-payloads';
import { inputHash } from '../../core/task/approval';
import { type StackEntry, neverBegan, sameEntry } from '../../core/saga/compensation-stack';
import type { TaskEvent } from '../../core/event-log/event';
import { goalFields } from '../../core/task/goal';
import { answerEvents, questionAskedEvent, timerEvents } from '../../core/task/human-input';
import { assignEvents } from '../../core/election/leader-requests';
import type { AgentStep, Step } from '../../core/task/plan';
import { isQuestionFailure, readQuestionFailure } from '../../core/task/questions';
import { type TaskState, agentOf, planStep, policyOf, stepState, undoStep } from '../../core/event-log/state';
import {
  outcomeEvents,
  undoEvents,
  failedUndoEvents,
  failureEvent,
  isReturnedShortfall,
  refusalEvents,
} from '../../core/event-log/step-events';
import { approvalSubject } from '../../core/task/step-inputs';
import { recordsOf, undoKey, usageKey } from '../../core/task/usage';
import { usageField } from '../../core/budget/usage';
import type { LocalAgent, LocalTeam } from './local-team';
import { type ActivityCall, type ActivityEnd, Retries } from './retries';
import type { RunRecord } from './run-record';
import type { HostActivity, Work } from './work';
import { type PassOutcome, isAbandoned, passEvents, passRequest } from '../../core/delegation/pass';
import { sourceOfFailure, withSource } from '../../core/source/error-source';
import type { RowCallRecords } from '../attempt/scope';
import { outageOf } from '../../core/errors/store-outage';
import { telemetry } from '../telemetry/telemetry';
import { separatesAgents } from '../../core/task/replacement';
import { type EarlyUndo, earlyUndoReason } from '../../core/saga/early-undo';
import { flattensHandoffs } from '../../core/delegation/handoff-limits';
import type { BoardPort } from '../../core/board/notes';
import { logRowFailure } from './log-row-failure';
import { openLocalBoard } from './local-board';

export interface LocalRunOptions {
  /** Waits for the key that a called task has added to the state. Absent for a row, which cannot take one. */
  readonly takeKey?: () => Promise<void>;
  readonly host: HostActivity;
  /** Resolves when Temporal has accepted a heartbeat of the host. Absent without a server. */
  readonly confirmHost?: (() => Promise<void>) | undefined;
  readonly team: LocalTeam;
  /** The id that agents see as `context.task`. */
  readonly task: string;
  /** Outputs larger than this number of bytes are kept in the artifact store. */
  readonly inlineMaximum: number;
  /** Present for a row. The budget of its batch applies, and reaching any budget pauses the run. */
  readonly batch?: { readonly budget: Spending | undefined };
  /** Holds the records of calls. Default: the artifact store. */
  readonly calls?: RowCallRecords;
  /** True if the earlier run was interrupted, but could not record that. Its open attempts do not count. */
  readonly wasInterrupted?: boolean | undefined;
  /** Answers the approval of a step. Default: an approval blocks the run. */
  readonly approves?: (step: string) => boolean;
  /**
   * For tests. `atOnce`: retries without pauses. `never`: `startToClose` does not apply, and the run rejects with
   * the first uncaught error of a step. Both skip the time of waits. Default: as the policies say.
   */
  readonly retries?: 'atOnce' | 'never';
}

/** Time limit of a request for another agent, and the pauses after its failures, in ms. */
const ASSIGN_TIME_LIMIT = 10 * 60 * 1000;
const ASSIGN_PAUSES = [1000, 30_000] as const;

/** Pause in ms after a pass has failed because the store is down. */
const PASS_PAUSE = 2000;

const ALWAYS_POSSIBLE: readonly Action['kind'][] = ['reassign', 'pass', 'wait', 'abandon'];

export class LocalActions {
  readonly clocks = new StepClocks();
  /** Tokens of the suspended functions, by step id. */
  private readonly tokens = new Map<string, string | undefined>();
  /** Settles when the last pass has ended. As in the workflow, only one runs at a time. */
  private lastPass: Promise<unknown> = Promise.resolve();
  private readonly errors = new Map<string, unknown>();
  /** Refusals of this run. After a refusal of an earlier run, the breaker knows how much of the wait is left. */
  private readonly refused = new Set<string>();
  private readonly board: BoardPort;

  constructor(
    private readonly log: RunRecord,
    private readonly options: LocalRunOptions,
    private readonly pause: (reason: unknown) => void,
    /** Called if a deadline of {@link clocks} may have changed. */
    private readonly wake: () => void,
  ) {
    this.clocks.restore(log.state, Date.now());
    this.board = openLocalBoard(log, (event) => this.record(event));
  }

  private get state(): TaskState {
    return this.log.state;
  }

  /** True if a failed step may get another agent. */
  get reassigns(): boolean {
    return this.options.retries !== 'never' && this.options.team.reassigns(this.state);
  }

  /** Returns false if `action` needs a person, a vote or another worker. */
  isPossible(action: Action): boolean {
    const { team, approves } = this.options;
    if (action.kind === 'undo' || action.kind === 'undoEarly')
      return action.entries.every((entry) => team.agents.has(this.undoerOf(entry)));
    if (action.kind !== 'start' && action.kind !== 'waitForBreaker')
      return ALWAYS_POSSIBLE.includes(action.kind);
    return this.hasAgentOf(action.step) && (action.step.approval === undefined || approves !== undefined);
  }

  hasAgentOf(step: Step): boolean {
    return this.options.team.agents.has(agentOf(this.state, step) ?? '');
  }

  /** Runs a step that waits or was refused, or continues one that is scheduled. */
  async runStep(planned: Step, work: Work): Promise<void> {
    const step = planned as AgentStep;
    const { id } = step;
    const agent = agentOf(this.state, step) ?? step.agent;
    const now = stepState(this.state, id);
    if (now.kind === 'refused' && this.refused.has(id)) {
      await this.options.team.refused.wait(agent, now.retryAfter, work, now.throttled);
      if (work.isStopped) return;
    }
    const resumes = now.kind === 'scheduled';
    if (!resumes && now.kind !== 'suspended' && !this.isApproved(step)) return;
    if (!resumes) {
      const rules = {
        ...(separatesAgents(this.state, step) && { separatesAgents: true as const }),
        ...(flattensHandoffs(this.state, step) && { flattensHandoffs: true as const }),
      };
      this.record({ type: 'stepScheduled', step: id, agent, term: this.state.term, ...rules });
    }
    const { act, policy } = this.agent(agent);
    const isSingle = this.options.retries === 'never';
    const [limits, ofCalls] = splitPerCall(
      policyOfStep(policy, {
        ...step.policy,
        ...this.clocks.remainingLimit(this.state, id, Date.now()),
      }),
    );
    await this.retry(work, {
      key: usageKey('act', agent, id),
      id,
      agent,
      policy: isSingle
        ? { ...limits, startToClose: Infinity, retry: { ...policy.retry, maximumAttempts: 1 } }
        : limits,
      resumes,
      handedBack:
        now.kind === 'refused' ? afterRefusal(now) : 'handedBack' in now ? now.handedBack : undefined,
      run: (scope, handedBack) =>
        act({ ...scope, localBoard: this.board }, this.envelope(id, 'act'), {
          ...actRequest(this.state, step, this.options.inlineMaximum, handedBack, this.reassigns),
          ...(isSingle ? {} : ofCalls),
        }),
      interrupts: (error) => this.pausesAtBudget(error, id) && !neverBegan(failureInfo(error)),
      ended: (end) => this.record(...this.stepEvents(id, agent, end, work)),
    });
  }

  /** Runs a pass of the task's function. If the store is down, it pauses and records nothing, so the pass is due again. */
  pass(step: Step, work: Work): Promise<void> {
    const passing = this.lastPass.then(() => this.passNow(step, work));
    this.lastPass = passing.catch(() => undefined);
    return passing;
  }

  private async passNow(step: Step, work: Work): Promise<void> {
    if (step.call && isAbandoned(this.state, step.id)) return;
    const { tokens, reassigns } = this;
    const token = tokens.get(step.id);
    const { team, host, calls, takeKey } = this.options;
    const canQueue = takeKey !== undefined && this.state.queue === undefined;
    const request = passRequest(this.state, step as AgentStep, {
      now: Date.now(),
      token,
      reassigns,
      canQueue,
    });
    let outcome: PassOutcome;
    try {
      outcome = await team.pass(request, host.log);
    } catch (error) {
      const outage = outageOf(error);
      if (outage === undefined || calls?.storeWaits === undefined) throw error;
      telemetry.metrics?.storeFailed(outage.store);
      tokens.delete(step.id);
      return work.pause(PASS_PAUSE);
    }
    tokens.set(step.id, outcome.token);
    if (!outcome.missed) this.record(...passEvents(this.state, step.id, outcome));
    if (outcome.needsKey !== undefined) await takeKey?.();
  }

  /** Returns the error that the agent of a failed step threw. Only kept if `retries` is `never`. */
  errorOf({ step, failure }: FailedStep): unknown {
    return this.errors.get(step.id) ?? ApplicationFailure.nonRetryable(failure.message, failure.type);
  }

  /** Asks for another agent for a failed step. */
  async reassign(step: Step, failure: FailureInfo, work: Work): Promise<void> {
    const { id } = step;
    const { team, task, retries } = this.options;
    const { leaderFailures = 0 } = this.state.failures?.find((one) => one.step === id) ?? {};
    if (leaderFailures > 0 && retries === undefined)
      await work.pause(backoff(leaderFailures, ...ASSIGN_PAUSES));
    if (work.isStopped) return;
    this.record({ type: 'assignRequested', step: id, term: this.state.term });
    const request = {
      ...assignRequest(this.state, step as AgentStep, failure),
      ...goalFields(this.state),
      ...(this.refused.has(`${id}/assign`) ? { waited: true as const } : {}),
    };
    const info = {
      id: `${id}/assign`,
      agent: 'assign',
      task,
      timeout: ASSIGN_TIME_LIMIT,
      onHeartbeat: () => undefined,
    };
    try {
      const outcome = await work.run(info, (scope) =>
        team.assign(scope, this.envelope(id, 'assign'), request),
      );
      this.record(...assignEvents(id, outcome, this.state));
    } catch (error) {
      const reason = failureInfo(error);
      if (
        work.wasAbortedWith(error) ||
        (work.isStopped && isHandedBack(reason)) ||
        this.pausesAtBudget(error)
      )
        return;
      if (!isRefusal(reason)) return this.record({ type: 'assignFailed', step: id, failure: reason });
      this.refused.add(info.id);
      await work.pause(readRefusal(failureDetails(error)).retryAfter);
    }
  }

  /** Runs the compensation of `entry`, or continues it. */
  undo(entry: StackEntry, stop: Ending, work: Work): Promise<void> {
    const reason =
      stop.kind === 'completed' ? discardReason(this.state, entry) : undoReason(this.state, stop);
    return this.compensate(entry, reason, work);
  }

  undoEarly(entry: StackEntry, undo: EarlyUndo, work: Work): Promise<void> {
    return this.compensate(entry, earlyUndoReason(this.state, undo, entry), work, { early: true });
  }

  private async compensate(
    entry: StackEntry,
    reason: FailureInfo,
    work: Work,
    mark: Pick<Envelope, 'early'> = {},
  ): Promise<void> {
    const { step } = entry;
    const one = stepToUndo(this.state, entry, reason);
    const { compensate: other } = one.planned;
    const agent = this.undoerOf(entry);
    const { act, compensate, policy } = this.agent(agent);
    const resumes = this.state.compensations?.find((begun) => sameEntry(begun, entry))?.kind === 'running';
    if (!resumes)
      this.record({ type: 'compensationScheduled', ...entry, outcome: one.undoes.outcome, ...mark });
    const envelope = this.envelope(step, 'undo', entry.agent);
    await this.retry<unknown>(work, {
      key: undoKey(this.state, entry),
      id: undoStep(step),
      agent,
      policy: other ? policy : (policy.compensation ?? policy),
      resumes,
      run: (scope, handedBack) =>
        other
          ? act(scope, envelope, { ...undoRequest(this.state, one, other.input), handedBack })
          : compensate(scope, envelope, { ...compensateRequest(this.state, one), handedBack }),
      ended: (end) => {
        if (end.kind === 'completed') this.record(...undoEvents(entry, end.result));
        if (end.kind === 'failed')
          this.record(...failedUndoEvents(this.state, entry, failureInfo(end.error)));
      },
    });
  }

  private stepEvents(step: string, agent: string, end: ActivityEnd<ActOutcome>, work: Work): TaskEvent[] {
    if (end.kind === 'interrupted')
      return [{ type: work.isCancelled ? 'stepCancelled' : 'stepHandedBack', step }];
    if (end.kind === 'completed') {
      this.options.team.refused.wakeNext(agent);
      return outcomeEvents(this.state, step, end.result);
    }
    const failure = failureInfo(end.error);
    if (this.options.retries === 'never') {
      // A caller may catch the failure, or pass it on.
      if (this.state.calls === undefined || failureEvent(this.state, step, failure).type === 'stepParked')
        throw end.error;
      this.errors.set(step, end.error);
    }
    const details = failureDetails(end.error);
    const asked = isQuestionFailure(failure) ? readQuestionFailure(details) : undefined;
    if (asked !== undefined) {
      const until = asked.answerWithin === undefined ? undefined : Date.now() + asked.answerWithin;
      return [questionAskedEvent(step, { agent, asked, ...usageField(failure) }, until)];
    }
    if (this.pausesAtBudget(end.error, step)) {
      // The budget did not let the step begin, so there is nothing to undo.
      const refusal = readRefusal({ breaker: failure.short?.account, why: 'setAside', retryAfter: 0 });
      return [{ type: 'stepRefused', step, agent, ...refusal }];
    }
    if (!isRefusal(failure)) {
      const thrown = sourceOfFailure(end.error);
      return [withSource(failureEvent(this.state, step, failure), thrown)];
    }
    this.refused.add(step);
    return refusalEvents(this.state, step, agent, failure, details);
  }

  /** Pauses the run if `error` stops the row's batch. Returns true if so. `step`: present if its attempt threw. */
  private pausesAtBudget(error: unknown, step?: string): boolean {
    const failure = failureInfo(error);
    if (step !== undefined && isReturnedShortfall(this.state, step, failure)) return false;
    const stops = this.options.batch !== undefined && failure.type === 'BudgetReached';
    if (stops) this.pause(error);
    return stops;
  }

  private isApproved(step: AgentStep): boolean {
    if (step.approval === undefined) return true;
    const hash = inputHash(approvalSubject(this.state, step));
    const answer = this.options.approves?.(step.id) ? 'yes' : 'no';
    this.record({ type: 'approvalRequested', step: step.id, hash });
    // A crash test may have let the approval expire.
    if (stepState(this.state, step.id).kind !== 'awaitingApproval') return false;
    this.record(...answerEvents(this.state, { step: step.id, answer, hash, note: '' }, Date.now()));
    return answer === 'yes';
  }

  private undoerOf({ step, agent }: StackEntry): string {
    const other = planStep(this.state, step)?.compensate;
    return other ? other.agent : agent;
  }

  private agent(name: string): LocalAgent & { readonly policy: ResolvedPolicy } {
    const agent = this.options.team.agents.get(name);
    const policy = policyOf(this.state, name);
    if (agent !== undefined && policy !== undefined) return { ...agent, policy };
    throw new CadreError('AgentUnknown', `The task has no policy for the agent "${name}"`);
  }

  private envelope(step: string, kind: Envelope['kind'], agent?: string): Envelope {
    const envelope = makeEnvelope(this.state, step, kind, agent);
    const budget = this.options.batch?.budget;
    return budget === undefined ? envelope : { ...envelope, budget };
  }

  private retry<Result>(
    work: Work,
    call: Omit<ActivityCall<Result>, 'task' | 'recordedUsage'>,
  ): Promise<void> {
    const { team, host, task, retries, calls, wasInterrupted } = this.options;
    const activity = {
      ...call,
      task,
      wasInterrupted,
      onFailure: (error: unknown, attempt: number) =>
        logRowFailure(host.log, { task, step: call.id, agent: call.agent, attempt }, error),
      recordedUsage: () => team.recordedUsage(recordsOf(this.state, call.key), calls),
    };
    return new Retries(activity, work, this.log, team.isolation, retries !== undefined).execute();
  }

  /** Records the events that the workflow's timer with this summary would cause. */
  fireTimer(summary: string): void {
    this.record(...timerEvents(this.state, summary));
  }

  private record(...events: TaskEvent[]): void {
    this.log.record({ events });
    const now = Date.now();
    if (!events.map((event) => this.clocks.update(this.state, event, now)).includes(true)) return;
    const used = this.clocks.timeUsed(this.state, now);
    if (used.timeUsed === undefined) return;
    this.log.record(used);
    this.wake();
  }
}
