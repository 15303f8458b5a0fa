/** Builds the timeline of a saga from its log: the steps that ran, and then the compensations. */
import { idempotencyKey } from '../attempt/envelope';
import type { FailureInfo } from '../errors/failures';
import { assertNever } from '../values/json';
import {
  type StepKind,
  type StepOutcome,
  type StackEntry,
  findCompensation,
  isLate,
} from './compensation-stack';
import { TaskFold } from '../event-log/fold';
import { isStopped } from '../delegation/call-tree';
import { type TaskState, actorOf, planStep, stepState, rootOfStep } from '../event-log/state';
import type { LoggedTaskEvent } from '../event-log/projection';
import { omitUndefined } from '../values/omit-undefined';

/** A step that has started or waits for approval, or a compensation. */
export interface TimelineEntry {
  readonly direction: 'up' | 'down';
  readonly step: string;
  /** The agent of the step. For a vote, the number of voters. */
  readonly agent: string;
  readonly kind?: StepKind;
  /** Id of the step that called this one. */
  readonly calledBy?: string;
  readonly state:
    | 'waiting'
    | 'awaitingApproval'
    | 'asking'
    | 'running'
    | 'completed'
    | 'failed'
    | 'parked'
    | 'skipped'
    | 'cancelled'
    | 'undone';
  /** What is known about the step that is undone. */
  readonly outcome?: StepOutcome;
  /** Present for the undo of failed work in a running task. `late`: the task continued before the undo ended. */
  readonly timing?: 'early' | 'late';
  /** Number of attempts that history shows. History has no attempts of an activity that is still running. */
  readonly attempts: number;
  /**
   * In ms since 1970. Absent if the entry has not started, or started in an earlier execution that this one
   * resumes.
   */
  readonly startedAt?: number;
  readonly endedAt?: number;
  /** Idempotency key for calls to external services. Absent for a vote, a wait and the function `run`. */
  readonly key?: string;
  /** Failure of the last failed attempt. */
  readonly failure?: FailureInfo;
  /** Reason that a person gave for continuing without it. */
  readonly note?: string;
}

/** Steps (`up`) and compensations (`down`), each in the order of their starts. */
export interface SagaTimeline {
  readonly up: readonly TimelineEntry[];
  readonly down: readonly TimelineEntry[];
}

/** Returns the timeline of a log. The saga may still be running. */
export function sagaTimeline(events: Iterable<LoggedTaskEvent>): SagaTimeline {
  const builder = new TimelineBuilder();
  for (const event of events) builder.add(event);
  return builder.timeline();
}

type Change = Partial<Pick<TimelineEntry, 'state' | 'failure' | 'note' | 'endedAt' | 'timing'>>;

class TimelineBuilder {
  private readonly fold = new TaskFold();
  /** Entries by direction, step and agent. */
  private readonly known = new Map<string, TimelineEntry>();
  /** Number of attempts before the current schedule. A step may be scheduled more than once. */
  private readonly before = new Map<string, number>();
  /** Callers and calls that have not ended. They can be cancelled without an event. */
  private readonly open = new Set<string>();

  private get state(): TaskState {
    return this.fold.passing;
  }

  timeline(): SagaTimeline {
    const all = [...this.known.values()];
    return {
      up: all.filter(({ direction }) => direction === 'up'),
      down: all.filter(({ direction }) => direction === 'down'),
    };
  }

  add(event: LoggedTaskEvent): void {
    this.fold.next(event);
    this.apply(event);
    for (const step of this.open) {
      const { kind } = stepState(this.state, step);
      const isCancelled = kind === 'cancelled' || (kind === 'failed' && isStopped(this.state, step));
      if (kind === 'completed' || isCancelled) this.open.delete(step);
      if (!isCancelled) continue;
      const entry = this.known.get(keyOf({ direction: 'up', step, agent: this.actor(step) }));
      if (entry !== undefined) this.put({ ...entry, state: 'cancelled', endedAt: event.time });
    }
  }

  /** Starts the waits of a caller. The attempt of the caller continues later, and counts once. */
  private suspended({ step, calls, time }: LoggedTaskEvent & { type: 'stepSuspended' }): void {
    this.handedBack('up', step, this.actor(step));
    this.begin('up', step, this.actor(step), time, { state: 'running' });
    this.open.add(step);
    for (const { id } of calls) {
      this.open.add(id);
      if (stepState(this.state, id).kind === 'suspended')
        this.begin('up', id, this.actor(id), time, { state: 'running' });
    }
  }

