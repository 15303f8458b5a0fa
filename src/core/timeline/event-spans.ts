/** Reads the spans that a task's events describe: everything except the calls of models and tools. */
import { waitsFor } from '../breaker/refusal';
import { callStep } from '../delegation/call-tree';
import { RUN_STEP } from '../delegation/types';
import type { FailureInfo } from '../errors/failures';
import { omitUndefined } from '../values/omit-undefined';
import type { SourceField } from '../source/error-source';
import type { ReturnReason } from '../event-log/event';
import { TaskFold } from '../event-log/fold';
import type { LoggedTaskEvent } from '../event-log/projection';
import { type TaskState, agentOf, planStep, policyOf, stepState } from '../event-log/state';
import { usageIn } from '../task/usage';
import { ballotStep } from '../task/vote';
import type { DraftSpan } from './span';
import { entryKey } from '../saga/compensation-stack';

type Outcome = DraftSpan['outcome'];
type Start = Pick<DraftSpan, 'kind' | 'name' | 'step' | 'agent'>;
type EventOf<Type> = LoggedTaskEvent & { readonly type: Type };
type Ending = LoggedTaskEvent & SourceField & { readonly failure?: FailureInfo };

/** Shorter waits for a worker are not shown, in ms. */
const QUEUE_MINIMUM = 1000;

/** The progress of a step through its attempts. */
interface Progress {
  /** Time at which the step was last scheduled. */
  scheduledAt: number;
  /** Attempts that have counted before that. */
  used: number;
  /** Number of the last attempt. */
  attempt: number;
  /** See `DraftSpan`. */
  offset: number;
}

export class EventSpans {
  readonly task: DraftSpan = { kind: 'task', name: 'task', outcome: 'running', children: [] };
  /** Spans of the steps, by step id. */
  readonly steps = new Map<string, DraftSpan>();
  private readonly fold = new TaskFold();
  /** Running spans other than steps, by a key that their last event knows. */
  private readonly running = new Map<string, DraftSpan>();
  private readonly progress = new Map<string, Progress>();
  /** Keys of the leader's spans, by the number of the request. Only its cause links returned work to a step. */
  private readonly requests = new Map<number | undefined, string>();
  /** Keys of the open decisions that have lost a leader. */
  private readonly interrupted = new Set<string>();

  get state(): TaskState {
    return this.fold.passing;
  }

  next(event: LoggedTaskEvent): void {
    this.fold.next(event);
    this.task.startedAt ??= event.time;
    this.readTask(event);
    this.readLeader(event);
    if (event.type === 'leaderWorkReturned') this.readLostLeader(event);
    this.readSteps(event);
    this.readAttempts(event);
    this.readWaits(event);
    this.readUndoWaits(event);
    this.readBallotsAndUndos(event);
  }

  private readTask(event: LoggedTaskEvent): void {
    const { type } = event;
    if (type === 'taskCompleted') this.endTask(event, 'completed');
    else if (type === 'taskFailed') this.endTask(event, 'failed');
    else if (type === 'taskCancelled' || type === 'taskTerminated') this.endTask(event, 'cancelled');
    else if (type === 'planned' && planStep(this.state, RUN_STEP)?.run) this.stepSpan(RUN_STEP, event.time);
    else if (type === 'taskResumed') this.readSnapshot(event);
  }

  /** Adds the steps that have ended in another task. Their times are unknown. */
  private readSnapshot(event: LoggedTaskEvent): void {
    for (const [id, now] of Object.entries(this.state.steps)) {
      if (now.kind !== 'completed' && now.kind !== 'failed') continue;
      const known = this.steps.get(id);
      if (known !== undefined && known.outcome !== 'running') continue;
      this.endStep(id, now.kind === 'failed' ? { ...event, failure: now.failure } : event, now.kind);
      const added = known === undefined ? this.steps.get(id) : undefined;
      delete added?.startedAt;
      delete added?.duration;
    }
  }

  private endTask(event: LoggedTaskEvent, outcome: Outcome): void {
    end(this.task, event, outcome);
    for (const span of [...this.steps.values(), ...this.running.values()])
      if (span.outcome === 'running') end(span, { time: event.time }, 'unfinished');
    this.running.clear();
  }

