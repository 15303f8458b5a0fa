/**
 * The unfinished turns of a thread, from its claims and from the workflow that earlier releases start.
 *
 * 1. Only the first unfinished turn has a task. Its sender starts it if the thread is idle, and `cadreNextTurn` otherwise.
 * 2. A sender may die, and a task may be terminated. So any client that finds the first turn without a running task
 *    wakes `cadreNextTurn`, which starts or ends it.
 */
import type { WorkflowExecutionDescription } from '@temporalio/client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { CadreError } from '../../../core/errors/failures';
import {
  DENIED_MEMO,
  NEXT_TURN_WORKFLOW,
  THREAD_CHANGED_SIGNAL,
  taskQueue,
} from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { type ThreadMemo, nextTurnWorkflowId, threadWorkflowId } from '../../../core/thread/turn';
import { DROPPED, type ThreadChange } from '../../../core/thread/turn-task';
import { AnswerIds } from '../../../storage/thread/answer-ids';
import { type ClaimedQueue, Claims, type QueueItem } from '../../../storage/thread/claims';
import { Imports } from '../../../storage/thread/imports';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import { readAhead } from '../../../util/read-ahead';
import { pollFor, pollUntil } from '../../../util/waiting';
import { endFinishedHold } from '../../../client/deletion-hold';
import { EarlierQueue } from './earlier-queue/earlier-queue';
import { checkLostTask } from './lost-task';
import type { Sender } from './thread-access';
import { type ThreadClient, isRunning } from './thread-client';
import { DELETION_WAIT, readHold } from './thread-hold';
import { type ThreadWriter, writeToThread } from './thread-writer';
import type { DELETED } from '../../../storage/records/write-unless-deleted';

export interface QueueState extends ThreadMemo {
  /** The same turns as in `turns`. */
  readonly items: readonly QueueItem[];
  readonly last: ClaimedQueue | undefined;
  /** True while a deletion holds the thread. */
  readonly isHeld: boolean;
}

/** The facts that a sender reads once, and passes on. If it is outdated, the sender loses its claim and reads again. */
export interface ThreadHead extends Sender {
  readonly queued: QueueState;
}

const READS_AT_ONCE = 8;
/** Wait for a worker to end a terminated turn. Without a worker, that turn counts as unfinished. */
const REPAIR_WAIT = { interval: 50, timeLimit: 3000 };

export class ThreadQueue {
  readonly claims: Claims;
  readonly answerIds: AnswerIds;
  readonly earlier: EarlierQueue;
  /** Id of the workflow `cadreNextTurn`. */
  readonly workflowId: string;

  constructor(
    private readonly client: ThreadClient,
    readonly key: string,
  ) {
    this.claims = new Claims(client.artifacts, key);
    this.answerIds = new AnswerIds(client.artifacts, key);
    this.earlier = new EarlierQueue(client.temporal, client.cadre, key);
    this.workflowId = nextTurnWorkflowId(client.cadre, key);
  }

  /** Needs no worker, and changes nothing. */
  async read(): Promise<QueueState> {
    const { seen } = this.claims;
    const ahead = seen && readAhead(this.readAfter(seen));
    const last = await this.claims.readLast();
    return ahead && last === seen ? ahead : this.readAfter(last);
  }

  /**
   * `last` must exist before this read. A deletion that has missed that claim then has its hold already, and the earlier
   * workflow lacks one of its claimed turns only if that turn has left it.
   */
  private async readAfter(last: ClaimedQueue | undefined): Promise<QueueState> {
    const early = new Map(
      (last?.items.slice(0, READS_AT_ONCE) ?? []).map(({ turn }) => [
        turn,
        readAhead(this.recordsOf(turn).readProgress()),
      ]),
    );
    const { isHeld, workflow } = await readHold(this.client, this.key);
    const earlier = this.earlier.parseMemo(workflow);
    const claimed = (last?.items ?? []).filter(
      ({ turn, claim }) => claim !== undefined || earlier.turns.includes(turn),
    );
    const unclaimed = earlier.turns.filter((turn) => claimed.every((item) => item.turn !== turn));
    const all = [...claimed, ...unclaimed.map((turn) => ({ turn }))];
    const progress = await mapConcurrently(all, READS_AT_ONCE, async ({ turn }) => {
      const records = this.recordsOf(turn);
      const found = await (early.get(turn) ?? records.readProgress());
      // A deletion removes the records of a turn before its claim.
      const isDeleted = isHeld && (await records.message.read()) === undefined;
      return { ...found, isOpen: found.isOpen && !isDeleted };
    });
    const items = all.filter((_, index) => progress[index]?.isOpen);
    return {
      ...earlier,
      isHeld,
      ended: Math.max(earlier.ended, last?.ended ?? 0, ...progress.map(({ ended }) => ended)),
      turns: items.map(({ turn }) => turn),
      items,
      last,
    };
  }

