/**
 * Derives a task's events from its Temporal history. This file maps history facts to events and gives them
 * numbers and causes. `core/event-log/event.ts` defines the events.
 *
 * 1. A fact always gives the same events. Nothing depends on the local clock.
 * 2. The runs of a continue-as-new chain are read in order and form one log with continuous numbers.
 * 3. A fact that is unreadable or does not belong to Cadre gives no event and never throws.
 */
import { isQuestionFailure, readQuestionFailure } from '../task/questions';
import { isRefusal } from '../breaker/refusal';
import { type Envelope, isEnvelope } from '../attempt/envelope';
import { type FailureInfo, isHandedBack } from '../errors/failures';
import { type RecordedField, recordedField } from '../attempt/recorded';
import type { HistoryFact } from './history-facts';
import { assertNever, isRecord } from '../values/json';
import {
  ANSWER_UPDATE,
  DECIDE_ACTIVITY,
  LEADER_WORK,
  type LeaderWork,
  PIN_ACTIVITY,
  REMEMBER_ACTIVITY,
  RESOLVE_UPDATE,
  SAGA_WORKFLOW,
  TASK_WORKFLOW,
  compensatingAgent,
  MESSAGE_SIGNAL,
  NOTE_SIGNAL,
  PASS_ACTIVITY,
  QUEUE_SIGNAL,
} from '../naming/names';
import { DISMISS_UPDATE, dismissalEvents } from '../thread/dismissal';
import { afterLastTimeout } from '../attempt/missed-retries';
import { type AgentStep, stepNeeds } from '../task/plan';
import {
  type AggregateOutcome,
  type ArbitrateOutcome,
  type ArbitrateRequest,
  type AssignOutcome,
  type PlanOutcome,
  type PlanRequest,
  aggregateEvents,
  arbitrateEvents,
  assignEvents,
  ballotEvent,
  planEvents,
  quorumEvents,
  returnReason,
  returnedEvent,
} from '../election/leader-requests';
import {
  type ActOutcome,
  type ActRequest,
  type CompensateRequest,
  type PinOutcome,
  stepOfSummary,
} from '../task/activity-payloads';
import {
  outcomeEvents,
  undoEvents,
  failedUndoEvents,
  ballotRefusal,
  failureEvent,
  refusalEvents,
} from './step-events';
import type { TaskEvent } from './event';
import { makeRoot, startEvents } from './start-events';
import { TaskFold } from './fold';
import { type LocalDecision, resultEvents } from '../election/local-decisions';
import { rememberedEvent } from '../crdt/saving/memory';
import { type TaskState, planStep, stepState } from './state';
import {
  ASKED_MEMO,
  type AttemptWithQuestion,
  answerEvents,
  humanAnswerOf,
  askedEvents,
  resolvedEvents,
  humanDecisionOf,
  timerEvents,
  questionAskedEvent,
} from '../task/human-input';
import { usageField } from '../budget/usage';
import { readBallotStep } from '../task/vote';
import { omitUndefined } from '../values/omit-undefined';
import { messageEvent } from '../delegation/waits';
import { lostPassEvents, passEvents } from '../delegation/pass';
import { isClosed, isStopped, callsOf } from '../delegation/call-tree';
import { STOP_UPDATE, stopEvents } from '../delegation/stop-requests';
import { withSource } from '../source/error-source';
import { hasProgressed } from '../attempt/handed-back';
import { completedEvent } from '../saga/take-back';
import { noticeEvents } from '../task/queue';
import { RUN_STEP } from '../delegation/types';
import { noteEvent } from '../board/note-event';
import { type NoteChanges, NoteTracker } from './note-tracker';

/** An event with its log entry. */
export type LoggedTaskEvent = LogEntry & TaskEvent;

export interface LogEntry extends NoteChanges {
  /** Sequence number, from 1, continued across all runs of the task. */
  readonly number: number;
  /** Server time, in ms since 1970. */
  readonly time: number;
  /** Who caused the event: an agent's name, `caller`, `task` (the workflow) or `server`. */
  readonly actor: string;
  /** Number of the event that caused this one. Absent for the first event. */
  readonly cause?: number;
  /** Id of the Temporal event within its run that this event was read from. */
  readonly eventId: number;
  readonly runId: string;
}

