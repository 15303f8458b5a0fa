/**
 * One attempt of an agent's activity: the context that the agent gets, and the way in which the attempt ends.
 *
 * 1. Decisions of an attempt are returned only if it succeeds.
 * 2. An attempt does not count if it ends because the worker stops, because it asks a person, or because it
 *    waits for its budget or a store. The next attempt gets its checkpoint.
 * 3. The limits in `perCall` start again with each recorded call. The time also starts again with each piece of content
 *    in a model's answer, but the attempt's own limit does not.
 */
import { ApplicationFailure, CancelledFailure } from '@temporalio/common';
import { type GivenAnswer } from '../../core/task/questions';
import { spendingOf } from '../../core/budget/budget';
import type { Decision } from '../../core/event-log/decision';
import { type Envelope, idempotencyKey } from '../../core/attempt/envelope';
import { failureInfo, toApplicationFailure } from '../../core/errors/failure-info';
import { CadreError, EARLIER_ATTEMPT, isCadreError } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import { outageOf, toDeniedFailure } from '../../core/errors/store-outage';
import { FAILURES_BEFORE_START } from '../../core/saga/compensation-stack';
import { inputSteps } from '../../core/task/step-inputs';
import type { ActRequest, StepInputs } from '../../core/task/activity-payloads';
import type { HandedBack } from '../../core/attempt/handed-back';
import type { AgentContext } from '../agent-context';
import { type Ask, makeAsk, refuseQuestion } from '../ask';
import { StepAnswers } from '../step-answers';
import { deferForBudget, deferForBusy, hasWaitedEnough, nextRetryDelay } from '../budget/waiting';
import { deferForKey, deferForStore, deferUndo } from './defer';
import type { StoreRetries } from './store-retries';
import type { Charge } from '../calls/charge';
import { AttemptCalls, type CallReport, NO_CALLS } from '../calls/recorded-calls';
import { type CallReporting, Heartbeat, readDetails } from './heartbeat';
import { RecordCheck } from './record-check';
import { Learning, NO_KNOWLEDGE } from '../crdt/learning';
import { refuseVotersCall, refuseVotersQuestion } from '../election/role-limits';
import { ownerOfAction } from '../../storage/owner-folder';
import { addToIndex } from '../../storage/task-index';
import { type Once, makeOnce, refuseEffect } from '../saga/once';
import type { ArtifactStore } from '../../storage/artifact-store';
import type { EffectLedger } from '../../storage/effect-ledger';
import { type TaskGoal, goalFields } from '../../core/task/goal';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type AgentCalls, refuseCall } from '../delegation/agent-calls';
import type { RecordedCalls } from '../calls/call';
import { type AttemptModelsOptions, type ContextModels, bindModels } from './attempt-models';
import { streamName } from '../../storage/streams/stream-name';
import { isTurn } from '../../core/thread/turn-of-task';
import { logQuestion } from '../log-question';
import { PartWriter } from '../part-writer';
import type { PartWriters } from '../part-writers';
import { readScope, scopeFields } from '../../core/task/task-scope';
import { observedCall } from '../telemetry/observe-calls';
import { markSource } from '../find-source';
import { parseRowId } from '../../core/task/rows';
import { type AttemptScope, teamOf } from './scope';
import { attachAttemptState } from './attempt-state';
import { CallTimer } from './call-timer';
import { CallGuard } from '../breaker/call-guard';
import type { ContentProgress, Guard } from '../breaker/guard';
import type { RecordCache } from '../../storage/record-cache';
import { CALLS_PER_ATTEMPT, DEFAULT_HEARTBEAT_TIMEOUT } from '../../core/attempt/policy';
import type { JobAccess } from '../job-access';
import { makeGetterAdder } from '../../util/make-getter-adder';
import { LATE, within } from '../../util/waiting';
import { makeRepeatCheck } from './replaced-work';
import { isWait } from './is-wait';
import { CallGate } from './call-gate';
import { isUnansweredInStop } from '../budget/answer-in-time';
import type { AttemptNote } from './attempt-note';