  /** Like {@link read}, and finishes an import. A new claim must follow this read. */
  async finishImport(): Promise<QueueState> {
    const state = await this.read();
    const { last, isHeld } = state;
    if (last && !isHeld && (await new Imports(this.client.artifacts, this.key).isUnfinished(last)))
      await this.write(state, ({ store }) => new Imports(store, this.key).finish(last));
    return state;
  }

  /** Writes to the thread that the caller has read. If that thread was deleted meanwhile, removes the late records. */
  write<Result>(
    { last }: Pick<QueueState, 'last'>,
    write: (writer: ThreadWriter) => Promise<Result>,
  ): Promise<Result | typeof DELETED> {
    return writeToThread(this.client, this.key, last, write);
  }

  /** Like {@link finishImport}, and lets the thread continue if its first turn has no running task. Leaves `own` to its sender. */
  async open(own?: string): Promise<QueueState> {
    const state = await this.finishImport();
    const [first] = state.items;
    if (first?.claim === undefined || first.turn === own || state.isHeld) return state;
    const task = await this.client.temporal.workflow.getHandle(first.turn).describe().catch(unlessNotFound);
    if (task !== undefined && isRunning(task))
      return { ...state, ...omitUndefined({ denied: task.memo?.[DENIED_MEMO] as string | undefined }) };
    await this.repair(first.turn, task);
    return this.finishImport();
  }

  /** Like {@link open}, but first waits up to 30 s for a deletion. Throws DeletionUnfinished. */
  async openAfterDeletion(own?: string): Promise<QueueState> {
    const { temporal, cadre, artifacts } = this.client;
    const read = async (): Promise<QueueState> => {
      const found = await this.open(own);
      if (found.isHeld) await endFinishedHold(temporal, cadre, artifacts, threadWorkflowId(cadre, this.key));
      return found;
    };
    const state = await pollFor(read, ({ isHeld }) => !isHeld, DELETION_WAIT);
    if (!state.isHeld) return state;
    throw new CadreError(
      'DeletionUnfinished',
      'The thread is being deleted. Wait for the deletion, or repeat it if it was interrupted',
    );
  }

  /** Lets a worker check if the next turn can start. */
  async wake(change: ThreadChange = {}): Promise<void> {
    await this.client.temporal.workflow.signalWithStart(NEXT_TURN_WORKFLOW, {
      workflowId: this.workflowId,
      taskQueue: taskQueue(this.client.cadre),
      args: [this.key],
      signal: THREAD_CHANGED_SIGNAL,
      signalArgs: [change],
      workflowTaskTimeout: '3s',
    });
  }

  /** Like {@link wake}, for readers that poll. */
  async wakeUnlessWaiting(): Promise<void> {
    if (!(await this.isWaitingForWorker())) await this.wake();
  }

  /** Frees the place of a withdrawn turn. */
  async remove(turn: string): Promise<void> {
    const waiting = this.client.temporal.workflow.getHandle(this.workflowId);
    await Promise.all([
      this.earlier.remove(turn),
      waiting.signal(THREAD_CHANGED_SIGNAL).catch(unlessNotFound),
    ]);
  }

  private async repair(turn: string, endedTask: WorkflowExecutionDescription | undefined): Promise<void> {
    const records = this.recordsOf(turn);
    const { isOpen, hasBegun } = await records.readProgress();
    if (!isOpen) return;
    const hasRun =
      hasBegun ||
      (endedTask && (await checkLostTask(this.client.temporal, records, endedTask)) !== undefined);
    // The workers may use another store, so only this client can remove the turn from its queue.
    if (endedTask && !hasRun) await records.withdraw(DROPPED);
    await this.wakeUnlessWaiting();
    if (hasRun) await pollUntil(async () => !(await records.isOpen()), REPAIR_WAIT);
  }

  /** Readers poll, so their signals would fill the history of `cadreNextTurn` while no worker runs. */
  private async isWaitingForWorker(): Promise<boolean> {
    const found = await this.client.temporal.workflow
      .getHandle(this.workflowId)
      .describe()
      .catch(unlessNotFound);
    const task = found !== undefined && isRunning(found) ? found.raw.pendingWorkflowTask : undefined;
    return Boolean(task && !task.startedTime);
  }

  private recordsOf(turn: string): TurnRecords {
    return new TurnRecords(this.client.artifacts, turn);
  }
}
