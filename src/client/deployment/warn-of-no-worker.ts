/** Warns a program that waits for a task whose team has no worker. Otherwise it would wait in silence. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { formatTeamsWithWorkers } from '../../core/team/format-teams';
import { cached } from '../listing/list-running';
import { hasNoWorker } from './no-worker';
import { findTeamsWithWorkers } from './teams-with-workers';

/** Time in ms before the first check. A worker that starts together with the program polls by then. */
const FIRST_CHECK = 5000;
const CHECK_INTERVAL = 15_000;
/** All waits of a client share a check for this number of cache periods, which is 10 s. */
const SHARED_FOR = 20;

/** The teams of which each client has warned. */
const warned = new WeakMap<Client, Set<string>>();

/**
 * Returns the result of `wait`. Meanwhile, emits the warning CADRE_NO_WORKER if no worker runs the workflow `id`, once
 * per client and team.
 */
export async function withNoWorkerWarning<Result>(
  client: Client,
  id: string,
  wait: () => Promise<Result>,
): Promise<Result> {
  const over = new AbortController();
  // `wait` reports the errors of the server.
  watchWorkers(client, id, over.signal).catch(() => undefined);
  try {
    return await wait();
  } finally {
    over.abort();
  }
}

async function watchWorkers(client: Client, id: string, signal: AbortSignal): Promise<void> {
  await delay(FIRST_CHECK, undefined, { signal, ref: false });
  const { taskQueue: queue } = await client.workflow.getHandle(id).describe();
  const teams = warned.getOrInsertComputed(client, () => new Set());
  while (!teams.has(queue)) {
    const others = await cached(client, `workers of ${queue}`, SHARED_FOR, async () =>
      (await hasNoWorker(client, { id, queue })) ? findTeamsWithWorkers(client, queue) : undefined,
    );
    if (signal.aborted || teams.has(queue)) return;
    if (others === undefined) await delay(CHECK_INTERVAL, undefined, { signal, ref: false });
    else {
      teams.add(queue);
      const problem = `No worker runs for the team "${queue}" in the namespace "${client.options.namespace}", so ${id} waits.`;
      const advice = 'Start one with `cadre worker`, or correct the option `cadre` of the client.';
      process.emitWarning(`${problem} ${formatTeamsWithWorkers(others)} ${advice}`, {
        code: 'CADRE_NO_WORKER',
      });
    }
  }
}
