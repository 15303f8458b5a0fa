/** Gives a task's function its results and messages. */
import { callError } from '../../core/delegation/call-errors';
import type { PassRequest, Receipt } from '../../core/delegation/pass';
import type { CallRecord, Delivery, TaskMessage } from '../../core/delegation/types';
import { failureInfo } from '../../core/errors/failure-info';
import { truncate } from '../../core/text/one-line';
import type { Suspension } from '../../core/task/activity-payloads';
import type { Stored } from '../../core/values/stored';
import type { ArtifactStore } from '../../storage/artifact-store';
import { load } from '../../storage/stored-values';
import { validate } from '../schemas/validate';
import type { OpenCall, Settled, TaskFunction } from './task-function';

const PROBLEM_LENGTH = 500;

/** Loads a value for the function. It gets a copy, because it may change the value. */
export async function loadFor(
  running: TaskFunction,
  stored: Stored,
  artifacts: ArtifactStore,
): Promise<unknown> {
  if ('value' in stored) {
    const json = JSON.stringify(stored.value ?? null);
    running.bytes += json.length;
    return JSON.parse(json);
  }
  running.bytes += stored.bytes;
  return load(artifacts, stored);
}

/** Returns the result of a call as the function gets it. `problem`: a message does not match its schema. */
export async function settledOf(
  running: TaskFunction,
  record: CallRecord,
  artifacts: ArtifactStore,
): Promise<Settled | { readonly problem: string }> {
  const { id, result } = record;
  if (result === undefined) return { problem: 'The result is not recorded' };
  if ('failure' in result) return { error: callError(record, result.failure) };
  const value = await loadFor(running, result.output, artifacts);
  const { schema, message } = running.open.get(id) ?? {};
  if (schema === undefined) return { value };
  try {
    return {
      value: await validate(schema, value, 'InputInvalid', `The message "${message}"`, { showsValues: true }),
    };
  } catch (error) {
    return { problem: truncate(failureInfo(error).message, PROBLEM_LENGTH) };
  }
}

/** The new results and messages of one pass. */
export class Deliveries {
  readonly delivered: Delivery[] = [];
  readonly receipts: Receipt[] = [];
  private readonly unread: Set<TaskMessage>;

  constructor(
    private readonly running: TaskFunction,
    private readonly request: PassRequest,
    private readonly artifacts: ArtifactStore,
  ) {
    this.unread = new Set(request.messages);
  }

  /** Delivers until the function ends. Returns the problem if a recorded message no longer matches its schema. */
  async execute(): Promise<string | undefined> {
    const reported = new Set(this.running.listAborted());
    for (const record of this.request.ended) {
      const { message, until } = record.wait ?? {};
      const isTimer = until !== undefined && (message === undefined || !hasOutput(record));
      // A message that was sent in time beats the timer, also if no worker ran in between.
      if (isTimer) await this.deliverMessages(until);
      if (this.running.end() !== undefined) return undefined;
      const call = this.running.open.get(record.id);
      // The task must first record the stop of a call that this pass has aborted.
      if (call === undefined || (call.signal?.aborted && !reported.has(call.id))) continue;
      if (!this.running.accepts(call.id)) continue;
      const problem = await this.deliver(record, isTimer ? until : 0);
      if (problem !== undefined) return problem;
    }
    await this.deliverMessages(Infinity);
    return undefined;
  }

  /** Returns the running calls to stop: those with an aborted signal, and those without which the function has returned. */
  listAborted(): string[] {
    const { running, request } = this;
    const ended = new Set(request.ended.map(({ id }) => id));
    const abandoned = running.listAbandoned().filter(({ id, isAgent }) => isAgent && !ended.has(id));
    return [...new Set([...running.listAborted(), ...abandoned.map(({ id }) => id)])];
  }

  /** Returns the recorded calls of agents that the function gives up by returning. Undefined if there are none. */
  listGivenUp(): Pick<Suspension, 'unfinished' | 'losers' | 'undoesEarly'> | undefined {
    const { running, request } = this;
    const others = new Set([...request.ended, ...running.matcher.added].map(({ id }) => id));
    const unfinished = [...running.open.values()].flatMap(({ id, isAgent }) =>
      isAgent && !others.has(id) ? [id] : [],
    );
    const losers = running.listLosers(request.ended.filter(hasOutput).map(({ id }) => id));
    if (unfinished.length + losers.length === 0) return undefined;
    return {
      ...(unfinished.length > 0 && { unfinished }),
      ...(losers.length > 0 && { losers }),
      undoesEarly: true,
    };
  }

  private async deliverMessages(sentBy: number): Promise<void> {
    for (const message of this.unread) {
      const step = message.sentAt <= sentBy ? this.findReceiver(message)?.id : undefined;
      if (step === undefined || !this.running.accepts(step)) continue;
      this.unread.delete(message);
      const problem = await this.deliver(
        { id: step, key: '', agent: 'receive', result: { output: message.data } },
        0,
      );
      this.receipts.push({ id: message.id, step, ...(problem === undefined ? {} : { problem }) });
    }
  }

  /**
   * Returns the first `receive` of the latest burst, because an older one may have lost a race. Undefined if that
   * one is not recorded yet: the next pass then delivers the message.
   */
  private findReceiver({ name, sentAt }: TaskMessage): OpenCall | undefined {
    let receiver: OpenCall | undefined;
    for (const call of this.running.open.values()) {
      if (call.message !== name || call.burst <= (receiver?.burst ?? -1) || call.hasLost()) continue;
      const ended = this.request.ended.find(({ id }) => id === call.id);
      const isOver = ended !== undefined && (hasOutput(ended) || sentAt > (ended.wait?.until ?? Infinity));
      if (!isOver) receiver = call;
    }
    return this.running.matcher.added.some(({ id }) => id === receiver?.id) ? undefined : receiver;
  }

  private async deliver(record: CallRecord, notBefore: number): Promise<string | undefined> {
    const settled = await settledOf(this.running, record, this.artifacts);
    if ('problem' in settled) return settled.problem;
    const at = Math.max(this.running.now, this.request.now, notBefore);
    this.delivered.push({ step: record.id, at });
    await this.running.deliver(record, settled, at);
    return undefined;
  }
}

function hasOutput({ result }: CallRecord): boolean {
  return result !== undefined && 'output' in result;
}
