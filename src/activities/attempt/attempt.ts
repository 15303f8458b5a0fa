/**
 * One attempt of an agent's activity. This class connects the attempt's parts, each of which has one job:
 *
 * - `attempt-controller.ts` aborts the agent, and `attempt-clock.ts` keeps its time limits.
 * - `attempt-records.ts` records its calls and effects, and `attempt-context.ts` makes its context.
 * - `hand-back.ts` ends the attempt without using it up, and `attempt-failure.ts` describes a failure.
 */
import { type Envelope, idempotencyKey } from '../../core/attempt/envelope';
import type { HandedBack } from '../../core/attempt/handed-back';
import type { Decision } from '../../core/event-log/decision';
import { parseRowId } from '../../core/task/rows';
import { isTurn } from '../../core/thread/turn-of-task';
import { streamName } from '../../storage/streams/stream-name';
import type { AgentContext } from '../agent-context';
import { CallGuard } from '../breaker/call-guard';
import type { ContentProgress } from '../breaker/guard';
import type { AttemptCalls, CallReport } from '../calls/recorded-calls';
import { PartWriter } from '../streams/part-writer';
import type { AttemptBasis } from './attempt-basis';
import { AttemptClock } from './attempt-clock';
import { makeAttemptContext } from './attempt-context';
import { AttemptController } from './attempt-controller';
import { toAttemptFailure } from './attempt-failure';
import { type AttemptNote, NoteTaken } from './attempt-note';
import type { AttemptOptions } from './attempt-options';
import { AttemptRecords } from './attempt-records';
import type { CallGate } from './call-gate';
import { HandBack } from './hand-back';
import type { AttemptScope } from './scope';
import { startHeartbeat } from './start-heartbeat';

export class Attempt {
  readonly context: AgentContext;
  /** Decisions of the agent so far. The task gets them only if the attempt succeeds. */
  readonly decisions: Decision[] = [];
  readonly clock: AttemptClock;
  readonly handBack: HandBack;
  readonly records: AttemptRecords;
  private readonly basis: AttemptBasis;
  private readonly partWriter: PartWriter | undefined;
  private madeGuard: CallGuard | undefined;

  /** Starts to send heartbeats, until {@link stop}. */
  constructor(scope: AttemptScope, envelope: Envelope, options: AttemptOptions) {
    const { start, stores, limits, access, worker } = options;
    const number = (start.handedBack?.attemptsUsed ?? 0) + scope.attempt;
    const controller = new AttemptController([scope.signal, worker.signal]);
    const clock = (this.clock = new AttemptClock(
      scope,
      controller,
      start.perCall?.time,
      stores.storeRetries,
    ));
    const heartbeat = startHeartbeat(scope, start, number);
    if (worker.note) {
      worker.note.onCutOff = (isCutOff) => heartbeat.reportCutOff(isCutOff);
      worker.note.runRemoval = (remove) => this.removeNote(remove);
    }
    this.basis = {
      start,
      stores,
      limits,
      access,
      worker,
      scope,
      envelope,
      number,
      controller,
      clock,
      heartbeat,
    };
    this.handBack = new HandBack(this.basis);
    const records = (this.records = new AttemptRecords(this.basis, this.handBack));
    const partWriter = (this.partWriter = makePartWriter(this.basis));
    this.context = makeAttemptContext(this.basis, { attempt: this, records, partWriter });
    clock.startTimer();
  }

  /** Returns the usage of all calls. See {@link AttemptRecords.report}. */
  report(retried = false): Promise<CallReport> {
    return this.records.report(retried);
  }

  /** Returns the failure that Temporal records for `error`. */
  toFailure(error: unknown): Promise<unknown> {
    return toAttemptFailure({ ...this.basis, records: this.records, handBack: this.handBack }, error);
  }

  /** Stores the rest of the live output. Never rejects. */
  async flushStream(): Promise<void> {
    await this.partWriter?.end();
  }

  /** Stops the heartbeats, and sends deferred costs. */
  stop(): void {
    const { limits, controller, heartbeat, worker } = this.basis;
    limits.charge?.flush?.();
    controller.stop();
    heartbeat.stop();
    worker.note?.close();
    this.clock.stop();
  }

  /** Waits during an outage of the store. A failure ends the attempt, even if the agent catches it. */
  private async removeNote(remove: () => Promise<void>): Promise<void> {
    const { stores, controller } = this.basis;
    try {
      await (stores.storeRetries?.run('ArtifactsUnavailable', remove) ?? remove());
    } catch (error) {
      if (error instanceof NoteTaken) this.handBack.leaveWithoutNote(error.message);
      controller.end(error);
      throw error;
    }
  }

  /** The failure that has ended the attempt, such as a question to a person. Undefined if there is none. */
  get endedBy(): unknown {
    return this.basis.controller.endedBy;
  }

  /** True if no earlier attempt of the step has failed, waited or asked. */
  get isFirst(): boolean {
    const { handedBack, answers = [], storedAnswers, resolutions = 0 } = this.basis.start;
    const hasAsked = answers.length > 0 || Boolean(storedAnswers);
    return this.basis.number === 1 && !handedBack && !hasAsked && resolutions === 0;
  }

  /** Number of refusals by the throttle. {@link kept} omits it, so that the step's next turn counts from zero. */
  get throttled(): number | undefined {
    return this.basis.start.handedBack?.throttled;
  }

  get guard(): CallGuard {
    const { scope, start, limits, access } = this.basis;
    const guards = { own: limits.callGuard, find: access.models?.findGuard };
    return (this.madeGuard ??= new CallGuard(guards, scope, this, start.handedBack?.waited === true));
  }

  /**
   * Throws HandedBack after progress in a retry or a long attempt, or if the worker is stopping. Call it only while no
   * call is open.
   */
  handBackAfterProgress(): void {
    if (this.records.madeCalls?.hasAdvanced === true) this.handBack.leaveIfLimitsAreUsed();
    this.gate.leaveIfIdle();
  }

  // Models, breakers and throttles reach the parts through the following members.

  get stepKey(): string {
    return idempotencyKey(this.basis.envelope);
  }

  get calls(): AttemptCalls {
    return this.records.calls;
  }

  get gate(): CallGate {
    return this.records.gate;
  }

  get note(): AttemptNote | undefined {
    return this.basis.worker.note;
  }

  get timeLeft(): number {
    return this.clock.timeLeft;
  }

  get callLimit(): number | undefined {
    return this.clock.callLimit;
  }

  restartTime(): void {
    this.clock.restart();
  }

  noteContent(): void {
    this.clock.noteContent();
  }

  readProgress(): ContentProgress {
    return this.clock.readProgress();
  }

  onStoreWait(listener: () => void): () => void {
    return this.clock.onWait(listener);
  }

  kept(): HandedBack {
    return this.handBack.kept();
  }

  abort(reason: Error): void {
    this.basis.controller.abort(reason);
  }

  end(error: unknown): void {
    this.basis.controller.end(error);
  }
}

function makePartWriter({ scope, envelope, stores, number }: AttemptBasis): PartWriter | undefined {
  const { namespace, task } = scope;
  if (stores.streams === undefined || parseRowId(task) !== undefined) return undefined;
  const source = {
    step: envelope.step,
    agent: scope.activityType,
    kind: envelope.kind,
    scheduled: scope.firstScheduledAt,
    retry: scope.attempt,
    attempt: number,
  };
  return new PartWriter(stores.streams, () => streamName(namespace, task), source, isTurn(task));
}
