/**
 * Records the calls of an attempt. `run` recalls a result or reserves the cost, and `make` then begins, sends and records
 * the call. `storage/calls/call-journal.ts` reads and writes the records.
 *
 * 1. A call returns only when its result is stored durably.
 * 2. A recorded call is never repeated: not by a retry, by another worker, or by a resumed task.
 * 3. A call that started but has no record may have been paid. It is repeated. The first try counts as
 *    `unseen`, and the log has a warning.
 * 4. No call begins if the store has lost records of earlier attempts.
 * 5. An aborted call of a model is settled at once, with an estimate. The estimate is no result, so rule 3 applies.
 * 6. A call that is stopped between its entry and its start is marked as never begun.
 */
import { randomUUID } from 'node:crypto';
import type { MaximumCost } from '../../core/budget/account';
import type { Decision } from '../../core/event-log/decision';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { classifyCall, findEffectOutcome } from '../../core/delegation/classify-call';
import { isQuestionFailure } from '../../core/task/questions';
import { omitUndefined } from '../../core/values/omit-undefined';
import { isUnpaid } from '../../core/errors/outcome';
import { strictJson } from '../../core/values/strict-json';
import { type Amount, type ModelUsage, NOTHING, addUsage, wholeAmounts } from '../../core/budget/usage';
import {
  type CallEntry,
  type JournalRecord,
  CallJournal,
  Overtaken,
  callIndex,
  isWrite,
  reservedUsage,
} from '../../storage/calls/call-journal';
import { within } from '../../util/waiting';
import type { AttemptNote } from '../attempt/attempt-note';
import type { CallGate } from '../attempt/call-gate';
import type { RecordCheck } from '../attempt/record-check';
import type { AgentLog } from '../agent-log';
import type { Call, CallProgress, RecordedCalls } from './call';
import { CallCharges } from './call-charges';
import { CallKeys } from './call-keys';
import type { Charge } from './charge';
import { ConcurrentCalls, type ConcurrentCallsOptions } from './concurrent-calls';
import { changedDecision, repeatedDecisions } from './repeated-calls';
import { packPrompt, readPrompts } from '../../core/prompts/sent-prompts';
import { type CallStore, openCallStore } from '../../storage/calls/call-places';
import type { OwnerNote } from '../../storage/owner-folder';
import type { RecordCache } from '../../storage/calls/record-cache';
import type { OpenedCalls, Placed, PlacedCall } from './placed-call';
import { copyData } from '../../util/copy-data';
import type { ChangeRecorder } from '../crdt/callback-changes';

/** Action to which the calls belong, and the dependencies of its attempt. */
export interface CallOptions extends Pick<ConcurrentCallsOptions, 'onHeld' | 'signal'> {
  readonly artifacts: CallStore;
  /** Idempotency key of the action. */
  readonly action: string;
  readonly agent: string;
  /** The team that makes the calls, by which `prune` recognises their records. */
  readonly team?: Omit<OwnerNote, 'id'>;
  /** Number of the attempt, from 1. */
  readonly attempt?: number;
  /** Accounts that pay for the calls. Absent if no budget applies. */
  readonly charge?: Charge | undefined;
  readonly log: AgentLog;
  readonly cache?: RecordCache | undefined;
  /** Absent: only `signal` keeps a call from beginning. */
  readonly gate?: CallGate | undefined;
  readonly note?: AttemptNote | undefined;
  /** Absent: a lost record counts as a call that was never made. */
  readonly check?: RecordCheck | undefined;
  /** Absent: the records have no changes to knowledge. */
  readonly recorder?: ChangeRecorder | undefined;
  /** Returns the error that ends the attempt if another one has continued its conversation. */
  readonly onOvertaken?: () => unknown;
  /** Called before each call, when the records have been read. */
  readonly onOpen?: () => void;
  /** Called before a tool that may write runs, when the journal has its entry. */
  readonly onWrite?: (call: string) => void;
  /**
   * Called for each record with the key of the call and the usage of all calls so far. `isNew`: this attempt
   * made the call.
   */
  readonly onRecord?: (call: string, usage: readonly ModelUsage[], isNew: boolean) => void;
}