interface ScheduledActivity {
  readonly envelope: Envelope;
  readonly agent: string;
  readonly request: unknown;
  /** Number of the event that scheduled the activity. */
  readonly number: number;
}

type EndFact = Extract<
  HistoryFact,
  {
    kind:
      | 'workflowCompleted'
      | 'workflowFailed'
      | 'workflowCancelled'
      | 'workflowTerminated'
      | 'continuedAsNew';
  }
>;

type Work = Pick<Envelope, 'kind' | 'step'>;

type Reading = { event: TaskEvent; actor: string; cause?: number | undefined };

/** Reads the facts of a task in order. */
export class TaskProjection {
  private readonly fold = new TaskFold();
  private readonly notes = new NoteTracker();
  private count = 0;
  /** True for a user's workflow, whose signals have their own meaning. */
  private isOwn = false;
  private lastOutcome: number | undefined;
  private begun: number | undefined;
  private cancelRequested: number | undefined;
  /** Open activities of the current run, by the id of the event that scheduled them. */
  private readonly open = new Map<number, ScheduledActivity>();
  private readonly completedBy = new Map<string, number>();
  private readonly assignedBy = new Map<string, number>();
  /** The last attempt of each step that ended with a question, by step id. */
  private readonly asked = new Map<string, AttemptWithQuestion & { readonly number: number }>();
  /** Start of the last workflow task, in ms since 1970. This is the workflow's clock. */
  private now = 0;
  /** Summaries of the timers, by the id of the event that started them. */
  private readonly timers = new Map<number, string>();

  /** The state after all events so far. */
  get state(): TaskState {
    return this.fold.state;
  }

  private get current(): TaskState {
    return this.fold.passing;
  }

  /** Returns the events that `fact` adds to the log, in order. */
  next(fact: HistoryFact): LoggedTaskEvent[] {
    const logged: LoggedTaskEvent[] = [];
    for (const { event, actor, cause } of this.read(fact)) {
      this.count += 1;
      this.fold.next(event);
      this.remember(event);
      const { time, eventId, runId } = fact;
      logged.push({
        number: this.count,
        time,
        actor,
        ...omitUndefined({ cause }),
        eventId,
        runId,
        ...withSource(event, fact),
        ...this.notes.next(this.current),
      });
    }
    return logged;
  }

  private *read(fact: HistoryFact): Generator<Reading> {
    switch (fact.kind) {
      case 'workflowStarted':
        yield* this.readStart(fact);
        return;
      case 'activityScheduled':
        yield* this.readScheduled(fact);
        return;
      case 'activityStarted':
        yield* this.readStarted(fact);
        return;
      case 'activityCompleted':
        yield* this.readCompleted(fact);
        return;
      case 'activityFailed':
        yield* this.readFailed(fact);
        return;
      case 'activityCancelled':
        yield* this.readCancelled(fact);
        return;
      case 'localActivityCompleted':
      case 'localActivityFailed':
        yield* this.readMarker(fact);
        return;
      case 'timerStarted':
      case 'timerFired':
        yield* this.readTimer(fact);
        return;
      case 'updateAccepted':
        yield* this.readUpdate(fact);
        return;
      case 'memoUpserted':
        yield* this.readMemo(fact);
        return;
      case 'signalled':
        if (fact.name === MESSAGE_SIGNAL && !this.isOwn)
          yield { event: messageEvent(this.current, fact.input[0]), actor: 'caller', cause: this.begun };
        if (fact.name === NOTE_SIGNAL && !this.isOwn) yield this.readNote(fact.input[0]);
        if (fact.name === QUEUE_SIGNAL)
          for (const event of noticeEvents(this.current.queue, fact.input[0]))
            yield { event, actor: 'task', cause: this.begun };
        return;
      case 'unread':
      case 'updateCompleted':
      case 'signalSent':
      case 'signalDelivered':
      case 'signalFailed':
      case 'workflowTaskCompleted':
      case 'workflowTaskFailed':
        return;
      case 'workflowTaskStarted':
        this.now = fact.time;
        return;
      case 'cancelRequested':
        yield { event: { type: 'cancelRequested' }, actor: 'caller', cause: this.begun };
        return;
      default:
        yield* this.readEnd(fact);
    }
  }

