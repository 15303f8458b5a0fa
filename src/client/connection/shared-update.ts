/**
 * Sends an update to a workflow that many workers share: a budget account or a throttle. Breakers do not use this,
 * because their reports are not safe to repeat, and have too little time to wait for a seat.
 *
 * Temporal allows ten updates in flight per workflow. An eleventh aborts those ten. The server then repeats all of
 * them, so they abort each other until their deadlines. Senders must stay below the limit without knowing each other.
 *
 * 1. Each position of the history has a few seats, and a seat is the id of an update. Temporal counts one id once.
 * 2. Temporal delivers the first message for a seat, and gives its reply to all senders that chose this seat.
 * 3. A sender accepts only a reply with its own ticket. Otherwise it backs off, and chooses a seat again.
 * 4. Slow requests for several positions can still exceed the limit. So a request has a short deadline, after which its
 *    sender only polls for the reply. A poll does not repeat an aborted update.
 */
import { randomInt, randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Client,
  WithStartWorkflowOperation,
  WorkflowNotFoundError,
  type WorkflowStartOptions,
  WorkflowUpdateFailedError,
  WorkflowUpdateRPCTimeoutOrCancelledError,
} from '@temporalio/client';
import { type Ticketed, WorkflowBusy } from '../../core/task/tickets';
import { backoff } from '../../core/time/backoff';
import { LATE, within } from '../../util/waiting';
import { GRPC_STATUS, hasStatus, isNotFound, unlessNotFound } from './grpc-status';

const SEATS = 4;
/** Limits in ms of the random wait before the third try, and before later ones. */
const WAITS = [400, 1600] as const;
/** Deadline in ms of a request for a seat. */
const REQUEST_TIME = 1000;
/** Time in ms after the deadline at which a sender gives up. A worker's connection repeats requests beyond it. */
const OVERTIME = 1000;
/** First and longest time in ms between two looks at a run that has not answered. */
const LOOK_INTERVALS = [250, 1000] as const;
const LAST_REPLY_WAIT = 50;

export interface SharedUpdate {
  readonly workflowType: string;
  /** Starts the workflow if it does not run. */
  readonly start: WorkflowStartOptions;
  readonly name: string;
  /** Must be safe to repeat. */
  readonly message: unknown;
  /** Deadline in ms since 1970. */
  readonly by: number;
}

interface Seat {
  readonly updateId: string;
  /** Undefined if the workflow does not run. */
  readonly runId: string | undefined;
}

/** Returns the workflow's reply. Rejects with {@link WorkflowBusy}, or with the SDK's error. */
export function sendSharedUpdate<Reply>(client: Client, update: SharedUpdate): Promise<Reply> {
  return client.withDeadline(update.by, () => new Sending<Reply>(client, update).run());
}

class Sending<Reply> {
  private readonly ticket = randomUUID();
  private readonly workflowId: string;
  /** The seats that other senders had taken. */
  private readonly taken = new Set<string>();

  constructor(
    private readonly client: Client,
    private readonly update: SharedUpdate,
  ) {
    this.workflowId = update.start.workflowId;
  }

  async run(): Promise<Reply> {
    try {
      const sending = this.trySeats().then((seated) => seated ?? this.sendWithStart(this.ticket));
      const answer = await within(sending, this.update.by + OVERTIME - Date.now(), { ref: false });
      if (answer === LATE) throw this.timedOut();
      const { ticket: _ticket, ...reply } = answer;
      return reply as Reply;
    } catch (error) {
      if (error instanceof WorkflowUpdateFailedError) throw error;
      const isBusy = this.taken.size > 0 || hasStatus(error, GRPC_STATUS.resourceExhausted);
      throw isBusy ? new WorkflowBusy(this.workflowId, error) : error;
    }
  }