/** Usage of an action's calls over all its attempts. */
export interface CallReport {
  readonly usage: readonly ModelUsage[];
  /** Decisions that name the calls that were, or may have been, paid twice. */
  readonly decisions: readonly Decision[];
}

export const NO_CALLS: CallReport = { usage: [], decisions: [] };
/** Length of an attempt's id: 32 bits in hexadecimal. */
const ATTEMPT_LENGTH = 8;
/** Longest wait in ms for the estimates of aborted calls. A model object may ignore its signal. */
const ABORT_WAIT = 1000;

/** Calls of one attempt. */
export class AttemptCalls implements RecordedCalls {
  /** True if this attempt has recorded a call of a transcript. Unlike other calls, it is never made again. */
  hasAdvanced = false;
  private readonly journal: CallJournal;
  private readonly keys = new CallKeys();
  private readonly charges: CallCharges;
  private readonly concurrent: ConcurrentCalls;
  /** Keys of the records that this attempt has read or written. */
  private readonly records = new Set<string>();
  /** Usage of the journal's totals and of the other calls in {@link records}. Undefined until the journal is open. */
  private usage: readonly ModelUsage[] | undefined;
  /** True if this attempt has found no record for an unordered call that is not nested. */
  private madeUnordered = false;
  /** Work that writes a record if it is aborted: the estimate of a model call, or the mark of a call that never began. */
  private readonly sending = new Set<Promise<unknown>>();
  private readonly by = randomUUID().slice(0, ATTEMPT_LENGTH);

  constructor(private readonly options: CallOptions) {
    const { artifacts, action, agent, charge, log, signal, onHeld } = options;
    this.journal = new CallJournal(openCallStore(artifacts), action, agent, options.team, options.cache);
    this.charges = new CallCharges(charge, log);
    this.concurrent = new ConcurrentCalls({
      reserve: (entry) => this.charges.reserve(entry),
      signal,
      onHeld,
    });
  }

  /** `payer`: the agent whose accounts pay, if it is not the attempt's own. */
  async run<Result>(call: PlacedCall<Result>, payer?: string): Promise<Result> {
    // The key is made before the first `await`, so that concurrent calls keep their order.
    let key = call.placed?.key ?? this.keys.next(call);
    const changes = this.options.recorder?.open('call', key);
    const lookUp = async (): ReturnType<AttemptCalls['lookUp']> => {
      await this.openAndCheck();
      key = this.findEarlierKey(key, call) ?? key;
      return this.lookUp(key, call.hasNoUsage);
    };
    for (;;) {
      this.options.signal.throwIfAborted();
      const { tries, known } = await (changes?.lookUp(lookUp) ?? lookUp());
      if (known !== undefined) {
        await changes?.replay(known);
        return copyData(known.result) as Result;
      }
      this.options.gate?.leaveIfIdle();
      if (tries > 0) await this.checkLastResult(call);
      if (await this.mayBePaid(key, tries)) await this.prepareRepeat(key, tries, call);
      const entry = this.makeEntry(key, call, tries + 1, payer);
      this.madeUnordered ||= entry.unordered === 'direct';
      // Reserves the maximum cost, and waits if the call does not fit into a budget yet.
      const made = await this.concurrent.run(entry, call.reservesLess, (reserved) =>
        this.make(call, reserved),
      );
      if (made !== undefined) return copyData(made.result) as Result;
      // Another attempt has started the same call. Its result may be recorded by now.
    }
  }

  /** Returns the key under which the call has begun with another form of its request, unless it has begun under `key`. */
  private findEarlierKey<Result>(key: string, call: PlacedCall<Result>): string | undefined {
    const { journal, keys } = this;
    if (call.listEarlierRequests === undefined || call.placed || journal.countTries(key) > 0)
      return undefined;
    const isLeft = ({ kind, call: other }: CallEntry): boolean => kind === 'model' && !keys.has(other);
    // Each form costs a hash of the whole prompt.
    if (!journal.begun.some(isLeft)) return undefined;
    const prompts = readPrompts(journal.begun);
    const left = journal.begun.flatMap((entry, index) => (isLeft(entry) ? [prompts[index] ?? []] : []));
    const forms = call.listEarlierRequests(left).map((request) => ({ ...call, request }));
    return keys.takeOther(key, forms, (other) => journal.countTries(other) > 0);
  }