  private apply(event: LoggedTaskEvent): void {
    const { time } = event;
    switch (event.type) {
      case 'taskResumed':
        if (event.number === 1) this.resumed();
        return;
      case 'stepSuspended':
        this.suspended(event);
        return;
      case 'approvalRequested':
        this.end('up', event.step, this.actor(event.step), { state: 'awaitingApproval' });
        return;
      case 'questionAsked':
        this.handedBack('up', event.step, event.agent);
        this.end('up', event.step, event.agent, { state: 'asking' });
        return;
      case 'stepRechecked':
      case 'approvalAnswered':
      case 'approvalWithdrawn':
      case 'questionAnswered':
      case 'questionExpired':
      case 'questionWithdrawn':
        this.end('up', event.step, this.actor(event.step), { state: 'waiting' });
        return;
      case 'stepScheduled':
        this.begin('up', event.step, event.agent, time, { state: 'running' });
        return;
      case 'ballotRequested':
        this.begin('up', event.step, this.actor(event.step), time, { state: 'running' });
        return;
      case 'stepStarted':
        this.attempt('up', event.step, event.actor, event.attempt);
        return;
      case 'stepHandedBack':
      case 'stepRefused':
        this.handedBack('up', event.step, event.actor);
        return;
      case 'stepFellBack':
        this.handedBack('up', event.step, event.from);
        this.handedOver(event.step, event.from, time);
        return;
      case 'stepCompleted':
        this.end('up', event.step, this.actor(event.step), { state: 'completed', endedAt: time });
        return;
      case 'stepFailed':
      case 'stepParked': {
        const state = event.type === 'stepFailed' ? 'failed' : 'parked';
        this.end('up', event.step, this.actor(event.step), { state, failure: event.failure, endedAt: time });
        return;
      }
      case 'stepResolved':
        this.resolved('up', event, this.actor(event.step));
        return;
      case 'stepStopped':
        this.open.add(event.step);
        return;
      case 'stepCancelled':
        this.end('up', event.step, this.actor(event.step), { state: 'cancelled', endedAt: time });
        return;
      case 'compensationScheduled':
        if (findCompensation(this.state, event)?.kind === 'failed') {
          this.beginTimedTry(event);
          return;
        }
        this.begin('down', event.step, event.agent, time, { state: 'running', outcome: event.outcome });
        this.markTiming(event);
        return;
      case 'compensationLate':
        this.markTiming(event);
        return;
      case 'compensationStarted':
        this.attempt('down', event.step, event.agent, event.attempt);
        return;
      case 'compensated':
        this.end('down', event.step, event.agent, { state: 'undone', endedAt: time });
        return;
      case 'compensationFailed':
        // A person may have decided during a timed try.
        if (event.timed && findCompensation(this.state, event)?.kind !== 'failed') return;
        this.end('down', event.step, event.agent, { state: 'failed', failure: event.failure, endedAt: time });
        return;
      case 'compensationResolved': {
        const failed = [...this.known.values()].find(
          ({ direction, step, state }) => direction === 'down' && step === event.step && state === 'failed',
        );
        if (failed !== undefined) this.resolved('down', event, failed.agent);
        return;
      }
      case 'taskStarted':
      case 'planRequested':
      case 'planned':
      case 'planFailed':
      case 'pinned':
      case 'messageArrived':
      case 'notePosted':
      case 'noteIgnored':
      case 'messageIgnored':
      case 'messageRead':
      case 'messageRejected':
      case 'rowsCounted':
      case 'stepAdded':
      case 'queueRequested':
      case 'queued':
      case 'dequeued':
      case 'lockRequested':
      case 'lockAcquired':
      case 'lockRefused':
      case 'approvalTimedOut':
      case 'leaderWorkReturned':
      case 'assignRequested':
      case 'assigned':
      case 'notAssigned':
      case 'assignFailed':
      case 'stepRetried':
      case 'decisionsRecorded':
      case 'ballotRefused':
      case 'ballotCast':
      case 'ballotSpoiled':
      case 'ballotWithdrawn':
      case 'voteTimedOut':
      case 'arbitrationRequested':
      case 'arbitrationFailed':
      case 'voteDecided':
      case 'aggregateRequested':
      case 'aggregated':
      case 'aggregateFailed':
      case 'remembered':
      case 'rememberFailed':
      case 'saveResolved':
      case 'savesUndone':
      case 'cancelRequested':
      case 'timeLimitReached':
      case 'continuedAsNew':
      case 'taskCompleted':
      case 'taskFailed':
      case 'taskCancelled':
      case 'taskTerminated':
        return;
      default:
        assertNever(event);
    }
  }

  /**
   * Adds the steps and compensations of the terminated execution that this one resumes. Their details are in
   * the log of that execution.
   */
  private resumed(): void {
    const { plan, compensations = [] } = this.state;
    for (const { id, call } of plan?.steps ?? []) {
      const now = stepState(this.state, id);
      if (now.kind === 'waiting' || (call?.spare && now.kind === 'cancelled')) continue;
      if (now.kind === 'suspended') this.open.add(id);
      const failure = 'failure' in now && now.failure !== undefined ? { failure: now.failure } : {};
      const skipped = now.kind === 'completed' && now.skipped !== undefined;
      const end = skipped ? { state: 'skipped' as const, note: now.skipped } : { state: STATES[now.kind] };
      this.put({ ...this.entryOf('up', id, this.actor(id)), ...end, ...failure });
    }
    for (const one of compensations) {
      const state = one.kind === 'retry' ? 'waiting' : one.kind;
      this.put({ ...this.entryOf('down', one.step, one.agent), state, outcome: one.outcome });
      this.markTiming(one);
    }
  }