  private readNote(note: unknown): Reading {
    const event = noteEvent(this.current, note);
    return { event, actor: event.type === 'notePosted' ? event.note.agent : 'task', cause: this.begun };
  }

  private *readStart(fact: HistoryFact & { kind: 'workflowStarted' }): Generator<Reading> {
    this.open.clear();
    this.timers.clear();
    const { workflowType: type = TASK_WORKFLOW } = fact;
    const own = type === TASK_WORKFLOW || type === SAGA_WORKFLOW ? undefined : (fact.settings ?? {});
    this.isOwn = own !== undefined;
    for (const event of startEvents(fact.input, makeRoot(fact), fact.time + (fact.delay ?? 0), own)) {
      if (event.type === 'taskResumed') yield { event, actor: 'task', cause: this.lastOutcome };
      else yield { event, actor: 'caller', cause: this.begun };
    }
  }

  private *readScheduled(fact: HistoryFact & { kind: 'activityScheduled' }): Generator<Reading> {
    const envelope = fact.input[0];
    if (!isEnvelope(envelope)) return;
    const request: unknown = fact.input[1];
    const event = requestedEvent(envelope, fact.activityType, request);
    if (event === undefined) return;
    if (event.type === 'stepScheduled' && planStep(this.current, event.step) === undefined) {
      const step = addedStep(event.step, event.agent, request as ActRequest);
      yield { event: { type: 'stepAdded', step }, actor: 'task', cause: this.lastOutcome ?? this.begun };
    }
    const agent = actorOf(envelope, fact.activityType, request);
    this.open.set(fact.eventId, { envelope, agent, request, number: this.count + 1 });
    yield { event, actor: 'task', cause: this.causeOf(envelope) };
  }

  private *readStarted(fact: HistoryFact & { kind: 'activityStarted' }): Generator<Reading> {
    const activity = this.open.get(fact.scheduledEventId);
    if (activity === undefined) return;
    const { step, kind } = activity.envelope;
    const by = { actor: activity.agent, cause: activity.number };
    if (kind === 'undo') {
      const { attempt, identity } = fact;
      const { agent } = activity;
      yield { event: { type: 'compensationStarted', step, agent, attempt, worker: identity }, ...by };
    }
    if (kind !== 'act') return;
    if (fact.attempt > 1) {
      const failure = fact.lastFailure === undefined ? {} : { failure: fact.lastFailure };
      yield { event: { type: 'stepRetried', step, attempts: fact.attempt - 1, ...failure }, ...by };
    }
    yield { event: { type: 'stepStarted', step, attempt: fact.attempt, worker: fact.identity }, ...by };
  }

  private *readCompleted(fact: HistoryFact & { kind: 'activityCompleted' }): Generator<Reading> {
    const activity = this.close(fact.scheduledEventId);
    if (activity === undefined) return;
    const { envelope, agent, number } = activity;
    if (envelope.kind === 'act') {
      yield* this.readActed(envelope.step, agent, actOutcome(fact.result), number);
      return;
    }
    if (envelope.kind === 'undo') {
      for (const event of undoEvents({ step: envelope.step, agent }, fact.result))
        yield { event, actor: agent, cause: number };
    }
    if (envelope.kind === 'lock') {
      const key = this.current.options?.lock ?? '';
      yield { event: { type: 'lockAcquired', key }, actor: agent, cause: number };
    }
    yield* this.readDecided(envelope, fact.result, number);
  }