  /** Returns how often the call has begun, and its record if it has one. */
  private async lookUp(
    key: string,
    hasNoUsage = false,
  ): Promise<{ tries: number; known: JournalRecord | undefined }> {
    if (!hasNoUsage) this.options.onOpen?.();
    const tries = this.journal.countTries(key);
    return { tries, known: tries === 0 ? undefined : await this.recall(key) };
  }

  /** Reads the journal for a conversation. The calls that its totals leave out are read and charged now. */
  async openForConversation(): Promise<OpenedCalls> {
    const { journal, keys } = this;
    await this.openAndCheck();
    if (journal.begun.length > 0) this.options.onOpen?.();
    const placed = journal.listUncounted().filter(({ place }) => place !== undefined);
    await Promise.all(placed.map(({ call }) => this.recall(call)));
    return { journal, keys };
  }

  /** True if this attempt or an earlier one is known to have begun a call. */
  get hasBegun(): boolean {
    return this.journal.begun.length > 0;
  }

  keepInCache(): void {
    this.journal.keepInCache();
  }

  private async open(): Promise<void> {
    await this.journal.open();
    this.usage ??= this.journal.totalUsage;
  }

  private async openAndCheck(): Promise<void> {
    await this.open();
    this.options.check?.checkEntries(this.journal.begun.length);
  }

  /** A call without a result was interrupted only if the store has all results of earlier attempts. */
  private async checkLastResult({ name }: Pick<Call<unknown>, 'name'>): Promise<void> {
    const { check } = this.options;
    const last = check?.expected.result;
    if (last !== undefined && (await this.journal.recall(last)) === undefined) check?.failForResult(name);
  }

  async progress(): Promise<CallProgress> {
    await this.open();
    const later = this.journal.begun.filter(
      ({ kind, call, unordered }) =>
        kind === 'model' && !unordered && callIndex(call) >= this.keys.modelCalls,
    );
    for (const { call } of later) {
      if ((await this.journal.recall(call)) !== undefined)
        return { agent: this.options.agent, isReplaying: true };
    }
    return { agent: this.options.agent, isReplaying: false };
  }

  /**
   * Returns the same calls for an agent that replaces the attempt's own agent. The accounts in `charge` pay
   * for them.
   */
  paidBy(agent: string, charge: Charge | undefined): RecordedCalls {
    this.charges.addPayer(agent, charge);
    return { run: (call) => this.run(call, agent) };
  }

  private makeEntry<Result>(
    key: string,
    call: PlacedCall<Result>,
    number: number,
    payer?: string,
  ): CallEntry {
    const { kind, name } = call;
    const unordered: CallEntry['unordered'] =
      call.unordered && (this.concurrent.isInsideCall ? 'nested' : 'direct');
    const optional = omitUndefined({
      payer,
      reserves: readReserves(call),
      unordered,
      place: call.placed?.place,
    });
    return { call: key, kind, name, try: number, by: this.by, ...optional };
  }

  /**
   * Returns the usage of all calls of the action, when the accounts have received it. Reads the journal if
   * this attempt made calls, or if earlier attempts may have (`retried`). Throws ArtifactsUnavailable if this
   * attempt made calls and the journal cannot be read.
   */
  async report(retried: boolean): Promise<CallReport> {
    if (this.journal.isOpen) return this.reportAll();
    if (!retried) return NO_CALLS;
    try {
      return await this.reportAll();
    } catch (error) {
      // This attempt must not be repeated just because the usage of earlier attempts cannot be read.
      this.options.log.warn('The usage of calls in earlier attempts could not be read', {
        error,
      });
      return NO_CALLS;
    }
  }