const withSignal = makeGetterAdder('signal');

/** Options of an {@link Attempt}. */
export interface AttemptStart extends TaskGoal {
  readonly instruction: string;
  /** Input in the plan, with references to outputs of other steps. */
  readonly input?: unknown;
  readonly outputs?: StepInputs['outputs'];
  readonly madeByCode?: ActRequest['madeByCode'];
  readonly caller?: string;
  readonly conversation?: StepInputs['conversation'];
  readonly workspace?: StepInputs['workspace'];
  readonly untrusted?: string;
  /** Absent: the agent cannot call other agents. */
  readonly delegation?: AgentCalls | undefined;
  /** Present if another agent undoes the step. */
  readonly undoes?: ActRequest['undoes'];
  readonly handedBack?: HandedBack | undefined;
  readonly recorded?: ActRequest['recorded'];
  /** True if no later attempt needs a note of the records. */
  readonly isOnlyAttempt?: true | undefined;
  readonly attemptsAllowed?: ActRequest['attemptsAllowed'];
  readonly perCall?: ActRequest['perCall'];
  readonly ballot?: ActRequest['ballot'];
  readonly replacement?: ActRequest['replacement'];
  readonly resolutions?: number;
  readonly singleRetry?: number;
  /** Signal that also aborts the agent, in addition to the activity's own signal. */
  readonly signal?: AbortSignal;
  /** Answers to the step's questions so far. Absent: the agent cannot ask. */
  readonly answers?: readonly GivenAnswer[] | undefined;
  readonly storedAnswers?: ActRequest['storedAnswers'];
  /** See `AttemptState`. */
  readonly asksBeforeWrites?: boolean;
  /** Knowledge of the agent. Absent: the agent has none and cannot write any. */
  readonly learning?: Learning | undefined;
  /** Accounts that pay for the attempt's calls. Absent: no budget applies. */
  readonly charge?: Charge | undefined;
  /** Absent: live output is not stored. */
  readonly streams?: PartWriters | undefined;
  /** Maximum lifetime of the worker in ms, including its grace. Absent: no limit. */
  readonly lifetime?: number | undefined;
  /** Aborts when the worker begins to stop. The attempt is then handed back between two calls. Absent: it runs until the grace ends. */
  readonly stopping?: AbortSignal | undefined;
  readonly artifacts: ArtifactStore;
  /** Present if the outage of a store makes the work wait. Absent: it fails the attempt. */
  readonly storeRetries?: StoreRetries | undefined;
  /** Absent: the agent cannot have effects. */
  readonly effects?: AttemptEffects;
  /** Absent: the agent cannot use `context.model` and `context.tool`. */
  readonly models?: AttemptModelsOptions;
  /** The breaker for the calls of a model agent. */
  readonly callGuard?: Guard | undefined;
  readonly cache?: RecordCache | undefined;
  /** Absent: the attempt keeps its heartbeat timeout if its worker dies. */
  readonly note?: AttemptNote | undefined;
  /** Absent: the agent cannot start background jobs. */
  readonly jobs?: JobAccess | undefined;
}

/** The agent whose effects are recorded, and the ledger that records them. */
export interface AttemptEffects {
  readonly agent: string;
  readonly ledger: EffectLedger;
}

/**
 * Share of the worker's lifetime. An attempt that ran for longer would probably not complete in a full
 * lifetime either.
 */
const LIFETIME_SHARE = 0.8;
/** Longest time in ms for which a slow store delays a cancellation. `cost()` later reads the calls from the store. */
const CANCELLED_REPORT_WAIT = 5000;

