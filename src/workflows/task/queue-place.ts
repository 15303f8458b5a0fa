/**
 * A task's place in the queue of its key. `features/queue` has the queue's workflow.
 *
 * 1. A task joins with an activity, not a local one, so its plan and its key are in history before any notice.
 * 2. Each execution joins and waits for a notice, except after a continue-as-new. A resumed holder gets it at once.
 * 3. Joining again is harmless. A waiting task does so at growing intervals, in case the queue has lost it.
 * 4. A task without a key takes that of the first task that it calls, and keeps it until its own end.
 */
import {
  ActivityCancellationType,
  CancellationScope,
  condition,
  defineSignal,
  getExternalWorkflowHandle,
  proxyActivities,
  setHandler,
  workflowInfo,
} from '@temporalio/workflow';
import { backoff } from '../../core/time/backoff';
import { CadreError } from '../../core/errors/failures';
import { JOIN_QUEUE_ACTIVITY, LEAVE_SIGNAL, QUEUE_SIGNAL } from '../../core/naming/names';
import { opaqueName } from '../../core/naming/opaque-names';
import {
  type JoinRequest,
  type QueueMember,
  type QueueNotice,
  QUEUE_MAXIMUM_TASKS,
  noticeEvents,
  queueId,
} from '../../core/task/queue';
import { mustComplete } from '../../core/event-log/state';
import { sleepOrUntil } from '../sleep-or-until';
import { isDraining } from './draining';
import type { TaskRecord } from '../event-log/task-record';
import { startedAt } from './time-limit';

/** First and longest time in ms between two joins of a waiting task. */
const REJOIN_INTERVALS = [5 * 60_000, 6 * 60 * 60_000] as const;

const noticeSignal = defineSignal<[QueueNotice | undefined]>(QUEUE_SIGNAL);

export class QueuePlace {
  private hasTurn = false;
  private isRefused = false;
  /** The wait that all calls share. It outlasts a cancelled call. */
  private shared: { readonly scope: CancellationScope; readonly ended: Promise<void> } | undefined;

  constructor(private readonly task: TaskRecord) {}

  /** Starts to record notices. `continues`: true after a continue-as-new. */
  listen(continues: boolean): void {
    this.hasTurn = continues && this.task.state.queue?.held === true;
    setHandler(noticeSignal, (notice) => this.receive(notice), {
      description: 'Tells the task its place in the queue of its key',
    });
  }

  /** True if the task has a key, and this execution has not got its turn. */
  get mustWait(): boolean {
    return this.task.state.queue !== undefined && !this.hasTurn;
  }

  /** True if the task has effects to undo or to complete. It then needs its turn even after a cancellation. */
  get hasEffects(): boolean {
    const { state } = this.task;
    return (state.stack ?? []).length > 0 || mustComplete(state);
  }

  /** Resolves when it is the task's turn. Throws the cancellation or QueueFull, unless the task has effects. */
  waitForTurn(): Promise<void> {
    return this.hasEffects ? CancellationScope.nonCancellable(() => this.wait()) : this.wait();
  }

  /** True if the task holds no key, and can wait for one. A row cannot, because the task of its map may hold it. */
  get canQueue(): boolean {
    const { row, mapped } = this.task.state;
    return !this.hasTurn && row === undefined && mapped === undefined;
  }

  /** Resolves when the task holds the key of a called task, or must continue as new. Throws the cancellation. */
  waitForCall(): Promise<void> {
    if (this.shared === undefined) {
      const parent = new CancellationScope({ cancellable: false });
      const scope = new CancellationScope({ cancellable: true, parent });
      // Joins are retried without a limit, so only `leave` makes the wait reject.
      this.shared = { scope, ended: scope.run(() => this.wait(Date.now())).catch(() => undefined) };
    }
    return condition(() => this.hasTurn || isDraining(this.task));
  }

  /** Gives up the place or the turn. Never rejects. */
  async leave(): Promise<void> {
    if (this.shared !== undefined) {
      this.shared.scope.cancel();
      await this.shared.ended;
    }
    const queue = getExternalWorkflowHandle(this.queueId());
    await CancellationScope.nonCancellable(() => queue.signal(LEAVE_SIGNAL, this.member())).catch(
      () => undefined,
    );
  }

  private receive(notice: QueueNotice | undefined): void {
    for (const event of noticeEvents(this.task.state.queue, notice)) this.task.record(event);
    this.hasTurn ||= notice?.type === 'dequeued';
    this.isRefused = notice?.type === 'full' && !this.hasEffects && this.shared === undefined;
  }

  private async wait(since = startedAt()): Promise<void> {
    const isAnswered = (): boolean => this.hasTurn || this.isRefused;
    for (let joins = 1; !isAnswered(); joins += 1) {
      await this.join(joins > 1, since);
      if (!isAnswered())
        await sleepOrUntil(backoff(joins, ...REJOIN_INTERVALS), 'wait in the queue', isAnswered);
    }
    if (this.hasTurn) return;
    throw new CadreError('QueueFull', `The queue of the task's key already has ${QUEUE_MAXIMUM_TASKS} tasks`);
  }

  private join(checksHolder: boolean, since: number): Promise<void> {
    const { runId, firstExecutionRunId: firstRunId } = workflowInfo();
    const { [JOIN_QUEUE_ACTIVITY]: join } = proxyActivities<{
      [JOIN_QUEUE_ACTIVITY](request: JoinRequest): Promise<void>;
    }>({
      startToCloseTimeout: '10 seconds',
      retry: { initialInterval: 100, maximumInterval: '5 seconds' },
      // An abandoned activity could join after the task has left.
      cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
      activityId: JOIN_QUEUE_ACTIVITY,
      summary: 'join the queue',
    });
    const entry = {
      ...this.member(),
      runId,
      startedAt: since,
      ...(firstRunId === runId ? {} : { firstRunId }),
    };
    return join({ queue: this.queueId(), entry, checksHolder });
  }

  private member(): QueueMember {
    return { ticket: opaqueName(this.task.state.root), id: workflowInfo().workflowId };
  }

  private queueId(): string {
    const { queue, tenant } = this.task.state;
    return queueId(workflowInfo().taskQueue, queue?.key ?? '', tenant);
  }
}