  /** Waits until the calls that the end of the attempt has aborted have recorded their estimates. Never rejects. */
  async waitForEstimates(): Promise<void> {
    if (!this.options.signal.aborted || this.sending.size === 0) return;
    await within(Promise.allSettled(this.sending), ABORT_WAIT);
  }

  /** Resolves when the accounts have received all costs. Never rejects. */
  settled(): Promise<void> {
    return this.charges.settled();
  }

  private async reportAll(): Promise<CallReport> {
    await this.open();
    if (!this.hasBegun) return NO_CALLS;
    await this.waitForEstimates();
    await Promise.all(this.journal.listUncounted().map(({ call }) => this.recall(call)));
    const { usage, unseen, estimates } = await this.journal.readUsage();
    for (const [entry, estimate] of estimates) this.settleEarlier(entry, estimate);
    await this.charges.settled();
    const decisions = [...repeatedDecisions(unseen, this.journal), ...(await this.changedDecisions())];
    return { usage, decisions };
  }

  /** Returns a decision about paid calls of models that this attempt repeated with a different request. */
  private async changedDecisions(): Promise<Decision[]> {
    const left = this.journal.begun.filter(({ call }) => !this.keys.has(call));
    const reached = left.filter(({ kind, call, unordered }) =>
      unordered === undefined
        ? kind === 'model' && callIndex(call) < this.keys.modelCalls
        : unordered === 'direct' && this.madeUnordered,
    );
    const forgiven = await Promise.all(reached.map((entry) => this.journal.isMarkedUnpaid(entry)));
    const changed = reached.filter((_, index) => forgiven[index] === false);
    if (changed.length === 0) return [];
    const tools = left.filter(({ kind, call }) => kind === 'tool' && this.records.has(call));
    return [changedDecision(changed, tools)];
  }

  /**
   * Starts the call, makes it and records its result. Returns undefined if another attempt has started the
   * call.
   */
  private async make<Result>(call: PlacedCall<Result>, entry: CallEntry): Promise<JournalRecord | undefined> {
    const at = Date.now();
    const sent = call.messages && packPrompt(call.messages(), this.journal.begun);
    const shown = omitUndefined({ at, attempt: this.options.attempt, sent });
    if (!(await this.begin({ ...entry, ...shown }, call.placed))) return undefined;
    this.options.check?.callBegun(this.journal.begun.length);
    const writes = mayWrite(call, this.journal.findEntry(entry.call, entry.try) ?? entry);
    const passing = this.waitForStart(call, entry, writes);
    this.sending.add(passing);
    const exitGate = await passing.finally(() => this.sending.delete(passing));
    const record = await this.sendAndRecord(call, entry, at).finally(exitGate);
    if (writes && findEffectOutcome(classifyCall(record)) !== 'threw') this.options.note?.endEffect();
    return record;
  }

  /** `at`: the start of the call, in ms since 1970. */
  private async sendAndRecord<Result>(
    call: PlacedCall<Result>,
    entry: CallEntry,
    at: number,
  ): Promise<JournalRecord> {
    const changes = this.options.recorder?.open('call', entry.call);
    const sending = changes?.collect(() => this.send(call, entry)) ?? this.send(call, entry);
    if (call.onAbort !== undefined) this.sending.add(sending);
    const result = await sending.finally(() => this.sending.delete(sending));
    const given = call.usageOf?.(result);
    const usage = given && roundUp(given, 'the result of `usageOf`', call);
    const record = { result, try: entry.try, ms: Math.max(0, Date.now() - at), ...omitUndefined({ usage }) };
    const copy = copyAsJson(record, call);
    const standing = await this.journal.record(entry.call, { ...copy, ...(await changes?.store()) });
    this.options.check?.callRecorded(entry.call);
    this.charges.settle(entry, usage ?? NOTHING);
    this.hasAdvanced ||= entry.place !== undefined;
    this.keep(entry.call, standing, true);
    return standing;
  }

