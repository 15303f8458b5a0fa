/**
 * Explains the result of a step: the events that led to it, back to the goal. Each logged event has one
 * cause. For a step, this file also finds its inputs, decisions and votes.
 *
 * 1. An event only follows from earlier events, so there are no cycles.
 * 2. Each event appears once, at its first occurrence.
 */
import { assertNever } from '../values/json';
import { type Plan, type Step, finalSteps, stepNeeds } from '../task/plan';
import type { TaskEvent, TaskEventType } from './event';
import type { LoggedTaskEvent } from './projection';
import { RUN_STEP } from '../delegation/types';
import type { StackEntry } from '../saga/compensation-stack';

/** An event and the events that led to it. */
export interface Reason {
  readonly event: LoggedTaskEvent;
  /**
   * Numbers of the events that led directly to this one, latest first. Each has its own {@link Reason}. Empty
   * for the first event.
   */
  readonly because: readonly number[];
  /** Distance from the first reason in the list, in events. 0 for the first reason. */
  readonly depth: number;
}

/**
 * Returns the events that led to the latest result of `step`: its output, failure or compensation. Without
 * `step`, returns those that led to the state of the task. The causes of an event follow it, latest first.
 * The list is empty if the log has no such step.
 */
export function whyOf(events: Iterable<LoggedTaskEvent>, step?: string): Reason[] {
  const causes = new Causes(events);
  const last = step === undefined ? causes.lastOfTask() : causes.lastOf(step);
  const reasons: Reason[] = [];
  const told = new Set<number>();
  const open = last === undefined ? [] : [{ event: last, depth: 0 }];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const { event, depth } = next;
    if (told.has(event.number)) continue;
    told.add(event.number);
    const because = causes.of(event);
    reasons.push({ event, because: because.map(({ number }) => number), depth });
    for (const cause of because.toReversed()) open.push({ event: cause, depth: depth + 1 });
  }
  return reasons;
}

/** The events of a log and the causes of each event. */
class Causes {
  private readonly all = new Map<number, LoggedTaskEvent>();
  private readonly ofTask: LoggedTaskEvent[] = [];
  private readonly bySteps = new Map<string, LoggedTaskEvent[]>();
  private readonly needs = new Map<string, readonly string[]>();
  private readonly breaks: LoggedTaskEvent[] = [];
  /** The caller of each call, and the event that made the call, by step id. */
  private readonly calls = new Map<string, { readonly by: string; readonly event: LoggedTaskEvent }>();
  /** Number of the event that delivered the result of a call, by step id. */
  private readonly deliveredAt = new Map<string, number>();
  private readonly messages = new Map<string, LoggedTaskEvent>();
  private plan: Plan | undefined;

  constructor(events: Iterable<LoggedTaskEvent>) {
    for (const event of events) {
      this.all.set(event.number, event);
      this.learn(event);
      const step = stepOf(event);
      if (step === undefined) this.ofTask.push(event);
      else if (this.bySteps.get(step)?.push(event) === undefined) this.bySteps.set(step, [event]);
    }
  }

  /**
   * Returns the last event that determines the step's state. For a step that has not started, returns the
   * event of its call or its plan.
   */
  lastOf(step: string): LoggedTaskEvent | undefined {
    const all = this.bySteps.get(step) ?? [];
    // The late undo of a replaced agent may end after the work of its replacement.
    const events = all.filter((one) => !this.isAboutReplacedWork(one));
    return (
      events.findLast((one) => !isIntermediate(one) && !('voter' in one)) ??
      events.findLast((one) => !isIntermediate(one)) ??
      this.calls.get(step)?.event ??
      (this.needs.has(step) ? this.beginning(Infinity) : undefined)
    );
  }

  /** Returns the last event that determines the task's state. */
  lastOfTask(): LoggedTaskEvent | undefined {
    const last = this.ofTask.findLast((one) => !isIntermediate(one) && !MESSAGES.includes(one.type));
    const ofFunction = this.plan?.steps[0]?.run && this.lastOf(RUN_STEP);
    return ofFunction && ofFunction.number > (last?.number ?? 0) ? ofFunction : last;
  }

