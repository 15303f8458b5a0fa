/** Finds out whether an open workflow has work for a worker, now or soon. */
import type { Client } from '@temporalio/client';
import { unlessNotFound } from '../../client/connection/grpc-status';
import { NEEDS_ATTENTION } from '../../core/naming/names';
import { tsToMs } from '../../core/time/sdk-time';
import { readEvents } from './raw-workflows';
import { DUE_WITHIN } from './repair';

/** `idle`: it waits for a message, a lock, a queue or a distant timer. */
export type Activity = 'ended' | 'busy' | 'waitsForPerson' | 'idle';

const PAGE_SIZE = 1000;

/** Reads the workflows themselves, because lists lag and show no retries or timers. */
export class WorkflowActivity {
  /** The time of each workflow's next timer, and the run and history length for which it holds. */
  private readonly timers = new Map<string, { readonly version: string; readonly firesAt: number }>();

  constructor(private readonly client: Client) {}

  async read(id: string): Promise<Activity> {
    const found = await this.client.workflow.getHandle(id).describe().catch(unlessNotFound);
    if (found?.status.name !== 'RUNNING') return 'ended';
    const { pendingWorkflowTask, pendingActivities, pendingChildren } = found.raw;
    if (pendingWorkflowTask || pendingActivities?.length || pendingChildren?.length) return 'busy';
    const version = `${found.runId}/${found.historyLength}`;
    const known = this.timers.get(id);
    const firesAt = known?.version === version ? known.firesAt : await this.readNextTimer(id);
    this.timers.set(id, { version, firesAt });
    if (firesAt < Date.now() + DUE_WITHIN) return 'busy';
    return found.memo?.[NEEDS_ATTENTION] ? 'waitsForPerson' : 'idle';
  }

  /** Returns Infinity if no timer runs. */
  private async readNextTimer(id: string): Promise<number> {
    const running = new Map<unknown, number>();
    for await (const event of readEvents(this.client, id, PAGE_SIZE)) {
      const started = event.timerStartedEventAttributes;
      if (started) running.set(started.timerId, tsToMs(event.eventTime) + tsToMs(started.startToFireTimeout));
      const ended = event.timerFiredEventAttributes ?? event.timerCanceledEventAttributes;
      if (ended) running.delete(ended.timerId);
    }
    return Math.min(...running.values());
  }
}
