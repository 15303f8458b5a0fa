// Set-up of `rotation.system.test.ts` and `rotation.long.test.ts`.
import { randomUUID } from 'node:crypto';
import { NativeConnection, Runtime } from '@temporalio/worker';
import { z } from 'zod';
import { defineTask, modelAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { connect } from '../../../src/client/connection/connection';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openLedger } from '../../../src/storage/ledger/open-ledger';
import { installRuntime } from '../../../src/workers/runtime';
import { modelOfFile } from '../../models/scripted';
import { agent } from '../../support/agents';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { NEW_KEY } from '../../support/encryption';
import { PostgresServer, runSql } from '../../support/postgres-server';

export const model = modelOfFile();
export let paid: string[];
export let payments: Promise<void>;
export let finishPayments: () => void;

const ONCE = { retry: { maximumAttempts: 1 } };
const payer = agent(
  'payer',
  (order, { once }) =>
    once('pay', async () => {
      paid.push(String(order));
      await payments;
      return `receipt ${String(order)}`;
    }),
  { policy: ONCE },
);
const writer = modelAgent({
  name: 'writer',
  description: 'Writes',
  model: 'openai/gpt-6-luna',
  instructions: 'Write.',
  policy: ONCE,
});
const input = z.object({ order: z.string() });
const pay = defineTask({
  name: 'pay',
  description: 'Pays',
  input,
  run: ({ order }, { call }) => call(payer, order),
});
const write = defineTask({
  name: 'write',
  description: 'Writes',
  input,
  run: ({ order }, { call }) => call(writer, order),
});
const report = defineTask({
  name: 'report',
  description: 'Returns a result that needs the store',
  input,
  run: ({ order }) => order.repeat(100_000),
});

let postgres: PostgresServer;
let server: DevServer;
let address: string;
export let cadre: string;
export let client: CadreClient;
let logged: jest.SpyInstance;
const stops: (() => Promise<void>)[] = [];

export const waits = (): unknown[] =>
  logged.mock.calls.flat().filter((one) => /waits for its store/.test(String(one)));

export async function createRole(): Promise<{
  CADRE_ARTIFACTS: string;
  setPassword(to: string): Promise<unknown>;
}> {
  const username = `role${randomUUID().slice(0, 8)}`;
  await runSql(address, `CREATE ROLE ${username} SUPERUSER LOGIN PASSWORD 'first'`);
  return {
    CADRE_ARTIFACTS: Object.assign(new URL(address), { username, password: 'first' }).href,
    async setPassword(to) {
      await runSql(address, `ALTER ROLE ${username} PASSWORD '${to}'`);
      return runSql(
        address,
        `SELECT pg_terminate_backend(pid, 20000) FROM pg_stat_activity WHERE usename = '${username}'`,
      );
    },
  };
}

export async function startWorker(
  variables: object,
): Promise<{ worker: CadreWorker; stop: () => Promise<void> }> {
  const environment = { ...process.env, ...variables };
  const connection = await NativeConnection.connect({ address: server.address });
  const worker = await CadreWorker.create({
    connection,
    cadre,
    identity: randomUUID(),
    leadership: 'server',
    agents: [payer, writer],
    tasks: [pay, write, report],
    artifacts: openArtifacts(environment),
    ledger: openLedger(environment),
    shutdownGrace: 100,
  });
  const running = worker.run().then(() => connection.close());
  const stop = (): Promise<void> => (worker.shutdown(), running);
  stops.push(stop);
  return { worker, stop };
}

/** Starts PostgreSQL and Temporal, and gives each test its own team. */
export function useServers(): void {
  beforeAll(async () => {
    installRuntime('ERROR');
    process.env['CADRE_ENCRYPTION_KEYS'] = NEW_KEY;
    [postgres, server] = await Promise.all([PostgresServer.start(), startDevServer()]);
    address = await postgres.createDatabase();
  }, 600_000);
  afterAll(async () => {
    delete process.env['CADRE_ENCRYPTION_KEYS'];
    await Promise.all([server.stop(), postgres.close()]);
  });
  beforeEach(async () => {
    paid = [];
    payments = new Promise((resolve) => (finishPayments = resolve));
    cadre = `team${randomUUID().slice(0, 8)}`;
    const temporal = await connect({
      address: server.address,
      namespace: server.namespace,
      configured: true,
    });
    client = new CadreClient(temporal, {
      cadre,
      artifacts: openArtifacts({ ...process.env, CADRE_ARTIFACTS: address }),
    });
    logged = jest.spyOn(Runtime.instance().logger, 'error').mockImplementation(() => undefined);
  });
  afterEach(async () => {
    finishPayments();
    await Promise.all(stops.splice(0).map((stop) => stop()));
    await client.close();
    jest.restoreAllMocks();
  });
}
