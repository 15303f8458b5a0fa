import type { Client } from '@temporalio/client';
import type { QueueStatus } from '../activities/election/roster';
import { describeQueue } from '../client/deployment/queue';
import { omitUndefined } from '../core/values/omit-undefined';

/** Time for which a queue's status is cached, in ms. */
const FRESH = 1000;
/** Temporal Cloud counts these calls towards its limit of 30 visibility calls per second. */
const FRESH_ON_CLOUD = 10_000;

/**
 * Asks the server for the pollers and backlog of a queue. Fields that the server does not report are absent.
 * Answers are cached for {@link FRESH} ms, so that parallel plans share one request. After a failed
 * request, the last answer stays valid.
 */
export function queueStatus(client: Client, cloud = false): QueueStatus {
  const asked = new Map<string, { at: number; status: ReturnType<QueueStatus> }>();
  return (queue) => {
    const now = performance.now();
    const last = asked.get(queue);
    if (last !== undefined && now - last.at < (cloud ? FRESH_ON_CLOUD : FRESH)) return last.status;
    const status = ask(client, queue).catch(() => last?.status ?? {});
    asked.set(queue, { at: now, status });
    return status;
  };
}

async function ask(client: Client, queue: string): ReturnType<QueueStatus> {
  const { pollers, backlog } = await describeQueue(client, queue, 'activity');
  return { pollers: pollers.length, ...omitUndefined({ backlog }) };
}