  private *readDecided(work: Work, result: unknown, cause: number): Generator<Reading> {
    if (!isRecord(result) || typeof result['term'] !== 'number') return;
    const actor = typeof result['by'] === 'string' ? result['by'] : 'leader';
    for (const event of this.leaderEvents(work, result)) yield { event, actor, cause };
  }

  private *readLocalDecision(result: unknown): Generator<Reading> {
    if (this.isOwn || !isRecord(result) || !isRecord(result['requested'])) return;
    const decision = result as unknown as LocalDecision;
    yield { event: decision.requested, actor: 'task', cause: this.causeOf(decision) };
    yield* this.readDecided(decision, decision.outcome, this.count);
  }

  private leaderEvents({ kind, step }: Work, result: unknown): TaskEvent[] {
    switch (kind) {
      case 'plan':
        return isPlanOutcome(result) ? planEvents(result, this.current) : [];
      case 'assign':
        return assignEvents(step, result as AssignOutcome, this.current);
      case 'arbitrate':
        return arbitrateEvents(step, result as ArbitrateOutcome, this.current);
      case 'aggregate':
        return aggregateEvents(result as AggregateOutcome, this.current);
      case 'act':
      case 'undo':
      case 'lock':
      case 'lead':
        return [];
      default:
        return assertNever(kind);
    }
  }

  private *readActed(step: string, agent: string, outcome: ActOutcome, cause: number): Generator<Reading> {
    const ballot = readBallotStep(step);
    if (ballot === undefined) {
      for (const event of outcomeEvents(this.current, step, outcome)) yield { event, actor: agent, cause };
      return;
    }
    const event = ballotEvent(ballot, agent, outcome, this.current);
    yield { event, actor: agent, cause };
    yield* this.readQuorum(ballot.step);
  }

  /** Reads the vote's decision if the last ballot completes a quorum. */
  private *readQuorum(step: string): Generator<Reading> {
    for (const event of quorumEvents(step, this.current)) yield { event, actor: 'task', cause: this.count };
  }

  private *readFailed(fact: HistoryFact & { kind: 'activityFailed' }): Generator<Reading> {
    const activity = this.close(fact.scheduledEventId);
    if (activity === undefined) return;
    const { envelope, agent, request, number } = activity;
    const { details, lastTimeout } = fact;
    const continues = lastTimeout && afterLastTimeout(request, lastTimeout.heartbeat);
    const failure = continues ? { ...fact.failure, type: 'HandedBack' } : fact.failure;
    if (envelope.kind === 'act') {
      yield* this.readActFailed(envelope.step, agent, { ...fact, failure }, number);
      return;
    }
    if (envelope.kind === 'undo') {
      const { step } = envelope;
      if (isHandedBack(failure)) return;
      for (const event of failedUndoEvents(this.current, { step, agent }, failure, recordedField(fact)))
        yield { event, actor: agent, cause: number };
      return;
    }
    const why = returnReason(failure);
    const event: TaskEvent | undefined =
      why !== undefined && isLeaderWork(envelope.kind)
        ? returnedEvent(envelope.kind, why, details)
        : failedEvent(envelope, failure, this.current);
    if (event !== undefined) yield { event, actor: agent, cause: number };
  }