export class Attempt {
  readonly context: AgentContext;
  /** Decisions of the agent so far. */
  readonly decisions: Decision[] = [];
  /** The failure that has ended the attempt, such as a question to a person. Undefined if there is none. */
  endedBy: unknown;
  private readonly began = performance.now();
  /** Time at which the time limit has last started. */
  private limitBegan = this.began;
  private readonly timer: CallTimer | undefined;
  /** Time at which a model last sent content. */
  private contentAt = -Infinity;
  // Many agents need none of these, and each takes time, so they are made on first use.
  private madeController: AbortController | undefined;
  private madeCalls: AttemptCalls | undefined;
  private madeOnce: Once | undefined;
  private madeCheck: RecordCheck | undefined;
  private madeGuard: CallGuard | undefined;
  private madeGate: CallGate | undefined;
  private readonly waitListeners = new Set<() => void>();
  /** Stops following the signals that abort this attempt. */
  private readonly unfollow: (() => void)[] = [];
  private readonly heartbeat: Heartbeat;
  private readonly parts: PartWriter | undefined;
  /** Number of the attempt, starting at 1. */
  private readonly attempt: number;
  /** True if this attempt has recorded a call or an effect. */
  private hasRecorded = false;
  private hasFailed = false;

  /** Starts to send heartbeats, until {@link stop}. */
  constructor(
    private readonly scope: AttemptScope,
    private readonly envelope: Envelope,
    private readonly start: AttemptStart,
  ) {
    const { handedBack } = start;
    this.attempt = (handedBack?.attemptsUsed ?? 0) + scope.attempt;
    const begun = start.attemptsAllowed !== undefined && this.attempt > 1 ? this.attempt : undefined;
    const last = scope.lastHeartbeat ?? handedBack;
    // An agent that calls Temporal's `heartbeat` itself replaces the details.
    const recorded = readDetails(last).recorded ?? handedBack?.recorded ?? start.recorded;
    const details = recorded ? { ...readDetails(last), recorded } : last;
    this.heartbeat = new Heartbeat(scope, details, begun, this.callReporting);
    this.parts = this.makePartWriter();
    this.context = this.makeContext();
    if (start.perCall?.time === undefined) return;
    const timer = (this.timer = new CallTimer(start.perCall.time, this.signal));
    if (scope.rowCalls?.storeWaits)
      this.unfollow.push(scope.rowCalls.storeWaits.onWait(() => timer.extend()));
  }

  /**
   * Returns the usage of all calls, including those of earlier attempts. `retried`: reads the records of
   * earlier attempts even if no heartbeat mentions them. Throws ArtifactsUnavailable if this attempt made
   * calls and their records cannot be read.
   */
  async report(retried = false): Promise<CallReport> {
    const { isLocal, attempt } = this.scope;
    // A retry of a local activity does not get the heartbeat details of earlier attempts.
    const lacksDetails = isLocal && attempt > 1;
    // A worker may have been killed between its first call and the next regular heartbeat.
    const mayBeUnreported = this.callReporting !== 'atOnce' && this.attempt > 1;
    const mayHaveCalled = retried || this.heartbeat.kept.called === true || lacksDetails || mayBeUnreported;
    if (!mayHaveCalled && this.madeCalls === undefined) return NO_CALLS;
    return this.calls.report(mayHaveCalled);
  }

  get calls(): AttemptCalls {
    return (this.madeCalls ??= this.makeCalls());
  }

  /** True if no earlier attempt of the step has failed, waited or asked. */
  get isFirst(): boolean {
    const { handedBack, answers = [], storedAnswers, resolutions = 0 } = this.start;
    return this.attempt === 1 && !handedBack && answers.length === 0 && !storedAnswers && resolutions === 0;
  }

  /** True if the agent has used `once` or a recorded call. The code before those must be safe to repeat. */
  get isRepeatable(): boolean {
    return this.madeOnce !== undefined || this.madeCalls !== undefined;
  }

  get note(): AttemptNote | undefined {
    return this.start.note;
  }

  get guard(): CallGuard {
    const { callGuard: own, models, handedBack } = this.start;
    const guards = { own, find: models?.findGuard };
    return (this.madeGuard ??= new CallGuard(guards, this.scope, this, handedBack?.waited === true));
  }

