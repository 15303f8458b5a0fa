/** The Temporal server, the worker process and the store that all lives share. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { CadreClient } from '../../../../../src/assembly/cadre-client';
import { FileArtifactStore } from '../../../../../src/storage/artifact-store';
import type { EffectLedger } from '../../../../../src/storage/ledger/effect-ledger';
import { FileLedger } from '../../../../../src/storage/ledger/file-ledger';
import { openDatabase } from '../../../../../src/storage/postgres/database';
import { PostgresArtifactStore } from '../../../../../src/storage/postgres/postgres-artifact-store';
import { PostgresLedger } from '../../../../../src/storage/postgres/postgres-ledger';
import { Cli } from '../../../../support/cli';
import { startDevServer } from '../../../../support/dev-server';
import { PostgresServer } from '../../../../support/postgres-server';
import { TemporaryFolder } from '../../../../support/temporary-folder';
import { Search, readDatabase, readFolder } from './search';
import type { Situation } from './situations';
import { User } from './user';
import { type Report, World } from './world';

export interface Stage {
  readonly client: CadreClient;
  readonly ledger: EffectLedger;
  readonly search: Search;
  /** The situations that any life has reached. */
  readonly reached: Set<Situation>;
  /** Returns a new user, and the world that gets the reports about their messages. */
  addUser(hasTenant?: boolean): [World, User];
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
      (report) => worlds[Number.parseInt(report.name, 10)]?.receive(report, (text) => response.end(text)),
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
  const file = new FileLedger(join(folder.path, 'ledger.db'));
  const ledger = postgres ? new PostgresLedger(openDatabase('CADRE_ARTIFACTS', store)) : file;
  const client = await CadreClient.connect({ address: server.address, artifacts });
  const cli = new Cli(folder, {
    TEMPORAL_ADDRESS: server.address,
    CADRE_ARTIFACTS: store,
    CADRE_LEDGER: postgres ? store : file.path,
    WORLD_URL: `http://127.0.0.1:${(reports.address() as AddressInfo).port}`,
  });
  const startWorker = (): Promise<unknown> => cli.worker('--config', join(__dirname, 'cadre.config.ts'));
  let ready = startWorker();
  return {
    client,
    ledger,
    reached: new Set(),
    search: new Search(client.temporal, () => (postgres ? readDatabase(store) : readFolder(store, file))),
    addUser(hasTenant = false) {
      const world = new World();
      return [world, new User(client, worlds.push(world) - 1, hasTenant)];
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
      await Promise.all([client.close(), file.close()]);
      await Promise.all([server.stop(), postgres?.close()]);
      folder.remove();
    },
  };
}
