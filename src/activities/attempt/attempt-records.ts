/**
 * Records the calls and effects of an attempt.
 *
 * 1. Calls and effects share one gate and one check of lost records, because a restore or a stop concerns both.
 * 2. Each part is made on first use, because many agents need none, and each takes time.
 */
import { idempotencyKey } from '../../core/attempt/envelope';
import { CadreError } from '../../core/errors/failures';
import { ownerOfAction } from '../../storage/owner-folder';
import { addToIndex } from '../../storage/task-index';
import type { Ask } from '../questions/ask';
import { AttemptCalls, type CallReport, NO_CALLS } from '../calls/recorded-calls';
import { type Once, makeOnce, refuseEffect } from '../saga/once';
import type { AttemptBasis } from './attempt-basis';
import { CallGate } from './call-gate';
import type { HandBack } from './hand-back';
import { RecordCheck } from './record-check';
import { makeRepeatCheck } from './replaced-work';
import { RunningCalls } from './running-calls';
import { teamOf } from './scope';
import { ChangeRecorder } from '../crdt/callback-changes';

export class AttemptRecords {
  /** True if this attempt has recorded a call or an effect. */
  hasRecorded = false;
  /** Undefined until {@link calls} is used. */
  madeCalls: AttemptCalls | undefined;
  readonly running = new RunningCalls();
  private madeOnce: Once | undefined;
  private madeRecorder: ChangeRecorder | undefined;
  private madeCheck: RecordCheck | undefined;
  private madeGate: CallGate | undefined;
  private hasFailed = false;

  constructor(
    private readonly basis: AttemptBasis,
    private readonly handBack: HandBack,
  ) {}

  get calls(): AttemptCalls {
    return (this.madeCalls ??= this.makeCalls());
  }

  /** Returns the function that records effects. It uses `ask` before it repeats an effect of a replaced agent. */
  openOnce(ask: Ask): Once {
    return (this.madeOnce ??= this.makeOnce(ask));
  }

  /** Undefined if the attempt has no knowledge to change. */
  get recorder(): ChangeRecorder | undefined {
    const { access, stores } = this.basis;
    if (access.learning === undefined) return undefined;
    return (this.madeRecorder ??= new ChangeRecorder(access.learning, stores.artifacts));
  }

  /** True if the agent has used `once` or a recorded call. */
  get isUsed(): boolean {
    return this.madeOnce !== undefined || this.madeCalls !== undefined;
  }

  get gate(): CallGate {
    const { scope, start, controller, heartbeat, clock } = this.basis;
    return (this.madeGate ??= new CallGate({
      signal: controller.signal,
      log: scope.log,
      heartbeat,
      mustLeave: () => this.handBack.mustLeave(this.hasRecorded),
      // A running call may finish its work.
      hasFailed: () => this.hasFailed && !this.running.isInsideCall,
      handBack: () => this.handBack.leaveWorker(),
      holdWrite: start.writesWait && (() => this.handBack.leaveBeforeWrite()),
      onWait: () => clock.noteWait(),
    }));
  }

  /** Leaves the records of an unfinished conversation to the next attempt on this worker. */
  keepInCache(): void {
    this.madeCalls?.keepInCache();
  }

  /** Returns the outcome of the agent's work when its recorded calls and effects have ended. */
  async waitForCalls<Output>(acting: Promise<Output>): Promise<Output> {
    try {
      return await acting;
    } catch (error) {
      this.refuseWrites();
      throw error;
    } finally {
      await this.running.close();
    }
  }

  /** Lets no further write begin, because the attempt has failed. */
  refuseWrites(): void {
    this.hasFailed = true;
  }

  /**
   * Returns the usage of all calls, including those of earlier attempts. `retried`: reads the records of
   * earlier attempts even if no heartbeat mentions them. Throws ArtifactsUnavailable if this attempt made
   * calls and their records cannot be read.
   */
  async report(retried = false): Promise<CallReport> {
    const { scope, heartbeat, number } = this.basis;
    // A retry of a local activity does not get the heartbeat details of earlier attempts.
    const lacksDetails = scope.isLocal && scope.attempt > 1;
    // A worker may have been killed between its first call and the next regular heartbeat.
    const mayBeUnreported = heartbeat.reporting !== 'atOnce' && number > 1;
    const mayHaveCalled = retried || heartbeat.kept.called === true || lacksDetails || mayBeUnreported;
    if (!mayHaveCalled && this.madeCalls === undefined) return NO_CALLS;
    return this.calls.report(mayHaveCalled);
  }

  /** Undefined for the leader's agents, which have no effects and cannot wait for a person. */
  private get check(): RecordCheck | undefined {
    const { envelope, stores, heartbeat, controller } = this.basis;
    if (stores.effects === undefined || stores.isOnlyAttempt) return undefined;
    return (this.madeCheck ??= new RecordCheck(
      `${idempotencyKey(envelope)}\n${stores.effects.agent}`,
      heartbeat.kept.recorded,
      (recorded) => heartbeat.noteRecords(recorded),
      (error) => controller.end(error),
    ));
  }

  private makeCalls(): AttemptCalls {
    const { scope, envelope, stores, limits, worker, number, controller, clock, heartbeat } = this.basis;
    return new AttemptCalls({
      artifacts: scope.rowCalls ?? stores.artifacts,
      team: teamOf(scope),
      action: idempotencyKey(envelope),
      agent: stores.effects?.agent ?? 'leader',
      attempt: number,
      charge: limits.charge,
      signal: controller.signal,
      log: scope.log,
      cache: stores.cache,
      gate: this.gate,
      note: worker.note,
      check: this.check,
      recorder: this.recorder,
      onOvertaken: () =>
        new CadreError('HandedBack', 'Another attempt has continued the conversation', {
          details: this.handBack.kept(),
        }),
      onOpen: () => {
        clock.restart();
        heartbeat.callsBegin();
      },
      onWrite: (call) => heartbeat.writeBegins(call),
      onRecord: (call, usage, isNew) => {
        if (isNew) clock.restart();
        this.hasRecorded ||= isNew;
        heartbeat.callRecorded(call, usage);
      },
      // Only steps can wait for a budget, not compensations.
      ...(envelope.kind === 'undo'
        ? {}
        : { onHeld: (reached, waited) => this.handBack.waitForBudget(reached, waited) }),
    });
  }

  private makeOnce(ask: Ask): Once {
    const { scope, envelope, start, stores, controller } = this.basis;
    const { artifacts, effects } = stores;
    if (effects === undefined) return refuseEffect;
    const action = start.firstAction ?? idempotencyKey(envelope);
    // The journal of a range names the actions of its rows.
    let isIndexed = scope.rowCalls !== undefined || ownerOfAction(action) === undefined;
    const time = { resolutions: start.singleRetry ?? start.resolutions ?? 0, attemptAt: scope.scheduledAt };
    return makeOnce({
      ...effects,
      ...time,
      action,
      onBegin: async () => {
        const task = { ...teamOf(scope), id: scope.task };
        if (!isIndexed) await addToIndex(artifacts, task, { kind: 'action', action });
        isIndexed = true;
      },
      checkRepeat:
        start.replacement && makeRepeatCheck(start.replacement.replaced, effects.ledger, time, ask),
      artifacts,
      signal: controller.signal,
      log: scope.log,
      check: this.check,
      recorder: this.recorder,
      confirm: () => this.gate.confirmWrite(),
      onSettled: () => (this.hasRecorded = true),
    });
  }
}
