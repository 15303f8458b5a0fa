import { continueAsNew, executeChild, proxyActivities } from '@temporalio/workflow';
import { Saga } from '../../../src/workflows';

/** Runs one step in a child workflow, after a continue-as-new. */
export async function relay({ continued }: { continued?: boolean }): Promise<unknown> {
  return continued ? executeChild(leaf) : continueAsNew({ continued: true });
}

export function leaf(): Promise<unknown> {
  return new Saga().step('look', { agent: 'mirror', input: {} });
}

/** Schedules activities on a queue without a worker. They have a priority key, like the ranges of a batch. */
export async function enqueue({ count }: { count: number }): Promise<void> {
  const { wait } = proxyActivities<{ wait(): Promise<void> }>({
    taskQueue: 'idle',
    startToCloseTimeout: '1 hour',
    priority: { priorityKey: 5 },
  });
  await Promise.all(Array.from({ length: count }, () => wait()));
}
