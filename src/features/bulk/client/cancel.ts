/** Cancels running tasks, turns, jobs and batches. */
import { TaskHandle } from '../../../assembly/task-handle';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { readThreadOfTask } from '../../../client/listing/read-thread';
import { type SelectedTask, selectTasks } from '../../../client/listing/select-tasks';
import { listTasks } from '../../../client/task/list-tasks';
import { originalId } from '../../../core/naming/names';
import { parseRowId } from '../../../core/task/rows';
import type { FixedSelection } from '../../../core/task/selection';
import { jobOfTask } from '../../../core/thread/job';
import { isTurn } from '../../../core/thread/turn-of-task';
import { mapConcurrently } from '../../../util/map-concurrently';
import { openBatch } from '../../batch/client';
import { Thread } from '../../thread/client/thread';
import { findOutermost } from '../../undo/client/selection/find-callers';
import { READS_AT_ONCE } from '../../undo/client/selection/run-undo';
import type { BulkOutcome, LeftItem, Target } from '../core/bulk';
import type { Action, BulkClient, TaskPreview } from './action';
import { type RunningTask, readRunningTask } from '../../undo/client/read-running-task';
import { listDecisions } from './list-decisions';

/** Time in ms for which the list of waiting rows and jobs is reused. Temporal's list is about as far behind. */
const LIST_AGE = 1000;

export class Cancel implements Action {
  private selected = new Set<string>();
  private called: { readonly byCaller: Promise<Map<string, string[]>>; readonly readAt: number } | undefined;
  private readonly callers = new Map<string, string>();

  constructor(private readonly client: BulkClient) {}

  select(selection: FixedSelection): AsyncIterable<SelectedTask> {
    return selectTasks(
      this.client,
      this.client.cadre,
      selection,
      false,
      ({ status }) => status === 'running',
    );
  }

  /** The newest task comes first, so that the end of a queue's holder does not start a task of the list. */
  arrange(tasks: readonly SelectedTask[]): SelectedTask[] {
    this.selected = new Set(tasks.map(({ id }) => id));
    return tasks.toSorted((a, b) => b.startedAt - a.startedAt);
  }

  async preview({ id, caller }: SelectedTask): Promise<TaskPreview> {
    const owner = await this.findOwner(id, caller);
    if (owner !== undefined) {
      const command = `npx --no-install cadre cancel ${owner}`;
      const message = `is part of ${owner}, which the selection does not match`;
      return this.selected.has(owner) ? {} : { left: [{ id, reason: 'refused', message, command }] };
    }
    const found = await readRunningTask(this.client.temporal, id);
    if (found === undefined) return {};
    const left = await this.findObstacles(id, found);
    if (left.length > 0) return { left };
    if (found.isStopping) return { left: [{ id, reason: 'refused', message: 'is already stopping' }] };
    return { listed: [{ item: { id }, target: { id, firstRunId: found.firstRunId } }] };
  }

  async apply({ id, firstRunId }: Target): Promise<Omit<BulkOutcome, 'id'>> {
    const { client } = this;
    const found = await readRunningTask(client.temporal, id);
    if (found === undefined || found.firstRunId !== firstRunId || (found.isStopping && !found.isPastPivot))
      return { status: 'unneeded' };
    const [obstacle] = await this.findObstacles(id, found);
    if (obstacle !== undefined) {
      const { id: _id, reason: _reason, ...shown } = obstacle;
      return { status: 'changed', ...shown };
    }
    if (found.isBatch) await (await openBatch(client, id))?.cancel().catch(unlessNotFound);
    else await (await this.openTask(id)).cancel();
    return { status: 'requested' };
  }

  /** The handle of a turn also takes a turn that has not begun out of its thread's queue. */
  private async openTask(id: string): Promise<Pick<TaskHandle, 'cancel'>> {
    const { client } = this;
    const { thread } = isTurn(id) ? await readThreadOfTask(client, client.cadre, id) : { thread: undefined };
    return thread === undefined
      ? new TaskHandle(client.temporal, client.artifacts, id)
      : new Thread(client, thread, {}).handleOf(id);
  }

  /** Returns the batch or the task with which a row or a map stops. */
  private async findOwner(id: string, caller: string | undefined): Promise<string | undefined> {
    if (caller !== undefined) return caller;
    const batch = parseRowId(id)?.batch;
    return batch !== undefined && (await readRunningTask(this.client.temporal, batch)) ? batch : undefined;
  }

  private async findObstacles(id: string, task: RunningTask): Promise<LeftItem[]> {
    // A batch only stops, and its rows ask again when it continues.
    if (task.isBatch) return [];
    if (task.isPastPivot)
      return [
        { id, reason: 'refused', message: 'cannot be cancelled, because its pivot may have taken effect' },
      ];
    const called = task.mayHaveCalledTasks ? ((await this.listWaitingCalls()).get(originalId(id)) ?? []) : [];
    const decisions = await mapConcurrently(called, READS_AT_ONCE, async (call) => {
      const found = await readRunningTask(this.client.temporal, call);
      return (found ? listDecisions(call, found) : []).map(({ step: _step, ...left }) => ({
        ...left,
        id,
        message: `has called ${call}: ${left.message}`,
      }));
    });
    return [...listDecisions(id, task), ...decisions.flat()];
  }

  /** Returns the rows and jobs that wait for a person, by their outermost caller, whose cancellation would reach them. */
  private listWaitingCalls(): Promise<Map<string, string[]>> {
    if (this.called === undefined || Date.now() - this.called.readAt > LIST_AGE) {
      const byCaller: Promise<Map<string, string[]>> = this.readWaitingCalls().finally(
        () => (this.called = { byCaller, readAt: Date.now() }),
      );
      this.called = { byCaller, readAt: Infinity };
    }
    return this.called.byCaller;
  }

  private async readWaitingCalls(): Promise<Map<string, string[]>> {
    const { client } = this;
    const byCaller = new Map<string, string[]>();
    for await (const { id } of listTasks(client.temporal, client.cadre, {
      limit: Infinity,
      needsAttention: true,
    })) {
      const own = originalId(id);
      if (!parseRowId(own) && !jobOfTask(own)) continue;
      const caller = this.callers.get(own) ?? (await findOutermost(client, own));
      this.callers.set(own, caller);
      if (caller !== own) byCaller.set(caller, [...(byCaller.get(caller) ?? []), id]);
    }
    return byCaller;
  }
}
