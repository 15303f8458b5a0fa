/**
 * Heartbeats of one attempt. Each one contains the latest checkpoint and the last recorded call, so a lost
 * heartbeat does no harm. The details tell the next attempt whether it has to read records of earlier calls.
 *
 * 1. Temporal Cloud bills each heartbeat, so regular ones are as rare as the timeout allows.
 * 2. Only a heartbeat delivers a cancellation. Between heartbeats, an unbilled check finds out whether one waits.
 * 3. The outcome of a write goes to Temporal at the next check. If a restore loses it, a retry must notice that.
 */
import { isDeepStrictEqual } from 'node:util';
import { CadreError } from '../../core/errors/failures';
import { isRecord, jsonBytes } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { heartbeatIntervalOf } from '../../core/attempt/heartbeat-interval';
import { type Recorded, recordedField } from '../../core/attempt/recorded';
import type { ModelUsage } from '../../core/budget/usage';
import type { AttemptScope } from './scope';
import { shareConfirmation } from './share-confirmation';

const CHECKPOINT_MAXIMUM_BYTES = 4 * 1024;
/** Longest time in ms for which new records wait for a heartbeat. It is the interval of a timeout of 80 s. */
const RECORDS_INTERVAL = 32_000;
/** Interval of the checks in ms. It grows with the attempts of this process, to limit the server's load. */
const CHECK_INTERVAL = { minimum: 2000, perAttempt: 10, maximum: 4000 };
/** Time in ms in which a call that has waited asks its budget again. */
const BUDGET_ANSWER_TIME = 1500;

/** Attempts of this process that send regular heartbeats. */
const beating = new Set<Heartbeat>();

/** Details in every heartbeat. */
interface HeartbeatDetails {
  readonly checkpoint?: unknown;
  /** Number of this attempt, if it is a retry that the server has confirmed. */
  readonly begun?: number;
  /** Present if this attempt or an earlier one has made a recorded call. */
  readonly called?: true;
  readonly recorded?: Recorded;
  /** Present while a call waits for its budget. A chat shows that. */
  readonly waitsForBudget?: true;
  /** Present while the worker lacks its lock in the database. Other workers then do not take it for dead. */
  readonly isCutOff?: true;
  /** Last recorded call, and the usage of all known calls so far. */
  readonly lastCall?: { readonly call: string; readonly usage: readonly ModelUsage[] };
}

/** The heartbeat that reports a model call: an additional one, one before the next call, or the next regular one. */
export type CallReporting = 'atOnce' | 'beforeNextCall' | 'regularly';

export class Heartbeat {
  /** Checkpoint of the previous attempt. */
  readonly lastCheckpoint: unknown;
  isStopped = false;
  private details: HeartbeatDetails;
  /** The details in the last heartbeat of {@link confirm}. */
  private confirmed: HeartbeatDetails | undefined;
  private sharedConfirmation: (() => Promise<void>) | undefined;
  /** True if the records have changed since the last heartbeat. */
  private hasUnsentRecords = false;
  /** True if a write or an effect has changed them. */
  private hasUnsentWrite = false;
  private hasUnsentUsage = false;
  /** Keys of the writes without a result. */
  private readonly openWrites = new Set<string>();
  private sentAt = performance.now();
  private timer: NodeJS.Timeout | undefined;
  private budgetTimer: NodeJS.Timeout | undefined;

  /** Sends heartbeats until {@link stop}. `last`: details of the previous attempt. */
  constructor(
    private readonly scope: Pick<
      AttemptScope,
      'heartbeatTimeout' | 'heartbeat' | 'confirmHeartbeat' | 'isUndisturbed'
    >,
    last: unknown,
    begun?: number,
    readonly reporting: CallReporting = 'atOnce',
  ) {
    this.details = { ...readDetails(last), ...omitUndefined({ begun }) };
    this.lastCheckpoint = this.details.checkpoint;
    if (scope.heartbeatTimeout !== undefined) beating.add(this);
    this.restartTimer();
  }

  /** Progress that the next attempt continues from. */
  get kept(): Pick<HeartbeatDetails, 'checkpoint' | 'called' | 'recorded'> {
    const { checkpoint, called, recorded } = this.details;
    return omitUndefined({ checkpoint, called, recorded });
  }

  get hasNewCheckpoint(): boolean {
    return !isDeepStrictEqual(this.details.checkpoint, this.lastCheckpoint);
  }

  send(): void {
    const { details } = this;
    this.sentAt = performance.now();
    this.hasUnsentRecords = false;
    this.hasUnsentWrite = false;
    this.hasUnsentUsage = false;
    this.restartTimer();
    this.scope.heartbeat(Object.keys(details).length === 0 ? undefined : details);
  }

  /**
   * Resolves when Temporal has accepted a heartbeat, and rejects otherwise. The regular heartbeats continue, because the
   * SDK does not see this one, and would end an attempt that seems silent.
   */
  confirm(): Promise<void> {
    this.sharedConfirmation ??= shareConfirmation(async () => {
      const { confirmHeartbeat } = this.scope;
      if (confirmHeartbeat === undefined) return;
      this.confirmed = this.details;
      await confirmHeartbeat(this.details);
    });
    return this.sharedConfirmation();
  }

  /** Throws CheckpointTooLarge. */
  checkpoint(value: unknown): void {
    const { checkpoint: _before, ...rest } = this.details;
    this.details = value === undefined ? rest : { ...rest, checkpoint: copyCheckpoint(value) };
    this.send();
  }