  private *readActFailed(
    step: string,
    agent: string,
    ended: { failure: FailureInfo; details?: unknown } & RecordedField,
    cause: number,
  ): Generator<Reading> {
    const { failure, details } = ended;
    const ballot = readBallotStep(step);
    if (ballot !== undefined) {
      // The voter continues in another attempt, so its ballot stays open.
      if (isHandedBack(failure)) return;
      const event: TaskEvent = isRefusal(failure)
        ? ballotRefusal(this.current, ballot, agent, failure, details)
        : { type: 'ballotSpoiled', ...ballot, agent, failure };
      yield { event, actor: agent, cause };
      yield* this.readQuorum(ballot.step);
      return;
    }
    const asked = isQuestionFailure(failure) ? readQuestionFailure(details) : undefined;
    if (asked !== undefined) {
      const attempt = { agent, number: cause, asked, ...usageField(failure) };
      // The time limit of the question is in the workflow's memo. The question of a closed call never gets there.
      if (!this.isGivenUp(step)) this.asked.set(step, attempt);
      else yield { event: questionAskedEvent(step, attempt, undefined), actor: agent, cause };
    } else if (isHandedBack(failure)) {
      // The step continues in another attempt, for example because its worker has stopped.
      const why = hasProgressed(details) ? ({ progressed: true } as const) : {};
      yield { event: { type: 'stepHandedBack', step, ...why }, actor: agent, cause };
    } else if (isRefusal(failure)) {
      // A breaker or a throttle refused the call. The step waits, fails or moves to its fallback agent.
      for (const event of refusalEvents(this.current, step, agent, failure, details)) {
        yield { event, actor: agent, cause };
      }
    } else {
      yield { event: failureEvent(this.current, step, failure, ended), actor: agent, cause };
    }
  }

  private *readCancelled(fact: HistoryFact & { kind: 'activityCancelled' }): Generator<Reading> {
    const activity = this.close(fact.scheduledEventId);
    if (activity === undefined) return;
    const { agent, number, envelope } = activity;
    if (envelope.kind === 'act' || envelope.kind === 'arbitrate')
      yield cancelledReading(envelope, agent, number, usageField(fact));
  }

  private *readUpdate({ name, input }: HistoryFact & { kind: 'updateAccepted' }): Generator<Reading> {
    const by = { actor: 'caller', cause: this.lastOutcome ?? this.begun };
    if (name === RESOLVE_UPDATE) {
      const resolving = humanDecisionOf(input[0]);
      for (const event of resolving ? resolvedEvents(this.current, resolving) : []) yield { event, ...by };
    } else if (name === DISMISS_UPDATE) {
      for (const event of dismissalEvents(this.current, this.now)) yield { event, ...by };
    } else if (name === STOP_UPDATE) {
      for (const event of stopEvents(this.current, input[0])) yield { event, ...by };
      yield* this.readUnshownQuestions();
    } else if (name === ANSWER_UPDATE) {
      const answering = humanAnswerOf(input[0]);
      for (const event of answering === undefined ? [] : answerEvents(this.current, answering, this.now)) {
        yield { event, ...by };
      }
    }
  }

  private isGivenUp(step: string): boolean {
    return isClosed(this.current, step) || isStopped(this.current, step);
  }

  /** Reads the questions that never reach the memo, because a stop has arrived in the same workflow task. */
  private *readUnshownQuestions(): Generator<Reading> {
    const running = new Set([...this.open.values()].map(({ envelope }) => envelope.step));
    for (const [step, ended] of this.asked) {
      if (stepState(this.current, step).kind === 'scheduled' && !running.has(step) && this.isGivenUp(step))
        yield { event: questionAskedEvent(step, ended, undefined), actor: ended.agent, cause: ended.number };
    }
  }

  /** Reads the open questions and approval requests from the workflow's memo. */
  private *readMemo({ memo }: HistoryFact & { kind: 'memoUpserted' }): Generator<Reading> {
    if (!(ASKED_MEMO in memo)) return;
    const cause = this.lastOutcome ?? this.begun;
    for (const event of askedEvents(this.current, memo[ASKED_MEMO], (step) => this.asked.get(step))) {
      const ended = event.type === 'questionAsked' ? this.asked.get(event.step) : undefined;
      if (ended === undefined) yield { event, actor: 'task', cause };
      else yield { event, actor: ended.agent, cause: ended.number };
    }
  }

  private *readTimer(fact: HistoryFact & { kind: 'timerStarted' | 'timerFired' }): Generator<Reading> {
    if (fact.kind === 'timerStarted') {
      this.timers.set(fact.eventId, fact.summary);
      return;
    }
    const summary = this.timers.get(fact.startedEventId) ?? '';
    for (const event of timerEvents(this.current, summary)) yield { event, actor: 'task', cause: this.begun };
  }