  private readLeader(event: LoggedTaskEvent): void {
    const { type } = event;
    const step = 'step' in event && typeof event.step === 'string' ? event.step : undefined;
    const key = `leader ${step ?? ''}`;
    const name = LEADER_STARTS[type];
    if (name !== undefined) this.requests.set(event.number, key);
    if (name !== undefined && !this.running.has(key)) {
      const parent = step === undefined ? this.task : this.stepSpan(step, event.time);
      this.begin(key, parent, event.time, { kind: 'leader', name, ...omitUndefined({ step }) });
    }
    const outcome = LEADER_ENDS[type];
    if (outcome === 'completed') this.noteSuccessor(key, event);
    if (outcome !== undefined) this.finish(key, event, outcome, true);
  }

  /** Ends the span of a lost leader. The repeated request starts the span of its successor. */
  private readLostLeader(event: EventOf<'leaderWorkReturned'>): void {
    const key = this.requests.get(event.cause);
    const message = LEADER_LOSSES[event.why];
    if (key === undefined || message === undefined) return;
    this.finish(key, { ...event, failure: { type: event.why, message } }, 'failed');
    this.interrupted.add(key);
  }

  private noteSuccessor(key: string, decision: LoggedTaskEvent): void {
    const wasInterrupted = this.interrupted.delete(key);
    const span = this.running.get(key);
    if (!wasInterrupted || span === undefined) return;
    const term = readTerm(decision);
    span.note = term === 0 ? 'decided by the next leader' : `decided by the next leader, in term ${term}`;
  }

  private readSteps(event: LoggedTaskEvent): void {
    if (event.type === 'stepSuspended') {
      this.stepSpan(event.step, event.time);
      for (const { id, wait } of event.calls) if (wait !== undefined) this.stepSpan(id, event.time);
    } else if (event.type === 'stepScheduled') {
      const span = this.stepSpan(event.step, event.time);
      reopen(span);
      span.agent = event.agent;
      span.startedAt ??= event.time;
    } else if (event.type === 'stepCompleted' || event.type === 'voteDecided')
      this.endStep(event.step, event, 'completed');
    else if (event.type === 'stepFailed' || event.type === 'stepParked')
      this.endStep(event.step, event, 'failed');
    else if (event.type === 'stepCancelled') this.endStep(event.step, event, 'cancelled');
    else if (event.type === 'stepStopped' && stepState(this.state, event.step).kind === 'failed')
      this.endStep(event.step, event, 'cancelled');
    else if (event.type === 'stepResolved') {
      if (event.how === 'retry' || event.how === 'accept') reopen(this.stepSpan(event.step, event.time));
      else this.endStep(event.step, event, event.how === 'skip' ? 'completed' : 'failed');
    } else if (event.type === 'approvalAnswered' || event.type === 'approvalTimedOut') {
      const now = stepState(this.state, event.step);
      if (now.kind === 'failed') this.endStep(event.step, { ...event, failure: now.failure }, 'failed');
    }
  }

  private endStep(step: string, event: Ending, outcome: Outcome): void {
    end(this.stepSpan(step, event.time), event, outcome);
    this.finish(`attempt ${step}`, event, outcome);
    this.finish(`wait ${step}`, { time: event.time }, outcome === 'cancelled' ? outcome : 'completed');
    this.progress.delete(step);
  }

  private readAttempts(event: LoggedTaskEvent): void {
    if (event.type === 'stepScheduled') this.schedule(event);
    else if (event.type === 'stepStarted') this.start(event);
    else if (event.type === 'stepRetried') this.retry(event);
    else if (event.type === 'stepSuspended' || event.type === 'questionAsked')
      this.finish(`attempt ${event.step}`, event, 'completed');
    else if (event.type === 'stepHandedBack') this.handBack(event);
    else if (event.type === 'stepRefused' || event.type === 'stepFellBack')
      this.finish(`attempt ${event.step}`, event, 'unfinished');
  }

  private schedule({ step, agent, time }: EventOf<'stepScheduled'>): void {
    const { attempt = 1, offset = 0 } = this.progress.get(step) ?? {};
    this.progress.set(step, { scheduledAt: time, used: attempt - 1, attempt, offset });
    // Rows, local steps and running steps have no event for the start.
    const span = this.begin(`attempt ${step}`, this.stepSpan(step, time), time, {
      kind: 'attempt',
      name: '',
      step,
      agent,
    });
    span.attempts = [attempt, Infinity];
    span.offset = offset;
  }