  /** Reports that this attempt makes recorded calls. Call it before each one. */
  callsBegin(): void {
    if (this.reporting === 'beforeNextCall' && this.hasUnsentUsage) this.send();
    if (this.details.called === true) return;
    this.details = { ...this.details, called: true };
    if (this.reporting === 'atOnce') this.send();
  }

  /** Reports the records up to a tool that may write. If a restore loses them, a retry must not repeat that write. */
  writeBegins(call: string): void {
    this.openWrites.add(call);
    if (this.reporting !== 'atOnce' && this.confirmed !== this.details) this.sendRecords();
  }

  callRecorded(call: string, usage: readonly ModelUsage[]): void {
    const hasNewUsage = !isDeepStrictEqual(usage, this.details.lastCall?.usage ?? []);
    this.details = { ...this.details, lastCall: { call, usage } };
    if (this.openWrites.delete(call)) this.hasUnsentWrite = true;
    this.hasUnsentUsage ||= hasNewUsage;
    if (hasNewUsage && this.reporting === 'atOnce') this.send();
  }

  /** Adds the state of the records to the next heartbeat. */
  noteRecords(recorded: Recorded): void {
    if (recorded.effect !== this.details.recorded?.effect) this.hasUnsentWrite = true;
    this.details = { ...this.details, recorded };
    this.hasUnsentRecords = true;
  }

  /** Sends the state of the records, unless a heartbeat has it. Temporal gives a retry only the last heartbeat. */
  sendRecords(): void {
    if (this.hasUnsentRecords) this.send();
  }

  /** Reports that a call waits `wait` ms for its budget. The report ends unless the call then waits again. */
  noteBudgetWait(wait: number): void {
    if (!beating.has(this)) return;
    clearTimeout(this.budgetTimer);
    this.budgetTimer = setTimeout(() => this.endBudgetWait(), wait + BUDGET_ANSWER_TIME);
    if (this.details.waitsForBudget) return;
    this.details = { ...this.details, waitsForBudget: true };
    this.send();
  }

  private endBudgetWait(): void {
    const { waitsForBudget: _ended, ...rest } = this.details;
    this.details = rest;
    this.send();
  }

  /** Reports at once whether the worker lacks its lock. The SDK would delay a regular heartbeat. */
  reportCutOff(isCutOff: boolean): void {
    if (this.isStopped) return;
    const { isCutOff: _before, ...rest } = this.details;
    this.details = isCutOff ? { ...rest, isCutOff } : rest;
    // This replaces a delayed heartbeat with the earlier details.
    this.send();
    this.scope.confirmHeartbeat?.(this.details).catch(() => undefined);
  }

  stop(): void {
    this.isStopped = true;
    clearTimeout(this.budgetTimer);
    beating.delete(this);
    clearTimeout(this.timer);
  }

  /** Schedules the next check, or the next heartbeat if that is due soon. */
  private restartTimer(): void {
    const { heartbeatTimeout } = this.scope;
    if (heartbeatTimeout === undefined || !beating.has(this)) return;
    clearTimeout(this.timer);
    const untilHeartbeat = this.getTimeUntilDue(heartbeatTimeout);
    const untilCheck = getCheckInterval();
    const isDueSoon = untilHeartbeat < 1.5 * untilCheck;
    if (isDueSoon) this.timer = setTimeout(() => this.send(), Math.max(0, untilHeartbeat));
    else this.timer = setTimeout(() => void this.check(heartbeatTimeout), untilCheck);
  }

  private getTimeUntilDue(timeout: number): number {
    return this.sentAt + intervalOf(timeout, this.hasUnsentRecords) - performance.now();
  }

  private async check(timeout: number): Promise<void> {
    // The event loop was blocked, and may be blocked again before another timer fires.
    if (this.getTimeUntilDue(timeout) <= 0) return this.send();
    const { isUndisturbed } = this.scope;
    if (this.hasUnsentWrite || isUndisturbed === undefined) return this.send();
    // A slow answer must not delay the next heartbeat.
    this.restartTimer();
    if (await isUndisturbed()) return;
    if (!this.isStopped) this.send();
  }
}

function intervalOf(timeout: number, hasUnsentRecords: boolean): number {
  const interval = heartbeatIntervalOf(timeout);
  return hasUnsentRecords ? Math.min(interval, RECORDS_INTERVAL) : interval;
}

function getCheckInterval(): number {
  const { minimum, perAttempt, maximum } = CHECK_INTERVAL;
  return Math.min(Math.max(beating.size * perAttempt, minimum), maximum);
}

/** Returns the details of the previous attempt. */
export function readDetails(last: unknown): HeartbeatDetails {
  const { checkpoint, called, lastCall } = isRecord(last) ? (last as HeartbeatDetails) : {};
  const fields = { checkpoint, called: called === true ? called : undefined, lastCall };
  return { ...omitUndefined(fields), ...recordedField(last) };
}

/**
 * Returns a copy of a checkpoint, so that later changes to the agent's object do not reach the heartbeats.
 */
function copyCheckpoint(value: unknown): unknown {
  const json = JSON.stringify(value);
  const bytes = jsonBytes(value);
  if (bytes <= CHECKPOINT_MAXIMUM_BYTES) return JSON.parse(json);
  throw new CadreError(
    'CheckpointTooLarge',
    `Expected a checkpoint of at most ${CHECKPOINT_MAXIMUM_BYTES} bytes, got ${bytes}`,
  );
}