  /**
   * Waits until the call may be sent, and returns the function that tells the gate of its end. Otherwise it records that
   * the call never began, and throws.
   */
  private async waitForStart<Result>(
    call: PlacedCall<Result>,
    entry: CallEntry,
    writes: boolean,
  ): Promise<(() => void) | undefined> {
    const { gate, note, signal, onWrite } = this.options;
    try {
      if (writes || call.runsAsStep) await call.ready;
      if (writes) {
        await gate?.confirmWrite(() => note?.beginEffect());
        onWrite?.(entry.call);
      } else await gate?.waitForWrites();
      signal.throwIfAborted();
      // The worker may have begun to stop while the call waited, as for its budget.
      gate?.leaveIfIdle();
      return gate?.enter();
    } catch (error) {
      await this.markUnpaid(entry, 'neverBegun');
      throw error;
    }
  }

  private async send<Result>(call: PlacedCall<Result>, entry: CallEntry): Promise<Result> {
    const began = performance.now();
    try {
      const isFree = call.hasOwnLimit && !this.charges.hasBudget(entry);
      const result = await call.run(isFree ? undefined : entry.reserves);
      if (call.kind === 'tool') this.options.note?.throwIfRefused();
      return result;
    } catch (error) {
      if (this.isUnpaid(call, error)) {
        const writes = mayWrite(call, this.journal.findEntry(entry.call, entry.try) ?? entry);
        const isQuestion = isCadreError(error) && isQuestionFailure(error);
        await this.markUnpaid(entry, writes && !isQuestion ? 'thrown' : undefined);
      } else if (call.kind === 'model') {
        // The call was aborted, or failed after the provider may have begun, as behind a gateway.
        const estimate = call.onAbort?.estimate(performance.now() - began, entry.reserves ?? NOTHING);
        await this.settleAborted(entry, estimate ?? reservedUsage(entry));
      }
      throw error;
    }
  }

  /** Replaces the reservation only after the journal has the estimate, so that both show the same figure. */
  private async settleAborted(entry: CallEntry, estimate: ModelUsage): Promise<void> {
    try {
      await this.journal.recordEstimate(entry, estimate);
      this.charges.settle(entry, estimate);
    } catch (error) {
      const message = 'Could not record the cost of an aborted call, so it counts with its maximum cost';
      this.options.log.warn(message, { call: entry.call, error });
    }
  }

  /** Settles the estimate of an earlier attempt, whose worker may have stopped before the accounts received it. */
  private settleEarlier(entry: CallEntry, estimate: ModelUsage): void {
    if (entry.by !== this.by) this.charges.settle(entry, estimate);
  }

  /**
   * Records the start of the call. Returns false if another attempt has started it. Releases the reservation
   * if the call does not start.
   */
  private async begin(entry: CallEntry, placed: Placed | undefined): Promise<boolean> {
    let begun = false;
    try {
      const fields = placed?.fields?.();
      const whole = { ...entry, ...(fields instanceof Promise ? await fields : fields) };
      this.options.signal.throwIfAborted();
      begun = await this.journal.begin(whole);
    } catch (error) {
      throw error instanceof Overtaken ? (this.options.onOvertaken?.() ?? error) : error;
    } finally {
      if (!begun) this.charges.settle(entry, NOTHING);
    }
    return begun;
  }

  private async recall(key: string): Promise<JournalRecord | undefined> {
    const record = await this.journal.recall(key);
    if (record === undefined || this.records.has(key)) return record;
    const entry = this.journal.findEntry(key, record.try);
    // The worker may have died before the accounts received the cost.
    if (entry !== undefined && !this.journal.isCounted(key, record.try))
      this.charges.settle(entry, record.usage ?? NOTHING);
    this.keep(key, record, false);
    return record;
  }

  /** True if the last try of a call without a record may have been paid. */
  private async mayBePaid(key: string, tries: number): Promise<boolean> {
    const entry = this.journal.findEntry(key, tries);
    return entry !== undefined && !(await this.journal.isMarkedUnpaid(entry));
  }