  get gate(): CallGate {
    return (this.madeGate ??= new CallGate({
      signal: this.signal,
      log: this.scope.log,
      heartbeat: this.heartbeat,
      mustLeave: () => this.mustLeave(),
      hasFailed: () => this.hasFailed,
      handBack: () => this.leaveWorker(),
      onWait: () => {
        this.restartTime();
        for (const listener of this.waitListeners) listener();
      },
    }));
  }

  private mustLeave(): boolean {
    const { stopping, lifetime } = this.start;
    if (stopping?.aborted !== true) return false;
    // This is the pivot of a cancelled row, or a step after it. No other worker would continue it.
    if (this.scope.readCancellation()?.cancelRequested) return false;
    // Each invocation of a function might stop before the step's first call, and the step would never advance.
    return lifetime === undefined || this.hasRecorded;
  }

  /** Ends the attempt without using it up, because the worker is stopping. */
  leaveWorker(): never {
    this.end(this.workerStops());
    throw this.endedBy;
  }

  private workerStops(): CadreError {
    return new CadreError('HandedBack', 'The worker is stopping', { details: this.keptWithResults() });
  }

  /** Time in ms until the attempt times out, unless its limit starts again. */
  get timeLeft(): number {
    return this.limitBegan + this.scope.timeLimit - performance.now();
  }

  /** Longest duration of one call in ms. Undefined if only the attempt has a limit. */
  get callLimit(): number | undefined {
    return this.start.perCall?.time;
  }

  /** Starts the time limit again, if it applies to each call. */
  restartTime(): void {
    const { callLimit } = this;
    if (callLimit === undefined) return;
    // Near the end of the attempt, a call has only the time that the attempt has left.
    this.limitBegan = Math.min(performance.now(), this.began + (CALLS_PER_ATTEMPT - 1) * callLimit);
    this.timer?.restart();
    this.start.storeRetries?.restartTime(this.limitBegan);
  }

  /** Notes that a model has sent a piece of its answer. */
  noteContent(): void {
    this.contentAt = performance.now();
    this.restartTime();
  }

  readProgress(): ContentProgress {
    return { contentAt: this.contentAt, timeLeft: this.timeLeft };
  }

  /** Returns the result of `work`. Aborts the agent and throws OutOfTime if one of its calls takes too long. */
  withinCallLimit<Result>(work: Promise<Result>): Promise<Result> {
    const expired = this.timer?.expired.catch((error: unknown) => {
      this.end(error);
      throw error;
    });
    return expired === undefined ? work : Promise.race([work, expired]);
  }

  /**
   * Throws HandedBack after progress in a retry or a long attempt, so that the next call gets all its attempts and
   * time. Temporal cannot reset these for an activity. It also throws if the worker is stopping. Call it only while no
   * call is open.
   */
  handBackAfterProgress(): void {
    const { attempts, time = Infinity } = this.start.perCall ?? {};
    const isLong = performance.now() - this.began > (time * CALLS_PER_ATTEMPT) / 2;
    if (this.madeCalls?.hasAdvanced !== true || !(isLong || (attempts && this.attempt > 1)))
      return this.gate.leaveIfIdle();
    const details = { ...this.kept(), ...(attempts && { attemptsUsed: 0 }), progressed: true };
    this.end(new CadreError('HandedBack', 'The step has made progress, and continues', { details }));
    throw this.endedBy;
  }

  /** Leaves the records of an unfinished conversation to the next attempt on this worker. */
  keepInCache(): void {
    this.madeCalls?.keepInCache();
  }

  private get callReporting(): CallReporting {
    const { heartbeatTimeout = 0, task } = this.scope;
    const isModelAgent = this.start.perCall !== undefined;
    if (!isModelAgent || heartbeatTimeout < DEFAULT_HEARTBEAT_TIMEOUT) return 'atOnce';
    // If the last attempt times out, the task reads its usage from the last heartbeat.
    if (this.attempt === this.start.attemptsAllowed) return 'beforeNextCall';
    // Heartbeats also deliver cancellations, and the user of a chat waits for those.
    return isTurn(task) ? 'beforeNextCall' : 'regularly';
  }

