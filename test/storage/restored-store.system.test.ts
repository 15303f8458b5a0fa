// The database goes back to a backup while Temporal knows that steps and batches got further.
import { ApplicationFailure } from '@temporalio/common';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { type RunContext, defineTask, defineTeam, modelAgent } from '../../src';
import { CadreClient } from '../../src/assembly/cadre-client';
import { CadreWorker } from '../../src/assembly/cadre-worker';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { connect } from '../../src/client/connection/connection';
import { openArtifacts } from '../../src/storage/open-artifacts';
import { openLedger } from '../../src/storage/ledger/open-ledger';
import { installRuntime } from '../../src/workers/runtime';
import { modelOfFile } from '../models/scripted';
import { agent } from '../support/agents';
import { until } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { HAS_POSTGRES, PostgresServer, runSql } from '../support/postgres-server';

const model = modelOfFile();
const world: string[] = [];
const count = (line: string) => world.filter((one) => one === line).length;
const happen = (line: string) => void world.push(line);
let isBroken = true;
const failIfBroken = () => {
  if (isBroken) throw ApplicationFailure.nonRetryable('The service is down');
};

const input = z.object({ order: z.string() });
const tool = (name: string) => ({
  description: name,
  input,
  trusted: true,
  run: ({ order }: { order: string }) => happen(`${name} ${order}`),
});
const agents = {
  desk: modelAgent({
    name: 'desk',
    description: 'Helps',
    model: 'openai/gpt-6-luna',
    instructions: 'Help.',
    tools: {
      pay: tool('pay'),
      book: { ...tool('book'), compensate: () => happen('unbook') },
      ship: { ...tool('ship'), approval: true },
    },
  }),
  seller: agent('seller', async (order, { once, ask }) => {
    await once('charge', () => happen(`charge ${String(order)}`));
    return (await ask({ name: 'ship', question: 'Ship it?', options: ['yes'] })).answer;
  }),
  mailer: agent('mailer', async (_order, { once }) => {
    await once('mail', () => happen('mail'));
    failIfBroken();
  }),
  refunder: agent('refunder', () => undefined, {
    async compensate(_undo, { once }) {
      await once('refund', () => happen('refund'));
      failIfBroken();
    },
  }),
  cashier: agent('cashier', async (order, { once, signal }) => {
    await once('charge', () => happen(`charge ${String(order)}`));
    if (String(order).startsWith('slow') && isBroken)
      await new Promise((end) => signal.addEventListener('abort', end));
    signal.throwIfAborted();
  }),
};
const task = (name: string, run: (given: { order: string }, context: RunContext) => unknown) =>
  defineTask({ name, description: name, input, run });
const charge = task('charge', ({ order }, { call }) => call(agents.cashier, order));
const team = defineTeam({
  agents: Object.values(agents),
  tasks: [
    task('sell', ({ order }, { call }) => call(agents.seller, order)),
    task('help', ({ order }, { call }) => call(agents.desk, order)),
    charge,
    task('map', async ({ order }, { map }) => {
      const items = order.split(' ').map((one) => ({ order: one }));
      return (await map(charge, items, { atOnce: 1 })).completed;
    }),
    task('mail', ({ order }, { call }) => call(agents.mailer, order, { kind: 'retryable' })),
    task('refund', async ({ order }, { call }) => {
      await call(agents.refunder, order);
      throw ApplicationFailure.nonRetryable('Out of stock');
    }),
  ],
});

