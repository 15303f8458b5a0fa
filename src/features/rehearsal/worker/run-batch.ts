/** Runs the batch of a rehearsal on a worker that has nothing of the team except its store and its encryption. */
import { NativeConnection } from '@temporalio/worker';
import { CadreWorker } from '../../../assembly/cadre-worker';
import { findConnectionSettings } from '../../../client/connection/connection';
import type { Budget } from '../../../core/budget/budget';
import { failureInfo } from '../../../core/failure-info';
import { addUsage } from '../../../core/usage';
import { MemoryLedger } from '../../../storage/memory-ledger';
import { NO_DEPLOYMENT } from '../../../workers/deployment';
import type { BatchClient } from '../../batch/client/batch-index';
import { checkedOptions } from '../../batch/client/batch-options';
import { errorOfRun } from '../../batch/client/batch-workflow';
import { findBatch } from '../../batch/client/find-batch';
import { openBatch, startFound } from '../../batch/client/start-batch';
import { type RunEnd, makePrivateClient } from '../client/rehearsal-records';
import { stopWorkflows } from '../client/stop-workflows';
import type { GivenOptions } from './check-options';
import { REHEARSE_TASK, type RehearsalWork, makePrivateTeam } from './private-team';

type RunOptions = Pick<GivenOptions, 'atOnce' | 'signal'> & { readonly budget: Budget };

/** Lower than in other batches, because production may share the provider's rate limit. */
const AT_ONCE = 10;
const INTERRUPTED = { type: 'Cancelled', message: 'The rehearsal was interrupted' };

export async function runBatch(team: BatchClient, work: RehearsalWork, options: RunOptions): Promise<RunEnd> {
  const { id } = work.plan;
  const client = makePrivateClient(team, id);
  const cause = await runWorker(client, work, options).finally(() => stopWorkflows(client, id));
  const status = await (await openBatch(client, id))?.status();
  const usage = addUsage(...Object.values(status?.usage ?? {}));
  if (status?.status === 'completed') return { usage, isFinished: status.failed === 0 };
  const { type, message } = cause === undefined ? INTERRUPTED : failureInfo(cause);
  return { usage, isFinished: false, stopped: { type, message } };
}

async function startRows(
  client: BatchClient,
  { plan }: RehearsalWork,
  { budget, atOnce = AT_ONCE }: RunOptions,
): Promise<void> {
  const rows = plan.calls.map((_, index) => ({ index }));
  const options = checkedOptions({
    id: plan.id,
    task: REHEARSE_TASK,
    rows,
    budget,
    atOnce,
    retryFailed: true,
  });
  const ignore = (): void => undefined;
  await startFound(client, await findBatch(client, options), options, { ignored: ignore, starts: ignore });
}

/** Returns the error with which the batch has stopped. Undefined if it has completed, or if the worker stopped first. */
async function runWorker(
  client: BatchClient,
  work: RehearsalWork,
  options: RunOptions,
): Promise<Error | undefined> {
  const { temporal, cadre, artifacts } = client;
  const { signal } = options;
  const shared = temporal.connection instanceof NativeConnection ? temporal.connection : undefined;
  const connection = shared ?? (await NativeConnection.connect(findConnectionSettings(temporal)));
  try {
    const worker = await CadreWorker.create({
      ...makePrivateTeam(work),
      connection,
      client: temporal,
      cadre,
      artifacts,
      ledger: new MemoryLedger(),
      localLedger: true,
      roles: ['workflows', 'agents'],
      leadership: 'server',
      deployment: NO_DEPLOYMENT,
      sweep: false,
    });
    const stop = (): void => worker.shutdown();
    const running = worker.run().then(() => undefined);
    // The error is thrown below.
    running.catch(() => undefined);
    signal?.addEventListener('abort', stop);
    try {
      if (signal?.aborted) return undefined;
      await startRows(client, work, options);
      return await Promise.race([errorOfRun(temporal, work.plan.id), running]);
    } finally {
      signal?.removeEventListener('abort', stop);
      stop();
      await running;
    }
  } finally {
    if (shared === undefined) await connection.close();
  }
}