  /** Returns the events that led directly to `event`, latest first. */
  of(event: LoggedTaskEvent): LoggedTaskEvent[] {
    const seen = new Set<LoggedTaskEvent>();
    const open = this.direct(event);
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      // A cause must be earlier than its effect.
      if (next.number >= event.number || seen.has(next)) continue;
      seen.add(next);
      if (isIntermediate(next)) open.push(...this.direct(next));
    }
    return [...seen].filter((one) => !isIntermediate(one)).sort((a, b) => b.number - a.number);
  }

  /**
   * Returns the specific causes of an event. If there are none, returns its logged cause, which is only the
   * last event that it waited for.
   */
  private direct(event: LoggedTaskEvent): LoggedTaskEvent[] {
    const cause = event.cause === undefined ? undefined : this.all.get(event.cause);
    const named = this.named(event).filter((one) => one !== undefined);
    const alone = named.length === 0 || WITH_CAUSE.includes(event.type);
    return cause === undefined || !alone ? named : [...named, cause];
  }

  private named(event: LoggedTaskEvent): (LoggedTaskEvent | undefined)[] {
    const { number } = event;
    switch (event.type) {
      case 'stepScheduled':
      case 'ballotRequested':
        return [
          ...this.readiness(event.step, number),
          ...this.newResults(event.step, number),
          this.last(event.step, ['compensated', 'compensationLate'], number),
          this.last(event.step, ['approvalAnswered'], number),
          this.last(event.step, ['questionAnswered', 'questionExpired'], number),
        ];
      case 'approvalRequested':
        return this.readiness(event.step, number);
      case 'approvalAnswered':
      case 'approvalTimedOut':
        return [this.last(event.step, ['approvalRequested'], number)];
      case 'questionAsked':
        return [this.last(event.step, ['stepScheduled'], number)];
      case 'questionAnswered':
      case 'questionExpired':
        return [this.last(event.step, ['questionAsked'], number)];
      case 'stepCompleted':
        return [
          this.last(event.step, ['decisionsRecorded'], number),
          this.last(event.step, ['messageRead'], number),
          ...this.withoutActivity(event.step, number),
          this.last(event.step, ['voteDecided'], number),
        ];
      case 'voteDecided':
      case 'arbitrationFailed':
        return [this.last(event.step, ['arbitrationRequested'], number), ...this.ballots(event.step, number)];
      case 'assigned':
      case 'notAssigned':
      case 'stepResolved':
        return [this.last(event.step, ['stepFailed', 'stepParked'], number)];
      case 'stepFailed':
      case 'stepParked':
        return [this.last(event.step, BEFORE_FAILURE, number), ...this.withoutActivity(event.step, number)];
      case 'stepSuspended':
        return [
          ...event.delivered.map(({ step }) => this.last(step, RESULTS, number)),
          this.last(event.step, ['stepScheduled', 'stepSuspended'], number) ?? this.beginning(number),
        ];
      case 'rowsCounted':
        return [this.last(event.step, ['stepScheduled', 'compensationScheduled'], number)];
      case 'stepRechecked':
        return [this.last(event.step, ['stepParked'], number)];
      case 'messageRead':
      case 'messageRejected':
        return [this.messages.get(event.id), this.calls.get(event.step)?.event];
      case 'stepCancelled':
        return [
          this.last(event.step, ['stepStopped'], number) ??
            this.endOfCaller(event.step, number) ??
            this.breaks.findLast((one) => one.number < number),
        ];
      case 'compensationScheduled':
        return [this.last(event.step, OUTCOMES, this.findTakeover(event)?.number ?? number)];
      case 'compensationLate':
        return [this.last(event.step, ['compensationScheduled'], number)];
      case 'compensationResolved':
        return [this.last(event.step, ['compensationFailed'], number)];
      case 'aggregated':
        return this.finals(number);
      case 'taskCompleted':
        return [
          ...this.undoneReplacements(number),
          ...(this.ofTask.some(({ type }) => type === 'aggregated') ? [] : this.finals(number)),
        ];
      case 'taskStarted':
      case 'taskResumed':
      case 'planRequested':
      case 'planned':
      case 'planFailed':
      case 'pinned':
      case 'messageArrived':
      case 'notePosted':
      case 'noteIgnored':
      case 'messageIgnored':
      case 'stepAdded':
      case 'queueRequested':
      case 'queued':
      case 'dequeued':
      case 'lockRequested':
      case 'lockAcquired':
      case 'lockRefused':
      case 'approvalWithdrawn':
      case 'questionWithdrawn':
      case 'leaderWorkReturned':
      case 'assignRequested':
      case 'assignFailed':
      case 'stepStarted':
      case 'stepRetried':
      case 'decisionsRecorded':
      case 'stepRefused':
      case 'stepFellBack':
      case 'ballotRefused':
      case 'stepHandedBack':
      case 'ballotCast':
      case 'ballotSpoiled':
      case 'ballotWithdrawn':
      case 'voteTimedOut':
      case 'arbitrationRequested':
      case 'aggregateRequested':
      case 'aggregateFailed':
      case 'compensationStarted':
      case 'compensated':
      case 'compensationFailed':
      case 'remembered':
      case 'rememberFailed':
      case 'saveResolved':
      case 'savesUndone':
      case 'cancelRequested':
      case 'stepStopped':
      case 'timeLimitReached':
      case 'continuedAsNew':
      case 'taskFailed':
      case 'taskCancelled':
      case 'taskTerminated':
        return [];
      default:
        return assertNever(event);
    }
  }

  /** Returns what a step waited for: the outputs that it needs, the assignment of its agent, and its plan. */
  private readiness(step: string, number: number): (LoggedTaskEvent | undefined)[] {
    const needed = (this.needs.get(step) ?? []).map((need) => this.last(need, ['stepCompleted'], number));
    return [
      ...needed,
      this.last(step, ['assigned', 'stepFellBack'], number),
      this.last(step, ['stepResolved'], number),
      this.last(step, ['stepAdded'], number) ?? this.calls.get(step)?.event ?? this.beginning(number),
    ];
  }

  /** Returns the results of calls that `caller` had not received before the event `number`. */
  private newResults(caller: string, number: number): (LoggedTaskEvent | undefined)[] {
    const results: (LoggedTaskEvent | undefined)[] = [];
    for (const [id, { by }] of this.calls) {
      if (by === caller && (this.deliveredAt.get(id) ?? Infinity) > number)
        results.push(this.last(id, RESULTS, number));
    }
    return results;
  }

  /** Returns the causes of the end of a wait or of a task's function. Neither is ever scheduled. */
  private withoutActivity(step: string, number: number): (LoggedTaskEvent | undefined)[] {
    if (this.last(step, ['stepScheduled'], number) !== undefined) return [];
    return [
      this.calls.get(step)?.event,
      this.last(step, ['stepSuspended'], number),
      ...this.newResults(step, number),
    ];
  }

  /** Returns the end of the nearest caller above `step` that has ended. It cancels the open calls. */
  private endOfCaller(step: string, number: number): LoggedTaskEvent | undefined {
    const by = this.calls.get(step)?.by;
    return by === undefined ? undefined : (this.last(by, RESULTS, number) ?? this.endOfCaller(by, number));
  }

  /** Returns the event of the plan, or the first event of the log. */
  private beginning(number: number): LoggedTaskEvent | undefined {
    return this.ofTask.findLast((one) => one.type === 'planned' && one.number < number) ?? this.ofTask[0];
  }

  private ballots(step: string, number: number): LoggedTaskEvent[] {
    const events = this.bySteps.get(step) ?? [];
    return events.filter((one) => BALLOTS.includes(one.type) && one.number < number);
  }

  /** Returns the first start of the agent that has taken over before this event of a compensation. */
  private findTakeover({ step, agent, number }: LoggedTaskEvent & StackEntry): LoggedTaskEvent | undefined {
    const starts = (this.bySteps.get(step) ?? []).filter(
      (one) => one.type === 'stepScheduled' && one.number < number,
    );
    const own = starts.findLastIndex((one) => 'agent' in one && one.agent === agent);
    return own < 0 ? undefined : starts[own + 1];
  }

  private isAboutReplacedWork(event: LoggedTaskEvent): boolean {
    if (event.type === 'compensationResolved') {
      const failed = this.last(event.step, ['compensationFailed'], event.number);
      return failed !== undefined && this.isAboutReplacedWork(failed);
    }
    if (!event.type.startsWith('compensat') || !('agent' in event)) return false;
    const events = this.bySteps.get(stepOf(event) ?? '') ?? [];
    const agents = events.flatMap((one) => (one.type === 'stepScheduled' ? [one.agent] : []));
    return agents.some((agent) => agent === event.agent) && agents.at(-1) !== event.agent;
  }

  /** Returns the undos of replaced agents. A task completes only after them. */
  private undoneReplacements(number: number): LoggedTaskEvent[] {
    return [...this.bySteps].flatMap(([step, events]) => {
      const replacement = this.last(step, ['assigned', 'stepFellBack'], number);
      if (replacement === undefined || !('agent' in replacement)) return [];
      return events.filter((one) => one.type === 'compensated' && one.agent !== replacement.agent);
    });
  }

  private finals(number: number): (LoggedTaskEvent | undefined)[] {
    const steps = this.plan === undefined ? [] : finalSteps(this.plan);
    return steps.map(({ id }) => this.last(id, ['stepCompleted'], number));
  }

  /** Returns the step's latest event of one of these types before `number`. */
  private last(step: string, types: readonly TaskEventType[], number: number): LoggedTaskEvent | undefined {
    const events = this.bySteps.get(step) ?? [];
    return events.findLast((one) => one.number < number && types.includes(one.type));
  }

  private learn(event: LoggedTaskEvent): void {
    if (event.type === 'planned') this.plan = event.plan;
    if (event.type === 'taskResumed') this.plan = event.snapshot.plan ?? this.plan;
    if (BREAKS.includes(event.type)) this.breaks.push(event);
    const added = event.type === 'stepAdded' ? [event.step] : [];
    const planned = event.type === 'planned' || event.type === 'taskResumed' ? this.plan?.steps : [];
    for (const step of [...added, ...(planned ?? [])]) this.needs.set(step.id, stepNeeds(step));
    if (event.type === 'messageArrived') this.messages.set(event.id, event);
    if (event.type === 'taskResumed' && !isIntermediate(event)) this.learnCalls(planned ?? [], event);
    if (event.type !== 'stepSuspended') return;
    this.learnCalls(event.calls, event);
    for (const { step } of event.delivered)
      if (!this.deliveredAt.has(step)) this.deliveredAt.set(step, event.number);
  }

  private learnCalls(steps: readonly Step[], event: LoggedTaskEvent): void {
    for (const { id, call } of steps) if (call !== undefined) this.calls.set(id, { by: call.by, event });
  }
}

