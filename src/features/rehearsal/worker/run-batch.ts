/** Runs the batch of a rehearsal on a worker that has nothing of the team except its store and its encryption. */
import { NativeConnection } from '@temporalio/worker';
import { CadreWorker } from '../../../assembly/cadre-worker';
import { findConnectionSettings } from '../../../client/connection/connection';
import type { Budget } from '../../../core/budget/budget';
import { failureInfo } from '../../../core/errors/failure-info';
import { addUsage } from '../../../core/budget/usage';
import { MemoryLedger } from '../../../storage/ledger/memory-ledger';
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

type RunOptions = Pick<GivenOptions, 'signal'> & { readonly budget: Budget; readonly atOnce: number };

/** Lower than in other batches, because production may share the provider's rate limit. */
export const AT_ONCE = 10;
/** Time in ms that running calls get after an interruption. */
const STOP_GRACE = 10_000;
const INTERRUPTED = { type: 'Cancelled', message: 'The rehearsal was interrupted' };

export async function runBatch(team: BatchClient, work: RehearsalWork, options: RunOptions): Promise<RunEnd> {
  const { id } = work.plan;
  const client = makePrivateClient(team, id);
  let cause: Error | undefined;
  try {
    cause = await runWorker(client, work, options);
  } finally {
    await stopWorkflows(client, id);
    await work.store.removeOrphans();
  }
  const status = await (await openBatch(client, id))?.status();
  const usage = addUsage(...Object.values(status?.usage ?? {}));
  if (options.signal?.aborted) return { usage, isFinished: false, stopped: INTERRUPTED };
  if (status?.status === 'completed') return { usage, isFinished: status.failed === 0 };
  const { type, message } = cause === undefined ? INTERRUPTED : failureInfo(cause);
  return { usage, isFinished: false, stopped: { type, message } };
}

async function startRows(
  client: BatchClient,
  { plan }: RehearsalWork,
  { budget, atOnce }: RunOptions,
): Promise<void> {
  const rows = plan.calls.map((_, index) => ({ index }));
  const options = checkedOptions({ id: plan.id, task: REHEARSE_TASK, rows, budget, atOnce });
  const found = { ...(await findBatch(client, options)), isCompared: false };
  const retryFailed = found.known !== undefined;
  const ignore = (): void => undefined;
  await startFound(client, found, { ...options, retryFailed }, { ignored: ignore, starts: ignore });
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
      ...makePrivateTeam(work, signal),
      connection,
      client: temporal,
      cadre,
      artifacts,
      ledger: new MemoryLedger(),
      localLedger: true,
      ignoresRecord: true,
      roles: ['workflows', 'agents'],
      leadership: 'server',
      deployment: NO_DEPLOYMENT,
      sweep: false,
    });
    let timer: NodeJS.Timeout | undefined;
    // The worker runs until the batch has ended. Otherwise, its last costs would start the budget account again.
    const cancel = (): void =>
      void temporal.workflow
        .getHandle(work.plan.id)
        .cancel()
        .catch(() => worker.shutdown());
    const stop = (): void => void (timer = setTimeout(cancel, STOP_GRACE));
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
      clearTimeout(timer);
      worker.shutdown();
      await running;
    }
  } finally {
    if (shared === undefined) await connection.close();
  }
}