  private get signal(): AbortSignal {
    return this.controller.signal;
  }

  private get controller(): AbortController {
    if (this.madeController === undefined) {
      this.madeController = new AbortController();
      this.follow(this.scope.signal);
      if (this.start.signal !== undefined) this.follow(this.start.signal);
    }
    return this.madeController;
  }

  /** Returns the progress that the next attempt gets if this attempt does not count. */
  kept(): HandedBack {
    const { held, outages } = this.start.handedBack ?? {};
    return { ...this.heartbeat.kept, attemptsUsed: this.attempt - 1, ...omitUndefined({ held, outages }) };
  }

  /** Number of refusals by the throttle. {@link kept} omits it, so that the step's next turn counts from zero. */
  get throttled(): number | undefined {
    return this.start.handedBack?.throttled;
  }

  /** Aborts the agent's signal. */
  abort(reason: Error): void {
    this.controller.abort(reason);
  }

  /** Aborts the attempt together with `source`. Costs less than `AbortSignal.any`. */
  private follow(source: AbortSignal): void {
    const abort = (): void => this.controller.abort(source.reason);
    if (source.aborted) return abort();
    source.addEventListener('abort', abort, { once: true });
    this.unfollow.push(() => source.removeEventListener('abort', abort));
  }

  /** Stores the rest of the live output. Never rejects. */
  async flushStream(): Promise<void> {
    await this.parts?.end();
  }

  /** Stops the heartbeats, and sends deferred costs. */
  stop(): void {
    this.start.charge?.flush?.();
    for (const unfollow of this.unfollow) unfollow();
    this.heartbeat.stop();
    this.note?.close();
    this.timer?.stop();
  }

  /**
   * Returns the failure that Temporal records for `error`. After a cancellation, every error counts as its
   * consequence.
   */
  async toFailure(error: unknown): Promise<unknown> {
    const { signal, readCancellation } = this.scope;
    this.hasFailed = true;
    if (!signal.aborted) {
      // An agent that calls Temporal's `heartbeat` itself has replaced the number of this retry.
      if (this.start.attemptsAllowed !== undefined && this.attempt > 1) this.heartbeat.send();
      const cause = this.deferIfNotAtFault(error) ?? withEarlierAttempts(error, this.attempt);
      const report = await this.reportForFailure(error);
      // The details of a wait have the records already.
      const recorded = isWait(failureInfo(cause)) ? undefined : this.heartbeat.kept.recorded;
      if (recorded !== undefined) this.heartbeat.sendRecords();
      const calls = recorded === undefined ? report : { ...(report ?? NO_CALLS), recorded };
      return markSource(toApplicationFailure(cause, calls), cause);
    }
    await this.madeCalls?.waitForEstimates();
    if (readCancellation()?.workerShutdown !== true) return this.toCancellation(signal.reason);
    const ran = performance.now() - this.began;
    if (this.exceedsLifetime(ran)) {
      const message = `The agent ran for ${(ran / 1000).toFixed(1)} s until its function reached the time limit, and recorded no progress`;
      return toApplicationFailure(new CadreError('OutOfTime', message));
    }
    return toApplicationFailure(this.workerStops());
  }

  /** Returns `reason` with the usage of a cancelled step or ballot, so that its task counts the calls. */
  private async toCancellation(reason: unknown): Promise<unknown> {
    if (this.madeCalls === undefined) return reason;
    const { isLocal, rowCalls, readCancellation } = this.scope;
    const isInHistory = !isLocal && rowCalls === undefined && readCancellation()?.cancelRequested === true;
    if (!isInHistory || this.envelope.kind !== 'act' || !(reason instanceof CancelledFailure)) {
      await this.madeCalls.settled();
      return reason;
    }
    const report = await within(this.reportForFailure(reason), CANCELLED_REPORT_WAIT);
    if (report === LATE || report === undefined || report.usage.length === 0) return reason;
    return new CancelledFailure(reason.message, [{ usage: report.usage }]);
  }