  /** After progress, the worker counts the attempts from 1 again, unless the user has limited them. */
  private handBack(event: EventOf<'stepHandedBack'>): void {
    const { step, progressed } = event;
    const [span, progress] = [this.running.get(`attempt ${step}`), this.progress.get(step)];
    this.finish(`attempt ${step}`, event, 'unfinished');
    if (!progressed || span?.agent === undefined || progress === undefined) return;
    if (policyOf(this.state, span.agent)?.perCall?.includes('maximumAttempts'))
      progress.offset = progress.attempt - 1;
  }

  /** History has only the last failure of the earlier attempts, so they share one span. */
  private retry(event: EventOf<'stepRetried'>): void {
    const { step, time, attempts } = event;
    const [span, progress] = [this.running.get(`attempt ${step}`), this.progress.get(step)];
    if (span === undefined || progress === undefined) return;
    span.attempts = [progress.used + 1, progress.used + attempts];
    this.finish(`attempt ${step}`, event, 'failed');
    const next = { kind: 'attempt', name: '', step, ...omitUndefined({ agent: span.agent }) } as const;
    this.begin(`attempt ${step}`, this.stepSpan(step, time), time, next).offset = progress.offset;
  }

  private start({ step, time, attempt }: EventOf<'stepStarted'>): void {
    const [span, progress] = [this.running.get(`attempt ${step}`), this.progress.get(step)];
    if (span === undefined || progress === undefined) return;
    progress.attempt = progress.used + attempt;
    span.attempts = [progress.attempt, progress.attempt];
    span.startedAt = time;
    if (attempt > 1 || time - progress.scheduledAt < QUEUE_MINIMUM) return;
    const queued = { kind: 'wait', name: 'wait for a worker', step } as const;
    end(add(this.stepSpan(step, time), progress.scheduledAt, queued), { time }, 'completed');
  }

  private readWaits(event: LoggedTaskEvent): void {
    const { type, time } = event;
    if (type === 'queued' || type === 'dequeued') this.finish('queue', { time }, 'completed');
    if (type === 'queued')
      this.begin('queue', this.task, time, { kind: 'wait', name: `wait for the task ${event.behind}` });
    if (type === 'lockRequested')
      this.begin('lock', this.task, time, { kind: 'wait', name: `wait for the lock ${event.key}` });
    if (type === 'lockAcquired') this.finish('lock', event, 'completed');
    if (type === 'lockRefused') this.finish('lock', event, 'failed');
    if (!('step' in event) || typeof event.step !== 'string') return;
    const { step } = event;
    const outcome = WAIT_ENDS[type];
    if (outcome !== undefined) this.finish(`wait ${step}`, { time }, outcome);
    const subject = type === 'stepRefused' ? waitsFor(event) : WAIT_STARTS[type];
    if (subject !== undefined)
      this.begin(`wait ${step}`, this.stepSpan(step, time), time, {
        kind: 'wait',
        name: `wait for ${subject}`,
        step,
      });
  }

  /** A failed undo waits on its own, because a replacement may run or ask in the same step. */
  private readUndoWaits(event: LoggedTaskEvent): void {
    const { type, time } = event;
    if (type === 'compensated') this.finish(`decision ${entryKey(event)}`, { time }, 'completed');
    else if (type === 'compensationFailed' && !event.timed) {
      const { step } = event;
      const start = { kind: 'wait', name: 'wait for a decision', step } as const;
      this.begin(`decision ${entryKey(event)}`, this.stepSpan(step, time), time, start);
    } else if (type === 'compensationResolved') {
      for (const undo of this.state.compensations ?? [])
        if (undo.kind !== 'failed') this.finish(`decision ${entryKey(undo)}`, { time }, 'completed');
    }
  }

  private readBallotsAndUndos(event: LoggedTaskEvent): void {
    const { type, time } = event;
    if ('voter' in event) {
      const { step, voter, agent } = event;
      const key = `ballot ${ballotStep(step, voter)}`;
      if (type === 'ballotRequested' && !this.running.has(key))
        this.begin(key, this.stepSpan(step, time), time, {
          kind: 'ballot',
          name: `ballot ${voter}`,
          step,
          agent,
        });
      if (type === 'ballotCast') this.finish(key, event, 'completed', true);
      if (type === 'ballotSpoiled') this.finish(key, event, 'failed', true);
      if (type === 'ballotWithdrawn') this.finish(key, event, 'cancelled');
    } else if (type === 'compensationScheduled') {
      const { step, agent } = event;
      const key = `undo ${agent} ${step}`;
      if (!this.running.has(key))
        this.begin(key, this.task, time, { kind: 'undo', name: `undo ${step}`, step, agent });
    } else if (type === 'compensated' || type === 'compensationFailed')
      this.finish(
        `undo ${event.agent} ${event.step}`,
        event,
        type === 'compensated' ? 'completed' : 'failed',
        true,
      );
  }