  private keep(key: string, record: JournalRecord, isNew: boolean): void {
    if (this.records.has(key)) return;
    this.records.add(key);
    if (record.usage !== undefined && !this.journal.isCounted(key, record.try))
      this.usage = addUsage(this.usage ?? [], [record.usage]);
    this.options.onRecord?.(key, this.usage ?? [], isNew);
  }

  private isUnpaid<Result>({ kind, unpaid }: Call<Result>, error: unknown): boolean {
    if (unpaid !== undefined) return unpaid(error);
    return kind === 'tool' ? !this.options.signal.aborted : isUnpaid(error);
  }

  /**
   * Records that a call cost nothing. If that fails, it is only logged, because the error of the call is more
   * important. `thrown`: a write has failed, and may have had its effect first.
   */
  private async markUnpaid(entry: CallEntry, why?: 'neverBegun' | 'thrown'): Promise<void> {
    this.charges.settle(entry, NOTHING);
    try {
      // This mark comes first, because the other one alone reads as a call that waits for a person.
      if (why === 'thrown') await this.journal.markThrown(entry);
      await this.journal.markUnpaid(entry, why === 'neverBegun' ? why : undefined);
    } catch (error) {
      this.options.log.warn('Could not record that a call cost nothing', { call: entry.call, error });
    }
  }

  /** Frees the reservation of the last try if it was aborted, because the next try may need the room. */
  private async prepareRepeat(
    key: string,
    tries: number,
    { name }: Pick<Call<unknown>, 'name'>,
  ): Promise<void> {
    const entry = this.journal.findEntry(key, tries);
    const estimate = entry && (await this.journal.readEstimate(entry));
    if (entry !== undefined && estimate !== undefined) this.settleEarlier(entry, estimate);
    // This attempt has seen the try fail, and gives the call to the next model.
    if (entry?.by === this.by) return;
    this.options.log.warn('An earlier attempt started this call but recorded no result: it is made again', {
      call: callIndex(key),
      name,
    });
  }
}

function mayWrite<Result>({ runsAsStep, trace }: PlacedCall<Result>, entry: CallEntry): boolean {
  if (runsAsStep || entry.kind !== 'tool') return false;
  if (entry.use !== undefined) return entry.use.exclusive === true;
  // A user's call can have a colon in its name, like the records of Cadre. Those have no trace.
  return trace !== false || isWrite(entry);
}

/**
 * Returns the amount to reserve. A call that is charged only afterwards reserves zero, because accounts
 * accept costs only for a reservation.
 */
function readReserves(
  call: Pick<Call<unknown>, 'name' | 'reserves'> & { usageOf?: unknown },
): MaximumCost | undefined {
  const { reserves = call.usageOf === undefined ? undefined : NOTHING } = call;
  return reserves && roundUp(reserves, '`reserves`', call);
}

/**
 * Rounds amounts up to whole numbers, as accounts need them. Throws AgentOutputInvalid for an invalid amount.
 */
function roundUp<Given extends Amount>(given: Given, what: string, { name }: { name: string }): Given {
  const whole = wholeAmounts(given);
  if (whole !== undefined) return whole;
  throw new CadreError(
    'AgentOutputInvalid',
    `Expected ${what} in the call of ${name} to have only numbers of 0 or more`,
  );
}

/**
 * Returns a JSON copy of the record, so that every attempt returns the same result. Throws
 * AgentOutputInvalid.
 */
function copyAsJson<Result>(record: JournalRecord, { kind, name }: Call<Result>): JournalRecord {
  try {
    // Only results of tools are checked strictly, because an agent cannot correct the answer of a provider.
    const json = kind === 'tool' ? strictJson(record) : JSON.stringify(record);
    return JSON.parse(json ?? 'null') as JournalRecord;
  } catch (cause) {
    const [reason = ''] = failureInfo(cause).message.split('\n');
    throw new CadreError(
      'AgentOutputInvalid',
      `Expected the result of the ${kind} ${name} to be JSON without bigints or circular references: ${reason}`,
      { cause },
    );
  }
}
