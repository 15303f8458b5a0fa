/** Runs one schedule: starts a worker, applies the faults, and replaces each worker that crashes. */
import { ApplicationFailure } from '@temporalio/common';
import type { LocalOutcome } from '../../activities/local-run/local-run';
import { waitOverEvents } from '../../core/delegation/waits';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError, type FailureInfo } from '../../core/errors/failures';
import type { TaskEvent } from '../../core/event-log/event';
import type { Step } from '../../core/task/plan';
import { MemoryLedger } from '../../storage/ledger/memory-ledger';
import { MemoryArtifacts } from '../memory-artifacts';
import type { LocalTask } from '../local-task/local-task';
import { memoryAccounts } from '../local-task/memory-accounts';
import type { MemoryRecord } from '../local-task/memory-record';
import { CrashingWorker, type Surroundings } from './crashing-worker';
import { timersUntil } from './early-timers';
import type { ModelAnswers } from './model-answers';
import {
  type Call,
  type FaultKind,
  type Place,
  type Point,
  type Schedule,
  APPROVAL,
  LIMIT,
  TIMER,
  faultsAt,
} from './schedule';
import { answerTimer, timerEvents } from '../../core/task/human-input';

/** An entry in the story of a schedule. */
export type Happening =
  | { readonly kind: FaultKind; readonly point: Point }
  /** An agent has started again, after a crash ended its attempt. */
  | { readonly kind: 'repeat'; readonly place: Place }
  | { readonly kind: 'undo'; readonly place: Place };

/** Retries have no pauses, so unlimited attempts would block the process. */
const ATTEMPTS_MAXIMUM = 100;
/** A crash uses up an attempt and the reservation of a call, so a correct team can fail with these types. */
const LIMITS: readonly string[] = ['WorkerLost', 'BudgetReached', 'TimeLimitReached'];

export class ScheduleRun implements Surroundings {
  readonly log: MemoryRecord;
  readonly artifacts = new MemoryArtifacts();
  readonly ledger = new MemoryLedger();
  readonly accounts = memoryAccounts();
  readonly story: Happening[] = [];
  /** The points after the last fault. */
  readonly points: Point[] = [];
  /** The first error of each compensation, by step. */
  readonly undoErrors = new Map<string, FailureInfo>();
  readonly earlyTimers = new Set<string>();
  private readonly calls = new Map<string, Call>();
  /** A timer leads to another branch in each race, so its points belong to the calls that it races. */
  private latestCalls: Call | undefined;
  private hasReachedLimit = false;
  private readonly giveUp = new AbortController();
  readonly signal: AbortSignal = this.giveUp.signal;
  private readonly counts = new Map<string, number>();
  /** The steps and compensations whose agents have started and whose attempts have not ended. */
  private readonly open = new Set<string>();
  private readonly returned = new Set<string>();
  private readonly undone = new Set<string>();
  private applied = 0;
  private worker: CrashingWorker | undefined;

  /** `inputs`: the artifacts of the task's input. */
  constructor(
    readonly task: LocalTask,
    readonly schedule: Schedule,
    readonly answers: ModelAnswers,
    inputs: MemoryArtifacts,
  ) {
    this.log = task.newRecord((event) => this.onEvent(event));
    for (const [name, content] of inputs.contents) this.artifacts.contents.set(name, content);
  }

  /** False if the task took a path without the point of a fault. */
  get hasAllFaults(): boolean {
    return this.applied === this.schedule.length;
  }

  /** True if the only fault was a crash, and the task has reached none of its limits. */
  get mustRecover(): boolean {
    const isCrash = this.schedule[0]?.kind === 'crash' && this.schedule.length === 1;
    return isCrash && this.hasAllFaults && !this.hasReachedLimit;
  }