  /** Returns the failure with which the work waits, if `error` is not the agent's fault. */
  private deferIfNotAtFault(error: unknown): Error | undefined {
    if (isUnansweredInStop(error)) return this.workerStops();
    const { storeRetries, ballot } = this.start;
    const denied = storeRetries && toDeniedFailure(error);
    // A voter and the leader's agents have no step to park, so they wait as in an outage.
    if (denied && ballot === undefined && ['act', 'undo'].includes(this.envelope.kind)) return denied;
    if (denied) this.scope.log.warn('A store has refused a permission, so the work waits', { error });
    const kept = this.keptWithResults();
    if (this.envelope.kind !== 'undo')
      return deferForKey(error, kept) ?? (storeRetries && deferForStore(error, kept));
    return storeRetries && deferUndo(error, kept);
  }

  private keptWithResults(): HandedBack {
    return { ...this.kept(), ...omitUndefined({ unwritten: this.start.storeRetries?.unwritten.list() }) };
  }

  /** Calls `listener` when a request starts to wait for a store, or a write waits for Temporal. Returns a function that removes it. */
  onStoreWait(listener: () => void): () => void {
    const removers = [this.start.storeRetries, this.scope.rowCalls?.storeWaits].map((one) =>
      one?.onWait(listener),
    );
    this.waitListeners.add(listener);
    return () => {
      this.waitListeners.delete(listener);
      for (const remove of removers) remove?.();
    };
  }

  /**
   * Returns the usage of the calls, or no usage if it cannot be read. The failure of the attempt is more
   * important.
   */
  private async reportForFailure(error: unknown): Promise<CallReport | undefined> {
    // The next attempt reports the calls. Reading them now could exceed the time limit.
    if (this.start.storeRetries !== undefined && outageOf(error) !== undefined) return undefined;
    try {
      return await this.report();
    } catch (cause) {
      this.scope.log.warn('The usage of the calls could not be read', { error: cause });
      return NO_CALLS;
    }
  }

  /** True if the attempt recorded no progress and would need more than the worker's whole lifetime. */
  private exceedsLifetime(ran: number): boolean {
    const { lifetime } = this.start;
    const continues = this.hasRecorded || this.heartbeat.hasNewCheckpoint;
    return !continues && lifetime !== undefined && ran > LIFETIME_SHARE * lifetime;
  }

  /** Ends the attempt with `error`, even if the agent catches it. */
  end(error: unknown): void {
    this.endedBy ??= error;
    this.controller.abort(error);
  }

  /** Undefined for the leader's agents, which have no effects and cannot wait for a person. */
  private get check(): RecordCheck | undefined {
    const { effects, isOnlyAttempt } = this.start;
    if (effects === undefined || isOnlyAttempt) return undefined;
    return (this.madeCheck ??= new RecordCheck(
      `${idempotencyKey(this.envelope)}\n${effects.agent}`,
      this.heartbeat.kept.recorded,
      (recorded) => this.heartbeat.noteRecords(recorded),
      (error) => this.end(error),
    ));
  }

  private makeCalls(): AttemptCalls {
    const { artifacts, effects, charge } = this.start;
    const { rowCalls } = this.scope;
    return new AttemptCalls({
      artifacts: rowCalls ?? artifacts,
      team: teamOf(this.scope),
      action: idempotencyKey(this.envelope),
      agent: effects?.agent ?? 'leader',
      attempt: this.attempt,
      charge,
      signal: this.signal,
      log: this.scope.log,
      cache: this.start.cache,
      gate: this.gate,
      note: this.note,
      check: this.check,
      onOvertaken: () =>
        new CadreError('HandedBack', 'Another attempt has continued the conversation', {
          details: this.kept(),
        }),
      onOpen: () => {
        this.restartTime();
        this.heartbeat.callsBegin();
      },
      onWrite: (call) => this.heartbeat.writeBegins(call),
      onRecord: (call, usage, isNew) => {
        if (isNew) this.restartTime();
        this.hasRecorded ||= isNew;
        this.heartbeat.callRecorded(call, usage);
      },
      // Only steps can wait for a budget, not compensations.
      ...(this.envelope.kind === 'undo'
        ? {}
        : { onHeld: (reached, waited) => this.waitForBudget(reached, waited) }),
    });
  }

