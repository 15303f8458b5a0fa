// The password of the database changes while work runs, on real servers. Each worker has its own role.
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import * as proto from '@temporalio/proto';
import { NativeConnection, Runtime } from '@temporalio/worker';
import { Client } from 'pg';
import { z } from 'zod';
import { defineTask, modelAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { connect } from '../../../src/client/connection/connection';
import { livePollers } from '../../../src/client/deployment/queue';
import { taskQueue } from '../../../src/core/naming/names';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openLedger } from '../../../src/storage/open-ledger';
import { installRuntime } from '../../../src/workers/runtime';
import { modelOfFile } from '../../models/scripted';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { NEW_KEY } from '../../support/encryption';
import { longTest } from '../../support/long';
import { HAS_POSTGRES, PostgresServer, runSql } from '../../support/postgres-server';
import { S3Server } from '../../support/s3-server';

const model = modelOfFile();
let paid: string[];
let payments: Promise<void>;
let finishPayments: () => void;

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

(HAS_POSTGRES ? describe : describe.skip)('a worker', () => {
  let postgres: PostgresServer;
  let server: DevServer;
  let address: string;
  let cadre: string;
  let client: CadreClient;
  let logged: jest.SpyInstance;
  const stops: (() => Promise<void>)[] = [];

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

  const waits = (): unknown[] =>
    logged.mock.calls.flat().filter((one) => /waits for its store/.test(String(one)));

  async function createRole(): Promise<{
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

  async function startWorker(variables: object): Promise<{ worker: CadreWorker; stop: () => Promise<void> }> {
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

  test('with the old password passes the results that it cannot write to its successor', async () => {
    const role = await createRole();
    const old = await startWorker(role);
    const before = model.calls.length;
    model.becomes(async () => (await payments, 'A text'));
    const task = await client.start('pay', { order: 'task' });
    const batch = await client.batch({ task: 'pay', rows: [{ order: 'row' }] });
    const turn = await client.thread('chat', { agent: 'writer' }).send('Hello');
    await until(() => paid.length === 2 && model.calls.length > before);
    await role.setPassword('second');
    finishPayments();
    await until(() => old.worker.storeProblem !== undefined);
    await old.stop();
    await startWorker(await createRole());
    let isDone = false;
    const results = Promise.all([task.result(), batch.results().next(), turn.result()]).finally(
      () => (isDone = true),
    );
    results.catch(() => undefined);
    await until(async () => isDone || (await client.inbox()).length > 0);
    expect(await client.inbox()).toEqual([]);
    expect(await results).toMatchObject(['receipt task', { value: { output: 'receipt row' } }, 'A text']);
    expect([paid.toSorted(), model.calls.length - before]).toEqual([['row', 'task'], 1]);
    const history = await client.temporal.workflow.getHandle(task.id).fetchHistory();
    const bytes = Buffer.from(proto.temporal.api.history.v1.History.encode(history).finish());
    expect(bytes.includes('receipt task')).toBe(false);
  });

  test('with the old password stops, and leaves the function of a task to its successor', async () => {
    const role = await createRole();
    const old = await startWorker(role);
    await role.setPassword('second');
    const task = await client.start('report', { order: 'A' });
    const history = () => client.temporal.workflow.getHandle(task.id).fetchHistory();
    const isParked = async () => (await task.describe()).state.phase.kind === 'needsAttention';
    const pauses = async () =>
      (await history()).events?.some((one) => one.timerStartedEventAttributes) === true;
    await until(pauses);
    expect(await isParked()).toBe(false);
    await old.stop();
    await startWorker(await createRole());
    expect(await task.result()).toHaveLength(100_000);
  });

  test('does not poll before it has reached its store', async () => {
    const role = await createRole();
    await role.setPassword('second');
    const { worker } = await startWorker(role);
    const ready = jest.fn();
    worker.onReady(ready);
    finishPayments();
    const task = await client.start('pay', { order: 'A' });
    const logins = jest.spyOn(Client.prototype, 'connect');
    await until(() => logins.mock.calls.length >= 2);
    expect(await livePollers(client.temporal, taskQueue(cadre))).toEqual([]);
    expect(ready).not.toHaveBeenCalled();
    await role.setPassword('first');
    expect(await task.result()).toBe('receipt A');
    expect(ready).toHaveBeenCalledTimes(1);
    expect(waits()).toEqual([expect.stringContaining('authentication failed')]);
  });

  test('with refused keys of a bucket waits, and stops without a poll', async () => {
    const bucket = await S3Server.start();
    const { worker, stop } = await startWorker({ ...bucket.environment(), AWS_ACCESS_KEY_ID: 'EARLIER' });
    expect(worker.storeProblem).toContain('403 InvalidAccessKeyId');
    await stop();
    expect(await livePollers(client.temporal, taskQueue(cadre))).toEqual([]);
    await bucket.close();
  });

  longTest('that keeps running with the old password leaves new work to a healthy one', async () => {
    const role = await createRole();
    const old = await startWorker(role);
    finishPayments();
    model.becomes(() => 'A text');
    await role.setPassword('second');
    // The old worker is still alone, and does not know yet.
    const work = await Promise.all([
      client.start('pay', { order: 'A' }),
      client.start('write', { order: 'B' }),
      client.thread('chat', { agent: 'writer' }).send('Hello'),
    ]);
    await until(() => old.worker.storeProblem !== undefined);
    await startWorker(await createRole());
    await Promise.all(work.map((one) => one.result()));
    expect([paid, waits().length]).toEqual([['A'], 1]);
  });

  longTest('takes steps again without a restart when its password is valid again', async () => {
    const role = await createRole();
    const { worker } = await startWorker(role);
    finishPayments();
    await role.setPassword('second');
    const orders = Array.from({ length: 15 }, (_, index) => `${index}`);
    const tasks = await Promise.all(orders.map((order) => client.start('pay', { order })));
    await until(() => worker.storeProblem !== undefined);
    await role.setPassword('first');
    await Promise.all(tasks.map((task) => task.result()));
    expect(paid.toSorted()).toEqual(orders.toSorted());
    // An idle worker makes no query, so that the database can sleep.
    await delay(2000);
    const queries = jest.spyOn(Client.prototype, 'query');
    await delay(12_000);
    expect(queries).not.toHaveBeenCalled();
  });
});