  private *readMarker(
    fact: HistoryFact & { kind: 'localActivityCompleted' | 'localActivityFailed' },
  ): Generator<Reading> {
    if (fact.activityType === PASS_ACTIVITY) yield* this.readPass(fact);
    else if (fact.activityType !== DECIDE_ACTIVITY) yield* this.readLocal(fact);
    else if (fact.kind === 'localActivityCompleted') yield* this.readLocalDecision(fact.result);
  }

  /**
   * Reads the marker of a local activity's end. It gives two events, because history has no event for the
   * start.
   */
  private *readLocal(
    fact: HistoryFact & { kind: 'localActivityCompleted' | 'localActivityFailed' },
  ): Generator<Reading> {
    if (fact.activityType === PIN_ACTIVITY) {
      if (fact.kind === 'localActivityFailed' || !isRecord(fact.result)) return;
      const pinned = fact.result as unknown as PinOutcome;
      yield { event: { type: 'pinned', ...pinned }, actor: 'task', cause: this.begun };
      return;
    }
    if (fact.activityType === REMEMBER_ACTIVITY) {
      const event = rememberedEvent(this.current, fact);
      if (event !== undefined) yield { event, actor: 'task', cause: this.lastOutcome ?? this.begun };
      return;
    }
    const step = stepOfSummary(fact.summary);
    const agent = fact.activityType;
    const { policies } = this.current;
    // A user's workflow may also run local activities that are not Cadre agents.
    if (step === undefined) return;
    const isLocalAgent = Object.hasOwn(policies, agent) && policies[agent]?.local === true;
    if (!isLocalAgent) return;
    const number = this.count + 1;
    const envelope: Envelope = { root: '', step, kind: 'act', term: this.current.term, version: 1 };
    const event = requestedEvent(envelope, agent, undefined);
    if (event !== undefined) yield { event, actor: 'task', cause: this.causeOf(envelope) };
    if (fact.kind !== 'localActivityFailed') {
      yield* this.readActed(step, agent, actOutcome(fact.result), number);
      return;
    }
    // A local activity records its cancellation as a failure.
    const isCancelled = fact.failure.type === 'Cancelled';
    if (isCancelled) yield cancelledReading(envelope, agent, number);
    else yield* this.readActFailed(step, agent, fact, number);
  }

  private *readPass(
    fact: HistoryFact & { kind: 'localActivityCompleted' | 'localActivityFailed' },
  ): Generator<Reading> {
    const step = stepOfSummary(fact.summary) ?? RUN_STEP;
    const events =
      fact.kind === 'localActivityFailed'
        ? lostPassEvents(this.current, step, fact.failure)
        : passEvents(this.current, step, fact.result ?? {});
    for (const event of events) yield { event, actor: 'task', cause: this.lastOutcome ?? this.begun };
  }

  private *readEnd(fact: EndFact): Generator<Reading> {
    const cause = this.lastOutcome ?? this.begun;
    switch (fact.kind) {
      case 'workflowCompleted':
        for (const event of resultEvents(this.current)) {
          yield event.type === 'aggregated'
            ? { event, actor: event.by, cause: this.count }
            : { event, actor: 'task', cause };
        }
        yield { event: completedEvent(this.current), actor: 'task', cause: this.lastOutcome ?? cause };
        return;
      case 'workflowFailed':
        yield { event: { type: 'taskFailed', failure: fact.failure }, actor: 'task', cause };
        return;
      case 'workflowCancelled':
        yield { event: { type: 'taskCancelled' }, actor: 'task', cause: this.cancelRequested };
        return;
      case 'workflowTerminated':
        yield { event: { type: 'taskTerminated', how: fact.how }, actor: 'server', cause };
        return;
      case 'continuedAsNew':
        yield { event: { type: 'continuedAsNew' }, actor: 'task', cause };
    }
  }

  private close(scheduledEventId: number): ScheduledActivity | undefined {
    const activity = this.open.get(scheduledEventId);
    this.open.delete(scheduledEventId);
    return activity;
  }

