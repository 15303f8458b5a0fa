/**
 * Heartbeats of one attempt. Each one contains the latest checkpoint and the last recorded call, so a lost
 * heartbeat does no harm. The details tell the next attempt whether it has to read records of earlier calls.
 */
import { isDeepStrictEqual } from 'node:util';
import { CadreError } from '../../core/errors/failures';
import { isRecord, jsonBytes } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { DEFAULT_HEARTBEAT_TIMEOUT } from '../../core/attempt/policy';
import { type Recorded, recordedField } from '../../core/attempt/recorded';
import type { ModelUsage } from '../../core/budget/usage';
import type { AttemptScope } from './scope';
import { shareConfirmation } from './share-confirmation';

const CHECKPOINT_MAXIMUM_BYTES = 4 * 1024;
/** Two heartbeats fit into the timeout, in case one is lost. */
const HEARTBEATS_PER_TIMEOUT = 2.5;
/** Interval in ms with the default timeout. It is shorter, because heartbeats also deliver cancellations. */
const DEFAULT_INTERVAL = 2000;
/** Each heartbeat is a write to the server's database, so the default interval grows by this many ms per attempt. */
const INTERVAL_PER_ATTEMPT = 10;
/** With a longer interval, the default timeout would not outlast a stall of 10 s. */
const DEFAULT_INTERVAL_MAXIMUM = 4000;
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
  /** Last recorded call, and the usage of all known calls so far. */
  readonly lastCall?: { readonly call: string; readonly usage: readonly ModelUsage[] };
}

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
  private timer: NodeJS.Timeout | undefined;
  private budgetTimer: NodeJS.Timeout | undefined;

  /**
   * Sends heartbeats until {@link stop}. `last`: details of the previous attempt. `groupsCalls`: model calls are reported
   * with the regular heartbeats, because Temporal Cloud bills each additional one.
   */
  constructor(
    private readonly scope: Pick<AttemptScope, 'heartbeatTimeout' | 'heartbeat' | 'confirmHeartbeat'>,
    last: unknown,
    begun?: number,
    private readonly groupsCalls = false,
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
    // Temporal Cloud bills each heartbeat, so the interval starts again.
    this.restartTimer();
    this.hasUnsentRecords = false;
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

  /** Reports that this attempt makes recorded calls. */
  callsBegin(): void {
    if (this.details.called === true) return;
    this.details = { ...this.details, called: true };
    if (!this.groupsCalls) this.send();
  }

  /** Reports the records up to a tool that may write. If a restore loses them, a retry must not repeat that write. */
  writeBegins(): void {
    if (this.groupsCalls && this.confirmed !== this.details) this.sendRecords();
  }

  callRecorded(call: string, usage: readonly ModelUsage[]): void {
    const hasNewUsage = !isDeepStrictEqual(usage, this.details.lastCall?.usage ?? []);
    this.details = { ...this.details, lastCall: { call, usage } };
    if (hasNewUsage && !this.groupsCalls) this.send();
  }

  /** Adds the state of the records to the next heartbeat. */
  noteRecords(recorded: Recorded): void {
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

  stop(): void {
    this.isStopped = true;
    clearTimeout(this.budgetTimer);
    beating.delete(this);
    clearInterval(this.timer);
  }

  private restartTimer(): void {
    const { heartbeatTimeout } = this.scope;
    if (heartbeatTimeout === undefined || !beating.has(this)) return;
    clearInterval(this.timer);
    this.timer = setInterval(() => this.send(), intervalOf(heartbeatTimeout));
  }
}

function intervalOf(timeout: number): number {
  if (timeout !== DEFAULT_HEARTBEAT_TIMEOUT) return timeout / HEARTBEATS_PER_TIMEOUT;
  return Math.min(Math.max(beating.size * INTERVAL_PER_ATTEMPT, DEFAULT_INTERVAL), DEFAULT_INTERVAL_MAXIMUM);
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
