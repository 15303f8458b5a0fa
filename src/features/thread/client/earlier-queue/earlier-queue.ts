/** The queue in the workflow `cadreThread`, which earlier releases have started. */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { DEQUEUE_SIGNAL, THREAD_MEMO } from '../../../../core/naming/names';
import { type ThreadMemo, threadWorkflowId } from '../../../../core/thread/turn';
import { unlessNotFound } from '../../../../client/connection/grpc-status';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { isRunning } from '../thread-client';

export class EarlierQueue {
  private readonly workflowId: string;

  constructor(
    private readonly client: Client,
    cadre: string,
    key: string,
  ) {
    this.workflowId = threadWorkflowId(cadre, key);
  }

  /** Returns the queued turns, including withdrawn and repeated ones. */
  parseMemo(found: WorkflowExecutionDescription | undefined): ThreadMemo {
    const { ended = 0, turns = [], denied } = (found?.memo?.[THREAD_MEMO] ?? {}) as Partial<ThreadMemo>;
    if (found === undefined || !isRunning(found)) return { ended, turns: [] };
    return { ended, turns, ...omitUndefined({ denied }) };
  }

  /** Frees the place of a withdrawn turn. */
  async remove(turn: string): Promise<void> {
    await this.client.workflow.getHandle(this.workflowId).signal(DEQUEUE_SIGNAL, turn).catch(unlessNotFound);
  }
}