  /**
   * Returns the number of the event that made the work possible. For a step, this is the latest completion
   * among its needs. For other work, it is the last outcome.
   */
  private causeOf({ kind, step }: Work): number | undefined {
    if (kind !== 'act') return kind === 'plan' ? this.begun : (this.lastOutcome ?? this.begun);
    const id = readBallotStep(step)?.step ?? step;
    const definition = planStep(this.current, id);
    const needs =
      definition === undefined
        ? []
        : [...stepNeeds(definition), ...callsOf(this.current, id).map((call) => call.id)];
    const assigned = this.assignedBy.get(id);
    const causes = [
      ...needs.flatMap((need) => this.completedBy.get(need) ?? []),
      ...(assigned === undefined ? [] : [assigned]),
    ];
    return causes.length === 0 ? this.begun : Math.max(...causes);
  }

  private remember(event: TaskEvent): void {
    const number = this.count;
    switch (event.type) {
      case 'taskStarted':
      case 'taskResumed':
      case 'planned':
        this.begun = number;
        return;
      case 'cancelRequested':
        this.cancelRequested = number;
        return;
      case 'stepCompleted':
        this.completedBy.set(event.step, number);
        this.lastOutcome = number;
        return;
      case 'assigned':
      case 'stepFellBack':
        this.assignedBy.set(event.step, number);
        return;
      case 'stepSuspended':
        for (const { id } of event.calls) this.assignedBy.set(id, number);
        return;
      case 'messageArrived':
      case 'messageRead':
      case 'stepRechecked':
      case 'continuedAsNew':
      case 'planFailed':
      case 'stepFailed':
      case 'stepCancelled':
      case 'stepStopped':
      case 'ballotCast':
      case 'ballotSpoiled':
      case 'voteTimedOut':
      case 'aggregated':
      case 'compensated':
      case 'compensationFailed':
      case 'compensationResolved':
      case 'lockAcquired':
      case 'approvalAnswered':
      case 'questionAnswered':
      case 'questionExpired':
      case 'stepParked':
      case 'stepResolved':
      case 'timeLimitReached':
        this.lastOutcome = number;
        return;
      case 'planRequested':
      case 'pinned':
      case 'rowsCounted':
      case 'notePosted':
      case 'noteIgnored':
      case 'messageIgnored':
      case 'messageRejected':
      case 'stepAdded':
      case 'queueRequested':
      case 'queued':
      case 'dequeued':
      case 'lockRequested':
      case 'lockRefused':
      case 'approvalRequested':
      case 'approvalTimedOut':
      case 'approvalWithdrawn':
      case 'questionAsked':
      case 'questionWithdrawn':
      case 'leaderWorkReturned':
      case 'assignRequested':
      case 'notAssigned':
      case 'assignFailed':
      case 'stepScheduled':
      case 'stepStarted':
      case 'stepRetried':
      case 'decisionsRecorded':
      case 'stepRefused':
      case 'ballotRefused':
      case 'stepHandedBack':
      case 'ballotRequested':
      case 'ballotWithdrawn':
      case 'arbitrationRequested':
      case 'arbitrationFailed':
      case 'voteDecided':
      case 'aggregateRequested':
      case 'aggregateFailed':
      case 'compensationScheduled':
      case 'compensationStarted':
      case 'compensationLate':
      case 'remembered':
      case 'rememberFailed':
      case 'saveResolved':
      case 'savesUndone':
      case 'taskCompleted':
      case 'taskFailed':
      case 'taskCancelled':
      case 'taskTerminated':
        return;
      default:
        assertNever(event);
    }
  }
}

/** Returns a step that workflow code added to its saga, from the request of the step's activity. */
function addedStep(id: string, agent: string, request: ActRequest): AgentStep {
  const { instruction, input, added = {} } = request;
  return { id, agent, instruction, ...omitUndefined({ input }), ...added };
}

