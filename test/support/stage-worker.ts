import { join } from 'node:path';
import { NativeConnection } from '@temporalio/worker';
import type { CadreClient } from '../../src/assembly/cadre-client';
import { CadreWorker } from '../../src/assembly/cadre-worker';
import { FileLedger } from '../../src/storage/ledger/file-ledger';
import type { CliStage } from './cli-stage';

type Team = Pick<Parameters<typeof CadreWorker.create>[0], 'agents' | 'tasks'>;

/** Runs a worker in this process for the server and the stores of `cli`. Returns a function that stops it. */
export async function startStageWorker(cli: CliStage, { artifacts }: CadreClient, team: Team) {
  const connection = await NativeConnection.connect({ address: cli.server.address });
  const ledger = new FileLedger(join(cli.folder.path, 'ledger.db'));
  const worker = await CadreWorker.create({ ...team, ledger, connection, artifacts, shutdownGrace: 1000 });
  const running = worker.run();
  return async (): Promise<void> => {
    worker.shutdown();
    await running;
    await Promise.all([connection.close(), ledger.close()]);
  };
}