  /**
   * Returns the time in ms after which a call asks its budget again. Undefined: the call fails, and the step
   * waits if it can.
   */
  private waitForBudget(reached: CadreError, waited: number): number | undefined {
    // A local activity must not wait, because it blocks the workflow task.
    const left = this.scope.isLocal ? 0 : this.timeLeft;
    const wait = nextRetryDelay(waited, left, this.start.handedBack?.held);
    const refused = wait === undefined ? deferForBudget(reached, this.kept(), waited) : undefined;
    if (refused !== undefined) this.end(refused);
    if (wait !== undefined) this.heartbeat.noteBudgetWait(wait);
    return wait;
  }

  /** Ends the attempt without using it up, if a call has waited too long for a busy account. Returns that failure. */
  leaveBusyAccount(account: string, waited: number): Error | undefined {
    if (!hasWaitedEnough(waited, this.scope.isLocal ? 0 : this.timeLeft)) return undefined;
    const failure = deferForBusy(account, this.keptWithResults(), this.envelope.kind === 'undo');
    this.end(failure);
    return failure;
  }

  private makeContext(): AgentContext {
    const { scope, envelope, heartbeat, start } = this;
    const { task } = scope;
    const bind = (copy: () => AgentContext): ContextModels =>
      bindModels(start.models ?? {}, this, scope, start.handedBack?.waited === true, copy);
    const { delegation, caller, conversation, workspace } = start;
    const tracked = <Result>(work: () => Promise<Result>): Promise<Result> =>
      delegation?.uninterrupted(work) ?? work();
    const calls: RecordedCalls = {
      run: (call) => tracked(() => this.calls.run(observedCall(call))),
      ...(scope.rowCalls?.isSteerable === false ? {} : { progress: () => this.calls.progress() }),
    };
    const { step, term } = envelope;
    const { instruction, resolutions = 0, artifacts } = start;
    const learning = start.learning ?? new Learning(NO_KNOWLEDGE, NOTHING_KEPT);
    const fields: Omit<AgentContext, 'signal'> = {
      ...goalFields(start),
      instruction,
      inputFrom: listInputSteps(envelope, start),
      step,
      ...(caller === undefined || delegation === undefined
        ? {}
        : omitUndefined({ caller, conversation, workspace })),
      task,
      ...scopeFields(envelope),
      parent: { task, ...spendingOf(envelope.budget ?? { lines: [] }), ...readScope(envelope) },
      idempotencyKey: idempotencyKey(envelope),
      term,
      attempt: this.attempt,
      resolutions,
      lastCheckpoint: heartbeat.lastCheckpoint,
      checkpoint: (value) => heartbeat.checkpoint(value),
      heartbeat: () => heartbeat.send(),
      stream: this.parts?.stream ?? (() => undefined),
      once: (name, run, options) => {
        const once = (this.madeOnce ??= this.makeOnce());
        const exit = this.gate.enter();
        const effect = () => once(name, run, options);
        return tracked(() => (this.note?.runEffect(effect) ?? effect()).finally(exit));
      },
      calls,
      ...bind(() => this.context),
      call: delegation?.call ?? (start.ballot ? refuseVotersCall : refuseCall),
      ask: this.makeAsk(),
      decide: (decision) => void this.decisions.push(checkDecision(decision)),
      knowledge: learning.knowledge,
      artifacts,
      log: scope.log,
    };
    const context = withSignal(fields, () => this.signal);
    return attachAttemptState(context, {
      scope,
      learning,
      jobs: start.jobs,
      ...(start.asksBeforeWrites && { asksBeforeWrites: true }),
      ...(start.models?.open && { bindModels: bind }),
      ...(start.effects && { step: { agent: start.effects.agent, delegation, attempt: this } }),
    });
  }