/** Returns the event of a scheduled activity, or undefined if the activity changes no task. */
function requestedEvent(
  { kind, step, term, early }: Envelope,
  agent: string,
  request: unknown,
): TaskEvent | undefined {
  switch (kind) {
    case 'plan':
      return { type: 'planRequested', term };
    case 'assign':
      return { type: 'assignRequested', step, term };
    case 'arbitrate': {
      const why = (request as Partial<ArbitrateRequest> | undefined)?.why ?? 'noQuorum';
      return { type: 'arbitrationRequested', step, why, term };
    }
    case 'aggregate':
      return { type: 'aggregateRequested', term };
    case 'act': {
      const ballot = readBallotStep(step);
      if (ballot !== undefined) return { type: 'ballotRequested', ...ballot, agent, term };
      const { separatesAgents, flattensHandoffs } = (request ?? {}) as Partial<ActRequest>;
      return {
        type: 'stepScheduled',
        step,
        agent,
        term,
        ...omitUndefined({ separatesAgents, flattensHandoffs }),
      };
    }
    case 'undo': {
      const { outcome, undoes } = (request ?? {}) as Partial<CompensateRequest & ActRequest>;
      return {
        type: 'compensationScheduled',
        step,
        agent: undoneAgent(agent, request),
        outcome: outcome ?? undoes?.outcome ?? 'unknown',
        ...omitUndefined({ early }),
      };
    }
    case 'lock': {
      const { key } = (request ?? {}) as { key?: string };
      return { type: 'lockRequested', key: key ?? '' };
    }
    case 'lead':
      return undefined;
    default:
      return assertNever(kind);
  }
}

/** Returns the event of failed leader work or of a failed lock request. */
function failedEvent(
  { kind, step }: Envelope,
  failure: FailureInfo,
  { options }: TaskState,
): TaskEvent | undefined {
  switch (kind) {
    case 'plan':
      return { type: 'planFailed', failure };
    case 'assign':
      return { type: 'assignFailed', step, failure };
    case 'arbitrate':
      return { type: 'arbitrationFailed', step, failure };
    case 'aggregate':
      return { type: 'aggregateFailed', failure };
    case 'lock':
      return { type: 'lockRefused', key: options?.lock ?? '', failure };
    case 'act':
    case 'undo':
    case 'lead':
      return undefined;
    default:
      return assertNever(kind);
  }
}

/** Returns the agent that ran the step that the activity undoes. */
function undoneAgent(activityType: string, request: unknown): string {
  const { undoes } = (request ?? {}) as Partial<ActRequest>;
  return undoes?.agent ?? compensatingAgent(activityType);
}

/** Returns the event of a cancelled step, ballot or arbitration. */
function cancelledReading(
  { kind, step }: Envelope,
  agent: string,
  cause: number,
  usage: ReturnType<typeof usageField> = {},
): Reading {
  const ballot = kind === 'act' ? readBallotStep(step) : undefined;
  return ballot === undefined
    ? { event: { type: 'stepCancelled', step, ...usage }, actor: agent, cause }
    : { event: { type: 'ballotWithdrawn', ...ballot, agent, ...usage }, actor: agent, cause };
}

function actorOf({ kind }: Envelope, activityType: string, request: unknown): string {
  if (kind === 'act') return activityType;
  if (kind === 'undo') return undoneAgent(activityType, request);
  if (kind === 'lock') return 'task';
  if (kind !== 'plan') return 'leader';
  const { plan, task } = (request ?? {}) as Partial<PlanRequest>;
  return plan === undefined ? (task ?? 'planner') : 'caller';
}

function isLeaderWork(kind: Envelope['kind']): kind is LeaderWork {
  return LEADER_WORK.some((work) => work === kind);
}

function isPlanOutcome(result: unknown): result is PlanOutcome {
  return (
    isRecord(result) &&
    isRecord(result['plan']) &&
    Array.isArray(result['plan']['steps']) &&
    isRecord(result['policies'])
  );
}

function actOutcome(result: unknown): ActOutcome {
  return isRecord(result) && isRecord(result['output'])
    ? (result as unknown as ActOutcome)
    : { output: { value: null } };
}