  /** The compensation stays failed during a try on a timer, whose attempt adds to the earlier ones. */
  private beginTimedTry({ step, agent }: StackEntry): void {
    const entry = this.entryOf('down', step, agent);
    this.before.set(keyOf(entry), entry.attempts);
  }

  /** An undo may be late before it starts, and gets its entry only then. */
  private markTiming(entry: StackEntry): void {
    if (!findCompensation(this.state, entry)?.early) return;
    this.end('down', entry.step, entry.agent, { timing: isLate(this.state, entry) ? 'late' : 'early' });
  }

  private actor(step: string): string {
    const planned = planStep(this.state, step);
    return planned === undefined ? '' : actorOf(this.state, planned);
  }

  private entryOf(direction: TimelineEntry['direction'], step: string, agent: string): TimelineEntry {
    const known = this.known.get(keyOf({ direction, step, agent }));
    if (known !== undefined) return known;
    const planned = planStep(this.state, step);
    const kind = direction === 'up' ? planned?.kind : undefined;
    const act = direction === 'up' ? 'act' : 'undo';
    return {
      direction,
      step,
      agent,
      ...omitUndefined({ kind, calledBy: planned?.call?.by }),
      state: 'waiting',
      attempts: 0,
      ...((planned?.vote ?? planned?.wait ?? planned?.run) === undefined
        ? { key: idempotencyKey({ root: rootOfStep(this.state, step, agent), step, kind: act }) }
        : {}),
    };
  }

  private put(entry: TimelineEntry): void {
    this.known.set(keyOf(entry), entry);
  }

  private begin(
    direction: TimelineEntry['direction'],
    step: string,
    agent: string,
    time: number,
    now: Pick<TimelineEntry, 'state' | 'outcome'>,
  ): void {
    const entry = this.entryOf(direction, step, agent);
    // The log has no other event for a compensation that was handed back.
    if (direction === 'down' && entry.state === 'running') this.handedBack(direction, step, agent);
    this.before.set(keyOf(entry), this.entryOf(direction, step, agent).attempts);
    const { endedAt: _over, failure: _mended, ...kept } = this.entryOf(direction, step, agent);
    this.put({ startedAt: time, ...kept, ...now });
  }

  private attempt(direction: TimelineEntry['direction'], step: string, agent: string, attempt: number): void {
    const entry = this.entryOf(direction, step, agent);
    const attempts = (this.before.get(keyOf(entry)) ?? 0) + attempt;
    this.put({ ...entry, attempts });
  }

  /** Uncounts the last attempt, because a stopping worker interrupted it or a breaker refused it. */
  private handedBack(direction: TimelineEntry['direction'], step: string, agent: string): void {
    const entry = this.entryOf(direction, step, agent);
    this.put({ ...entry, state: 'waiting', attempts: Math.max(0, entry.attempts - 1) });
  }

  /**
   * Records that another agent took over the step of `agent`. If `agent` never tried the step, its entry is
   * removed.
   */
  private handedOver(step: string, agent: string, time: number): void {
    const entry = this.entryOf('up', step, agent);
    if (entry.attempts === 0) this.known.delete(keyOf(entry));
    else this.put({ ...entry, state: 'cancelled', endedAt: time });
  }

  private end(direction: TimelineEntry['direction'], step: string, agent: string, change: Change): void {
    this.put({ ...this.entryOf(direction, step, agent), ...change });
  }

  private resolved(
    direction: TimelineEntry['direction'],
    { step, how, note }: LoggedTaskEvent & { type: 'stepResolved' | 'compensationResolved' },
    agent: string,
  ): void {
    if (how === 'release') return;
    const state = ({ retry: 'waiting', accept: 'waiting', skip: 'skipped', fail: 'failed' } as const)[how];
    this.end(direction, step, agent, { state, ...(note === '' ? {} : { note }) });
  }
}

const STATES = {
  waiting: 'waiting',
  awaitingApproval: 'awaitingApproval',
  asking: 'asking',
  refused: 'waiting',
  suspended: 'running',
  scheduled: 'running',
  voting: 'running',
  arbitrating: 'running',
  completed: 'completed',
  failed: 'failed',
  parked: 'parked',
  cancelled: 'cancelled',
} as const;

function keyOf({ direction, step, agent }: Pick<TimelineEntry, 'direction' | 'step' | 'agent'>): string {
  return JSON.stringify([direction, step, agent]);
}