  /** Resolves to undefined if the task does not end. The reason of {@link signal} then says why. */
  async execute(timeLimit: number): Promise<LocalOutcome | undefined> {
    const timer = setTimeout(
      () => this.giveUp.abort(`the task did not end within ${timeLimit} ms`),
      timeLimit,
    );
    try {
      for (;;) {
        this.worker = new CrashingWorker(this, this.worker !== undefined);
        const outcome = await this.worker.execute();
        if (this.signal.aborted) return undefined;
        if (outcome !== undefined) return outcome;
      }
    } finally {
      clearTimeout(timer);
    }
  }

  onPoint(name: string, place: Place): void {
    const { step, undoes } = place;
    const path = `${step}/${undoes === undefined || name.startsWith('undo:') ? '' : 'undo/'}${name}`;
    const count = (this.counts.get(path) ?? 0) + 1;
    this.counts.set(path, count);
    const id = count === 1 ? path : `${path}#${count}`;
    if (name === 'act:after') this.returned.add(step);
    const call = name === TIMER ? this.latestCalls : this.calls.get(step);
    const point: Point = { ...place, name, id, hasReturned: this.returned.has(step), call };
    const fault = this.schedule[this.applied];
    if (fault === undefined) this.points.push(point);
    if (fault?.at !== id || !faultsAt(point).includes(fault.kind)) return;
    this.applied += 1;
    this.story.push({ kind: fault.kind, point });
    if (fault.kind === 'crash') this.worker?.crash();
    else if (fault.kind === 'cancel') this.worker?.run.cancel();
    else if (fault.kind === 'fail') throw injectedFailure(name);
    else if (name === TIMER) this.endTimers(step);
    else if (name === APPROVAL) this.log.record({ events: timerEvents(this.log.state, answerTimer(step)) });
    else if (name === LIMIT)
      throw ApplicationFailure.nonRetryable('Timed out: SCHEDULE_TO_CLOSE', 'TimedOut');
    else throw new CadreError('QuestionExpired', 'crashTest let this question expire');
  }

  private endTimers(last: string): void {
    for (const id of timersUntil(this.log.state, last)) {
      this.earlyTimers.add(id);
      this.log.record({ events: waitOverEvents(this.log.state, id) });
    }
  }

  onStart(place: Place, attempt: number): void {
    const { step, undoes } = place;
    if (attempt > ATTEMPTS_MAXIMUM) this.giveUp.abort(`\`${step}\` failed ${ATTEMPTS_MAXIMUM} times`);
    if (this.open.has(keyOf(place))) this.story.push({ kind: 'repeat', place });
    else if (undoes !== undefined && !this.undone.has(step)) this.story.push({ kind: 'undo', place });
    this.open.add(keyOf(place));
    if (undoes !== undefined) this.undone.add(step);
  }

  onEnd(place: Place): void {
    this.open.delete(keyOf(place));
  }

  onError({ step, undoes }: Place, error: unknown): void {
    if (undoes !== undefined && !this.undoErrors.has(step)) this.undoErrors.set(step, failureInfo(error));
  }

  private addCalls(added: readonly Step[]): void {
    const branch = this.story
      .flatMap((one) => ('point' in one ? [`${one.kind}@${one.point.step}`] : []))
      .join();
    for (const { id, call } of added) this.calls.set(id, { key: call?.key ?? '', branch });
    this.latestCalls = { key: added.map(({ call }) => call?.key).join(), branch };
  }

  private onEvent(event: TaskEvent): void {
    if (event.type === 'stepSuspended') this.addCalls(event.calls);
    const type = 'failure' in event ? event.failure?.type : undefined;
    if (event.type === 'timeLimitReached' || LIMITS.includes(type ?? '')) this.hasReachedLimit = true;
  }
}

function keyOf({ step, undoes }: Place): string {
  return `${step} ${undoes !== undefined}`;
}

/** An agent's own final error means that a pivot had no effect, so a failure after `act` has one of Cadre's types. */
function injectedFailure(point: string): Error {
  return point === 'act:before'
    ? ApplicationFailure.nonRetryable('crashTest made this step fail before it ran', 'InjectedFailure')
    : new CadreError('AgentOutputInvalid', 'crashTest made this step fail after it ran');
}
