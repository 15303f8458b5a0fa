/**
 * Tells workers which tasks have readers of their streamed text. A reader polls a task queue that never has a
 * task, with the task's id as its identity. Workers find it among the queue's pollers, so no history contains
 * it.
 */
import { setMaxListeners } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { followersQueue } from '../core/names';
import { GRPC_STATUS, hasStatus } from './grpc-status';
import { describeQueue } from './queue';

/** Duration of a poll in ms. */
const POLL_TIMEOUT = 20_000;
const POLL_PAUSE = 1000;
/**
 * Time in ms for which a worker caches the list of followed tasks: during a stream, and at its end, which is the
 * last chance to find a new reader.
 */
const CACHED = { during: 1000, atEnd: 200 } as const;
/** Temporal Cloud counts each read towards its limit of 30 visibility calls per second. */
const CACHED_ON_CLOUD = { during: 5000, atEnd: 2000 } as const;
/** Time limit in ms for reading the list. */
const READ_TIMEOUT = 1000;

/**
 * Makes workers send the streamed text of the task `id` without delay, until `signal` aborts. Never rejects.
 */
export async function followTask(
  client: Client,
  cadre: string,
  id: string,
  signal: AbortSignal,
): Promise<void> {
  const request = {
    namespace: client.options.namespace,
    taskQueue: { name: followersQueue(cadre) },
    identity: id,
  };
  // The SDK adds a listener for each poll and removes none.
  setMaxListeners(0, signal);
  const poll = (): Promise<unknown> => client.workflowService.pollActivityTaskQueue(request);
  while (!signal.aborted) {
    const began = Date.now();
    await client
      .withAbortSignal(signal, () => client.withDeadline(began + POLL_TIMEOUT, poll))
      .catch(() => undefined);
    // The server may reject the poll at once, for example if the credentials only allow reading.
    if (Date.now() - began < POLL_PAUSE)
      await delay(POLL_PAUSE, undefined, { signal }).catch(() => undefined);
  }
}

/** Lists the followed tasks for a worker. Calls the server only while agents stream. */
export class Followers {
  private tasks: ReadonlySet<string> | undefined = new Set();
  private readAt = Number.NEGATIVE_INFINITY;
  private reading: Promise<void> | undefined;
  private readonly cached: { readonly during: number; readonly atEnd: number };

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    cloud = false,
  ) {
    this.cached = cloud ? CACHED_ON_CLOUD : CACHED;
  }

  /**
   * Returns true if a client follows the task, according to the last read. Starts a new read if that is out
   * of date. Returns true also if the server does not list pollers.
   */
  isFollowed(task: string): boolean {
    if (performance.now() - this.readAt > this.cached.during) this.reading = this.read();
    return this.tasks?.has(task) ?? true;
  }

  /** Returns true if the server lists a client that follows the task now. Never rejects. */
  async confirmFollowed(task: string): Promise<boolean> {
    if (performance.now() - this.readAt > this.cached.atEnd) this.reading = this.read();
    await this.reading;
    return this.tasks?.has(task) ?? false;
  }

  private async read(): Promise<void> {
    this.readAt = performance.now();
    this.tasks = await this.client
      .withDeadline(Date.now() + READ_TIMEOUT, () =>
        describeQueue(this.client, followersQueue(this.cadre), 'activity'),
      )
      .then(
        ({ pollers }) => new Set(pollers.map(({ identity }) => identity)),
        // Keep the last answer: treating all tasks as followed would send more heartbeats to a busy server.
        (error: unknown) => (isPermanent(error) ? undefined : this.tasks),
      );
  }
}

function isPermanent(error: unknown): boolean {
  return hasStatus(error, GRPC_STATUS.unimplemented) || hasStatus(error, GRPC_STATUS.permissionDenied);
}