  private makePartWriter(): PartWriter | undefined {
    const { streams } = this.start;
    const { namespace, task, activityType, firstScheduledAt, attempt } = this.scope;
    if (streams === undefined || parseRowId(task) !== undefined) return undefined;
    const source = {
      step: this.envelope.step,
      agent: activityType,
      kind: this.envelope.kind,
      scheduled: firstScheduledAt,
      retry: attempt,
      attempt: this.attempt,
    };
    return new PartWriter(streams, () => streamName(namespace, task), source, isTurn(task));
  }

  private makeOnce(): Once {
    const { artifacts, effects, replacement, resolutions = 0 } = this.start;
    if (effects === undefined) return refuseEffect;
    const action = idempotencyKey(this.envelope);
    // The journal of a range names the actions of its rows.
    let isIndexed = this.scope.rowCalls !== undefined || ownerOfAction(action) === undefined;
    const time = { resolutions: this.start.singleRetry ?? resolutions, attemptAt: this.scope.scheduledAt };
    return makeOnce({
      ...effects,
      ...time,
      action,
      onBegin: async () => {
        const task = { ...teamOf(this.scope), id: this.scope.task };
        if (!isIndexed) await addToIndex(artifacts, task, { kind: 'action', action });
        isIndexed = true;
      },
      checkRepeat:
        replacement && makeRepeatCheck(replacement.replaced, effects.ledger, time, this.context.ask),
      artifacts,
      signal: this.signal,
      log: this.scope.log,
      check: this.check,
      confirm: () => this.gate.confirmWrite(),
      onSettled: () => (this.hasRecorded = true),
    });
  }

  private makeAsk(): Ask {
    const { answers, storedAnswers, resolutions, artifacts } = this.start;
    if (answers === undefined) return this.start.ballot ? refuseVotersQuestion : refuseQuestion;
    const { root, step } = this.envelope;
    return makeAsk({
      answers: new StepAnswers({ artifacts, root, step, answers, storedAnswers, resolutions }),
      artifacts,
      kept: () => this.kept(),
      end: (asked) => this.end(asked),
      onAsked: (question) =>
        void logQuestion({ task: this.scope.task, log: this.scope.log, artifacts }, question),
    });
  }
}

const NOTHING_KEPT = 'Only an agent that runs a step can write to its knowledge';

/** Returns the steps whose outputs are in the agent's input. */
function listInputSteps(
  { kind, step }: Envelope,
  { input, outputs = {}, madeByCode, untrusted, undoes }: AttemptStart,
): readonly string[] {
  const isOfUndone = kind === 'undo' && (undoes === undefined || input === undefined);
  return inputSteps({
    input,
    outputs,
    ...omitUndefined({ madeByCode, untrusted }),
    undone: isOfUndone ? step : undefined,
  });
}

function checkDecision(decision: Decision): Decision {
  if (
    isRecord(decision) &&
    typeof decision['type'] === 'string' &&
    typeof decision['rationale'] === 'string'
  ) {
    return { ...decision };
  }
  throw new CadreError(
    'AgentOutputInvalid',
    `Expected a decision to be { type: string, rationale: string, evidence? }, got ${JSON.stringify(decision)?.slice(0, 80)}`,
  );
}

/**
 * Adds a cause to an error that kept this attempt from starting the agent. The cause says that earlier
 * attempts did start it, so their effects may have happened.
 */
export function withEarlierAttempts(error: unknown, attempt: number): unknown {
  if (attempt === 1 || !isCadreError(error) || !FAILURES_BEFORE_START.includes(error.type)) return error;
  const { type, message, details } = error;
  const cause = ApplicationFailure.create({
    type: EARLIER_ATTEMPT,
    message: 'An earlier attempt had started the agent',
  });
  return new CadreError(type, message, { details, cause });
}