  /** Returns undefined if only an update with a separate id can tell the outcome. */
  private async trySeats(): Promise<Ticketed<Reply> | undefined> {
    for (let retries = 0; ; retries += 1) {
      const seat = await this.chooseSeat();
      // The server has answered this seat, but reports the same position again.
      if (this.taken.has(seat.updateId)) return undefined;
      try {
        const reply = await this.send(seat);
        if (reply.ticket === this.ticket) return reply;
        this.taken.add(seat.updateId);
      } catch (error) {
        // The workflow may have rejected the message of another sender.
        if (error instanceof WorkflowUpdateFailedError) return undefined;
        // Otherwise the run has ended, or the server has dropped the update.
        if (seat.runId === undefined || !isNotFound(error)) throw error;
      }
      const wait = Math.random() * backoff(retries, ...WAITS);
      if (Date.now() + wait >= this.update.by) throw this.timedOut();
      await delay(wait);
    }
  }

  private timedOut(): Error {
    return new WorkflowUpdateRPCTimeoutOrCancelledError(`${this.workflowId} has not answered in time`);
  }

  private async chooseSeat(): Promise<Seat> {
    const { options, workflowService } = this.client;
    const request = { namespace: options.namespace, execution: { workflowId: this.workflowId } };
    const found = await workflowService.describeWorkflowExecution(request).catch(unlessNotFound);
    const { execution, historyLength, closeTime } = found?.workflowExecutionInfo ?? {};
    const runId = execution?.runId ?? undefined;
    const updateId = `${runId ?? 'start'}/${Number(historyLength ?? 0)}/${randomInt(SEATS)}`;
    return { updateId, runId: closeTime ? undefined : runId };
  }

  /** Names the run, so that the seats of an ended run take no room in the next one. */
  private async send({ updateId, runId }: Seat): Promise<Ticketed<Reply>> {
    if (runId === undefined) return this.sendWithStart(updateId);
    const abandoned = new AbortController();
    const sending = this.sendToRun(updateId, runId, abandoned.signal);
    // The server may call an ended run busy, and the connection would repeat that request for seconds.
    for (let looks = 1; ; looks += 1) {
      const reply = await within(sending, backoff(looks, ...LOOK_INTERVALS));
      if (reply !== LATE) return reply;
      // If the look fails, the request still has its outcome.
      const present = await this.chooseSeat().catch(() => undefined);
      if (present === undefined) return sending;
      if (present.runId !== runId) break;
    }
    abandoned.abort();
    // The run may have answered in its last workflow task.
    const last = await within(sending, LAST_REPLY_WAIT).catch((): typeof LATE => LATE);
    if (last === LATE) throw new WorkflowNotFoundError('The run has ended', this.workflowId, runId);
    return last;
  }

  private async sendToRun(updateId: string, runId: string, abandoned: AbortSignal): Promise<Ticketed<Reply>> {
    const { name, message, by } = this.update;
    const run = this.client.workflow.getHandle(this.workflowId, runId);
    const deadline = Math.min(by, Date.now() + REQUEST_TIME);
    try {
      return await this.client.withDeadline(deadline, () =>
        run.executeUpdate<Ticketed<Reply>, [unknown, string]>(name, {
          args: [message, this.ticket],
          updateId,
        }),
      );
    } catch (error) {
      if (deadline === by || !(error instanceof WorkflowUpdateRPCTimeoutOrCancelledError)) throw error;
      abandoned.throwIfAborted();
      return run.getUpdateHandle<Ticketed<Reply>>(updateId).result();
    }
  }

  private sendWithStart(updateId: string): Promise<Ticketed<Reply>> {
    const { workflowType, start, name, message } = this.update;
    const operation = new WithStartWorkflowOperation(workflowType, {
      ...start,
      workflowIdConflictPolicy: 'USE_EXISTING',
    });
    return this.client.workflow.executeUpdateWithStart<never, Ticketed<Reply>, [unknown, string]>(name, {
      args: [message, this.ticket],
      updateId,
      startWorkflowOperation: operation as WithStartWorkflowOperation<never>,
    });
  }
}