/** Returns the id of the step that an event is about, or undefined if it is about the task. */
function stepOf(event: TaskEvent): string | undefined {
  if (!('step' in event)) return undefined;
  return typeof event.step === 'string' ? event.step : event.step.id;
}

/**
 * Returns true for an event that only reports a request or progress. The list shows the causes of such an
 * event instead.
 */
function isIntermediate(event: LoggedTaskEvent): boolean {
  const { type, cause } = event;
  if (type === 'stepSuspended') return event.calls.length === 0;
  return PASSING.includes(type) || (type === 'taskResumed' && cause !== undefined);
}

const PASSING: readonly TaskEventType[] = [
  'planRequested',
  'pinned',
  'lockRequested',
  'leaderWorkReturned',
  'assignRequested',
  'aggregateRequested',
  'stepStarted',
  'stepRetried',
  'compensationStarted',
  'remembered',
  'rememberFailed',
  'saveResolved',
  'savesUndone',
  'continuedAsNew',
];
/** Event types that follow from their logged cause in addition to their specific causes. */
const WITH_CAUSE: readonly TaskEventType[] = [
  'stepCompleted',
  'stepCancelled',
  'compensationScheduled',
  'taskCompleted',
];
/** Event types that can lead to a step's failure. The latest one counts. */
const BEFORE_FAILURE: readonly TaskEventType[] = [
  'stepScheduled',
  'approvalAnswered',
  'approvalTimedOut',
  'ballotSpoiled',
  'arbitrationFailed',
];
const BALLOTS: readonly TaskEventType[] = ['ballotCast', 'ballotSpoiled'];
const MESSAGES: readonly TaskEventType[] = ['messageArrived', 'messageIgnored'];
const RESULTS: readonly TaskEventType[] = ['stepCompleted', 'stepFailed', 'stepCancelled', 'stepStopped'];
const OUTCOMES: readonly TaskEventType[] = [...RESULTS, 'stepScheduled'];
/** Event types that cancel steps running at the same time. */
const BREAKS: readonly TaskEventType[] = ['cancelRequested', 'timeLimitReached', 'stepFailed'];