  /** Returns the span of a step. The first use starts it below its caller. */
  private stepSpan(step: string, time: number): DraftSpan {
    const known = this.steps.get(step);
    if (known !== undefined) return known;
    const call = callStep(this.state, step);
    const planned = call ?? planStep(this.state, step);
    const parent = call?.call === undefined ? this.task : this.stepSpan(call.call.by, time);
    const span = add(
      parent,
      time,
      planned?.wait === undefined
        ? {
            kind: 'step',
            name: step,
            step,
            ...omitUndefined({ agent: planned && agentOf(this.state, planned) }),
          }
        : {
            kind: 'wait',
            name: `${planned.wait.message === undefined ? 'sleep' : 'wait for'} ${planned.instruction}`,
            step,
          },
    );
    this.steps.set(step, span);
    return span;
  }

  private begin(key: string, parent: DraftSpan, time: number, start: Start): DraftSpan {
    this.finish(key, { time }, 'unfinished');
    const span = add(parent, time, start);
    this.running.set(key, span);
    return span;
  }

  /** `hasUsage`: the usage in `event` belongs to this span. */
  private finish(key: string, event: Ending | { time: number }, outcome: Outcome, hasUsage = false): void {
    const span = this.running.get(key);
    if (span === undefined) return;
    this.running.delete(key);
    end(span, event, outcome);
    const usage = hasUsage && 'type' in event ? usageIn(event) : undefined;
    if (usage !== undefined) span.usage = usage;
  }
}

type ByType<Value> = Partial<Record<LoggedTaskEvent['type'], Value>>;

const LEADER_STARTS: ByType<string> = {
  planRequested: 'plan',
  assignRequested: 'look for another agent',
  arbitrationRequested: 'decide the vote',
  aggregateRequested: 'collect the result',
};
const LEADER_ENDS: ByType<Outcome> = {
  planned: 'completed',
  assigned: 'completed',
  notAssigned: 'completed',
  voteDecided: 'completed',
  aggregated: 'completed',
  planFailed: 'failed',
  assignFailed: 'failed',
  arbitrationFailed: 'failed',
  aggregateFailed: 'failed',
};
/** A refusal or a hand-back is no loss: the same leader may only have waited, for example for a breaker or a store. */
const LEADER_LOSSES: Partial<Record<ReturnReason, string>> = {
  heartbeatLost: 'the leader was lost',
  staleTerm: 'the leader was replaced',
};
const WAIT_STARTS: ByType<string> = {
  approvalRequested: 'an approval',
  questionAsked: 'an answer',
  stepParked: 'a decision',
};
const WAIT_ENDS: ByType<Outcome> = {
  approvalAnswered: 'completed',
  questionAnswered: 'completed',
  stepResolved: 'completed',
  stepScheduled: 'completed',
  approvalTimedOut: 'unfinished',
  questionExpired: 'unfinished',
  approvalWithdrawn: 'cancelled',
  questionWithdrawn: 'cancelled',
};

/** Returns the leader term of a decision, which is 0 without an election. */
function readTerm(decision: LoggedTaskEvent): number {
  if (decision.type === 'voteDecided') return decision.outcome.term;
  return 'term' in decision ? decision.term : 0;
}

function add(parent: DraftSpan, startedAt: number, start: Start): DraftSpan {
  const span: DraftSpan = { ...start, outcome: 'running', startedAt, children: [] };
  parent.children.push(span);
  return span;
}

function end(
  span: DraftSpan,
  { time, failure, source }: SourceField & { readonly time: number; readonly failure?: FailureInfo },
  outcome: Outcome,
): void {
  // A person may confirm a failure, which keeps its error.
  if (outcome !== 'failed' || failure !== undefined) reopen(span);
  const duration = Math.max(0, time - (span.startedAt ?? time));
  Object.assign(span, { outcome, duration }, omitUndefined({ error: failure?.message, source }));
}

function reopen(span: DraftSpan): void {
  span.outcome = 'running';
  delete span.duration;
  delete span.error;
  delete span.source;
}