(HAS_POSTGRES ? describe : describe.skip)('after a restore of PostgreSQL', () => {
  let server: DevServer;
  let postgres: PostgresServer;
  let connection: NativeConnection;
  let client: CadreClient;
  let stopWorker: () => Promise<void>;
  const tasks: Record<string, TaskHandle<unknown>> = {};
  const taskOf = (name: string) => tasks[name] as TaskHandle<unknown>;
  const running = { task: 'charge', id: 'running', atOnce: 1, rows: [{ order: 'r1' }, { order: 'slow' }] };
  const ended = { task: 'charge', id: 'ended', rows: [{ order: 'e1' }] };

  async function startWorker(environment: Record<string, string>) {
    const stores = { artifacts: openArtifacts(environment), ledger: openLedger(environment) };
    const worker = await CadreWorker.create({
      connection,
      agents: team.agents,
      tasks: team.tasks,
      ...stores,
      shutdownGrace: 200,
    });
    const done = worker.run();
    stopWorker = () => (worker.shutdown(), done);
  }

  /** Returns the step that waits for a person in this way. */
  async function waitFor(name: string, what: string): Promise<{ step: string; message: string }> {
    let found = { step: '', message: '' };
    await until(async () => {
      const { phase } = (await taskOf(name).describe()).state;
      const failure = 'failure' in phase ? phase.failure : undefined;
      if ('step' in phase) found = { step: phase.step, message: failure?.message ?? '' };
      return 'step' in phase && (failure?.type ?? 'question') === what;
    });
    return found;
  }

  async function approve(name: string) {
    const { step } = await waitFor(name, 'question');
    const asked = await taskOf(name).question(step);
    await taskOf(name).answer(step, ('options' in asked && asked.options?.[0]) || 'yes', {
      hash: asked.hash,
      by: 'ops',
    });
  }

  beforeAll(async () => {
    installRuntime('ERROR');
    [server, postgres] = await Promise.all([startDevServer(), PostgresServer.start()]);
    const address = await postgres.createDatabase();
    const environment = { CADRE_ARTIFACTS: `${address}?cadre_schema=cadre` };
    connection = await NativeConnection.connect({ address: server.address });
    const temporal = await connect({
      address: server.address,
      namespace: server.namespace,
      configured: true,
    });
    client = new CadreClient(temporal, { artifacts: openArtifacts(environment) });
    model.becomes(({ messages }) => {
      const [first, order] = messages[0]?.text?.match(/(pay|book)-(\w+)/)?.slice(1) ?? [];
      const name = [first, 'ship'][messages.filter(({ role }) => role === 'assistant').length];
      return name === undefined ? 'Done.' : { kind: 'answer', toolCalls: [{ name, input: { order } }] };
    });
    await startWorker(environment);

    tasks['early'] = await client.start('sell', { order: 'early' });
    await waitFor('early', 'question');
    await runSql(
      address,
      'CREATE TABLE old_objects AS TABLE cadre.objects; CREATE TABLE old_actions AS TABLE cadre.actions',
    );
    const late = {
      sell: ['sell', 'A'],
      pay: ['help', 'pay-B'],
      book: ['help', 'book-C'],
      mail: ['mail', 'D'],
      refund: ['refund', 'E'],
      retried: ['map', 'F slow-F'],
      failed: ['map', 'G slow-G'],
    };
    for (const [name, [of = '', order]] of Object.entries(late))
      tasks[name] = await client.start(of, { order });
    tasks['stopped'] = await client.start('map', { order: 'H I J' }, { budget: { steps: 2 } });
    await tasks['stopped'].result().catch(() => undefined);
    await client.batch(running);
    await client.temporal.workflow.getHandle((await client.batch(ended)).id).result();
    for (const name of ['sell', 'pay', 'book']) await waitFor(name, 'question');
    for (const name of ['mail', 'refund']) await waitFor(name, 'Error');
    await until(() => ['slow', 'slow-F', 'slow-G'].every((order) => count(`charge ${order}`) === 1));
    await stopWorker();
    await runSql(
      address,
      `TRUNCATE cadre.objects, cadre.actions CASCADE;
       INSERT INTO cadre.objects TABLE old_objects; INSERT INTO cadre.actions TABLE old_actions`,
    );
    isBroken = false;
    await startWorker(environment);
  }, 600_000);

  afterAll(async () => {
    await stopWorker();
    await Promise.all([connection.close(), client.close()]);
    await Promise.all([server.stop(), postgres.close()]);
  });

  test('a step whose records are in the backup continues', async () => {
    await approve('early');
    expect(await taskOf('early').result()).toBe('yes');
    expect(count('charge early')).toBe(1);
  });

  test('an effect in `once` waits for a person, who can skip the step', async () => {
    await approve('sell');
    const { step, message } = await waitFor('sell', 'RecordsMissing');
    expect(message).toMatch(/finished the effect "charge".*restored from a backup/);
    await taskOf('sell').resolve(step, 'skip');
    await taskOf('sell').result();
    expect(count('charge A')).toBe(1);
  });

  test.each([
    ['pay', 'B'],
    ['book', 'C'],
  ])('a model agent that has used the tool %s waits, and finishes after a retry', async (name, order) => {
    await approve(name);
    const { step } = await waitFor(name, 'RecordsMissing');
    expect([count(`${name} ${order}`), count(`ship ${order}`)]).toEqual([1, 0]);
    await taskOf(name).resolve(step, 'retry');
    await until(async () => {
      const { phase } = (await taskOf(name).describe()).state;
      if (phase.kind === 'awaitingAnswer') await approve(name);
      return phase.kind !== 'awaitingAnswer' && phase.kind !== 'running';
    });
    expect((await taskOf(name).describe()).state.phase).toEqual({ kind: 'completed' });
    // A tool with `compensate` is a step, so Temporal has its result.
    expect([count(`${name} ${order}`), count(`ship ${order}`)]).toEqual([name === 'pay' ? 2 : 1, 1]);
  });

  test.each(['mail', 'refund'])(
    'the retry of a failed %s repeats it only after a second decision',
    async (name) => {
      await taskOf(name).resolve((await waitFor(name, 'Error')).step, 'retry');
      const { step } = await waitFor(name, 'RecordsMissing');
      expect(count(name)).toBe(1);
      await taskOf(name).resolve(step, 'retry');
      await taskOf(name)
        .result()
        .catch(() => undefined);
      expect(count(name)).toBe(2);
    },
  );

  test('a running map waits, and a retry runs its lost rows again', async () => {
    const { step } = await waitFor('retried', 'RecordsMissing');
    expect(count('charge F')).toBe(1);
    await taskOf('retried').resolve(step, 'retry');
    expect(await taskOf('retried').result()).toBe(2);
    expect(count('charge F')).toBe(2);
  });

  test('the undo of a map does not pass over its lost rows', async () => {
    await taskOf('failed').resolve((await waitFor('failed', 'RecordsMissing')).step, 'fail');
    await until(async () => {
      const { compensations = [] } = (await taskOf('failed').describe()).state;
      return compensations.some(({ kind }) => kind === 'failed' || kind === 'undone');
    });
    expect((await taskOf('failed').describe()).state.phase).toMatchObject({
      kind: 'needsAttention',
      failure: { type: 'RecordsMissing' },
    });
  });

  test('the resume of a map waits before it runs its lost rows again', async () => {
    expect(count('charge H')).toBe(1);
    tasks['stopped'] = await taskOf('stopped').resume({ budget: { steps: 20 } });
    const { step } = await waitFor('stopped', 'RecordsMissing');
    expect(count('charge H')).toBe(1);
    await tasks['stopped'].resolve(step, 'retry');
    expect(await tasks['stopped'].result()).toBe(3);
  });

  test('a running batch stops, and no batch starts its lost rows again', async () => {
    await expect(client.temporal.workflow.getHandle('running').result()).rejects.toMatchObject({
      cause: { cause: { type: 'RecordsMissing' } },
    });
    await expect(client.batch(running)).rejects.toMatchObject({ type: 'RecordsMissing' });
    await expect(client.batch({ ...ended, retryFailed: true })).rejects.toMatchObject({
      type: 'RecordsMissing',
    });
    expect(['r1', 'slow', 'e1'].map((order) => count(`charge ${order}`))).toEqual([1, 1, 1]);
  });

  test('the undo of a batch does not pass over its lost rows', async () => {
    await expect(client.task('ended').previewUndo()).rejects.toThrow('their records are lost');
  });
});
