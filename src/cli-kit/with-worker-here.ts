import { NativeConnection } from '@temporalio/worker';
import { loadPrices } from '../models/cost/prices';
import { CadreWorker } from '../assembly/cadre-worker';
import { guardOf } from '../client/team-record/team-guard';
import { workerOptions } from '../assembly/config';
import { installRuntime } from '../workers/runtime';
import type { CadreWorkerOptions } from '../workers/worker-options';
import { logLevel } from './options/log-level';
import type { Output } from './output';
import type { Session } from './session';
import { warnModelConfig } from './task/model-lines';
import { listOwnAgents } from './own-agents';

/** Runs `work` with a worker in this process. Calls `started` with that worker. */
export async function withWorkerHere<Result>(
  session: Session,
  output: Output,
  started: (worker: CadreWorker) => void,
  work: () => Promise<Result>,
  options: Pick<CadreWorkerOptions, 'sweep'> = {},
): Promise<Result> {
  // Report unreadable prices now, not at the first call that costs money.
  loadPrices();
  // Hide the SDK's warnings about failed attempts, because the events of the task already report them.
  installRuntime(logLevel('ERROR'));
  const connection = await NativeConnection.connect(session.at);
  try {
    const worker = await startWorker(session, connection, output, options);
    started(worker);
    return await worker.runUntil(work);
  } finally {
    await connection.close();
  }
}

async function startWorker(
  { client, config, at }: Session,
  connection: NativeConnection,
  output: Output,
  options: Pick<CadreWorkerOptions, 'sweep'>,
): Promise<CadreWorker> {
  const { agents, file } = config;
  warnModelConfig(config, output);
  const worker = await CadreWorker.create({
    connection,
    client: client.temporal,
    namespace: at.namespace,
    artifacts: client.artifacts,
    ignoresRecord: guardOf(client.temporal) === undefined,
    ...workerOptions(config),
    ...options,
  });
  const from = file === undefined ? '' : ` (${file})`;
  const names = listOwnAgents(agents).join(', ');
  // The log of this worker shows only errors.
  worker.onWait = (reason) => output.warn(`${reason}.`);
  worker.onReady(() => output.confirm(`worker ready on ${worker.queues.join(', ')}: ${names}${from}`));
  return worker;
}
