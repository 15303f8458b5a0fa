import type { Client } from '@temporalio/client';
import { Runtime } from '@temporalio/worker';
import { type SweepReport, sweepExecutions } from '../../client/task/resume';
import { failureInfo } from '../../core/errors/failure-info';

/**
 * Resumes tasks that were terminated or timed out, releases stale locks, and logs both. Rejects if the server
 * does not answer.
 */
export async function sweep(client: Client, cadre: string, signal?: AbortSignal): Promise<void> {
  const warn = (message: string): void => Runtime.instance().logger.warn(message, { cadre });
  log(await sweepExecutions(client, cadre, signal === undefined ? {} : { signal }), warn);
}

function log({ executions, locks, locksFailure }: SweepReport, warn: (message: string) => void): void {
  for (const one of executions) {
    if (one.kind === 'resumed') warn(`${one.id} was terminated or timed out, and continues in ${one.as}`);
    if (one.kind === 'failed') warn(`Could not resume ${one.id}: ${one.failure.message}`);
  }
  for (const { key, holder } of locks)
    warn(`Released the lock "${key}": its holder ${holder.workflowId} has ended`);
  if (locksFailure !== undefined) warn(`Could not check for stale locks: ${locksFailure.message}`);
}

/** Runs {@link sweep} when a worker starts. Never rejects, and ends at once when the worker stops. */
export class StartingSweep {
  private readonly stopping = new AbortController();

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {}

  async run(): Promise<void> {
    const { signal } = this.stopping;
    const stopped = new Promise<void>((resolve) => {
      if (signal.aborted) resolve();
      signal.addEventListener('abort', () => resolve());
    });
    const swept = sweep(this.client, this.cadre, signal).catch((error: unknown) => {
      if (signal.aborted) return;
      const message = `Could not check for terminated tasks: ${failureInfo(error).message}`;
      Runtime.instance().logger.warn(message, { cadre: this.cadre });
    });
    // If the server does not answer, the call must not keep the worker from stopping.
    await Promise.race([swept, stopped]);
  }

  shutdown(): void {
    this.stopping.abort();
  }
}
