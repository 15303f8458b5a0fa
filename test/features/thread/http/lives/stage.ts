/** The Temporal server, the worker process and the store that all lives share. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { CadreClient } from '../../../../../src/assembly/cadre-client';
import { FileArtifactStore } from '../../../../../src/storage/artifact-store';
import { openDatabase } from '../../../../../src/storage/postgres/database';
import { PostgresArtifactStore } from '../../../../../src/storage/postgres/postgres-artifact-store';
import { Cli } from '../../../../support/cli';
import { startDevServer } from '../../../../support/dev-server';
import { PostgresServer } from '../../../../support/postgres-server';
import { TemporaryFolder } from '../../../../support/temporary-folder';
import { type Report, World } from './world';

export interface Stage {
  readonly client: CadreClient;
  /** Returns the world of a new life, and the number of that life. */
  addWorld(): [World, number];
  /** Kills the worker with SIGKILL, and starts the next one without waiting for it. */
  killWorker(): Promise<void>;
  /** Resolves when the current worker is ready. */
  waitForWorker(): Promise<unknown>;
  close(): Promise<void>;
}

/** With default settings, the server deletes a history only 30 s or more after its end. */
const QUICK_DELETION = [
  { key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false },
  { key: 'history.transferProcessorUpdateAckInterval', value: '1s' },
];

export async function startStage(usesPostgres: boolean): Promise<Stage> {
  const worlds: World[] = [];
  const reports = createServer((request, response) => {
    void (json(request) as Promise<Report>).then(
      (report) => worlds[Number.parseInt(report.name, 10)]?.receive(report, () => response.end('done')),
      () => response.destroy(),
    );
  });
  reports.keepAliveTimeout = 0;
  await once(reports.listen(0, '127.0.0.1'), 'listening');
  const folder = new TemporaryFolder();
  const server = await startDevServer({ settings: QUICK_DELETION });
  const postgres = usesPostgres ? await PostgresServer.start() : undefined;
  const store = (await postgres?.createDatabase()) ?? join(folder.path, 'store');
  const artifacts = postgres
    ? new PostgresArtifactStore(openDatabase('CADRE_ARTIFACTS', store))
    : new FileArtifactStore(store);
  const client = await CadreClient.connect({ address: server.address, artifacts });
  const cli = new Cli(folder, {
    TEMPORAL_ADDRESS: server.address,
    CADRE_ARTIFACTS: store,
    WORLD_URL: `http://127.0.0.1:${(reports.address() as AddressInfo).port}`,
  });
  const startWorker = (): Promise<unknown> => cli.worker('--config', join(__dirname, 'cadre.config.ts'));
  let ready = startWorker();
  return {
    client,
    addWorld() {
      const world = new World();
      return [world, worlds.push(world) - 1];
    },
    async killWorker() {
      await ready;
      await cli.stop();
      for (const world of worlds) world.waiting.clear();
      ready = startWorker();
    },
    waitForWorker: () => ready,
    async close() {
      await ready.catch(() => undefined);
      await cli.stop();
      reports.close().closeAllConnections();
      await client.close();
      await Promise.all([server.stop(), postgres?.close()]);
      folder.remove();
    },
  };
}
