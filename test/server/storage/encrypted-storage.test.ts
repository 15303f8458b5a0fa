// Workers on a real server whose stores have changing keys. Temporal's payloads stay clear in these tests.
import { once } from 'node:events';
import { join } from 'node:path';
import { NativeConnection } from '@temporalio/worker';
import type { Client } from '@temporalio/client';
import { z } from 'zod';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { step } from '../../../src/activities/tasks/step';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { connect } from '../../../src/client/connection/connection';
import { modelAgent } from '../../../src/models/model-agent';
import { type EncryptionKeys, openKeyring } from '../../../src/storage/encryption/keyring';
import { FileLedger } from '../../../src/storage/file-ledger';
import type { Environment } from '../../../src/storage/folders';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openLedger } from '../../../src/storage/open-ledger';
import type { ScriptedModel } from '../../../src/testing/scripted-model';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { installRuntime } from '../../../src/workers/runtime';
import { startModel } from '../../models/scripted';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { NEW_KEY, OLD_KEY, WRONG_KEY, storedText } from '../../support/encryption';
import { LONG, longTest } from '../../support/long';
import { type StoreServer, describeSharedStores } from '../../support/shared-stores';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const BOTH_KEYS = `${NEW_KEY},${OLD_KEY}`;
/** Orders whose effect has run, once per run. */
const effects: number[] = [];
/** The tool stops after the effect of this order, until its worker stops. */
let stopsAt: number | undefined;
let hasStopped = false;

const clerk = modelAgent({
  name: 'clerk',
  description: 'charges an order',
  instructions: 'Charge the order.',
  model: 'openai/clerk',
  policy: { retry: { maximumAttempts: 1 } },
  tools: {
    charge: {
      description: 'Charges',
      input: z.object({ order: z.number() }),
      async run({ order }, context) {
        const receipt = await context.once(`secret-name-${order}`, () => {
          effects.push(order);
          // An odd order has an outcome that is stored as an artifact.
          return `secret-receipt-${order}`.padEnd(order % 2 === 0 ? 0 : 40_000);
        });
        hasStopped = order === stopsAt;
        if (hasStopped) await once(context.signal, 'abort');
        context.signal.throwIfAborted();
        return receipt.trim();
      },
    },
  },
});
const orders = defineTask({
  name: 'orders',
  description: 'charges',
  input: z.string(),
  plan: (row) => step(clerk, row),
});

let server: DevServer;
let temporal: Client;
let connection: NativeConnection;
let model: ScriptedModel;
let environment: Environment;
let cadres = 0;

beforeAll(async () => {
  installRuntime('ERROR');
  server = await startDevServer();
  temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  connection = await NativeConnection.connect({ address: server.address });
  model = await startModel();
  model.becomes(({ turn, messages }) => {
    const order = Number(/secret-row-(\d)/.exec(JSON.stringify(messages))?.[1]);
    return turn === 1
      ? { kind: 'answer', toolCalls: [{ name: 'charge', input: { order } }] }
      : `secret-answer-${order}`;
  });
});
beforeEach(() => {
  cadres += 1;
  effects.length = 0;
  model.calls.length = 0;
  environment = { CADRE_DATA: folder.path, CADRE_ARTIFACTS: join(folder.path, 'artifacts') };
});
afterAll(async () => {
  await model.close();
  await connection.close();
  await temporal.connection.close();
  await server.stop();
});

function clientWith(keys: EncryptionKeys | undefined): CadreClient {
  const artifacts = openArtifacts(environment, openKeyring(keys, {}));
  return new CadreClient(temporal, { cadre: `keys-${cadres}`, artifacts });
}

/** Runs a worker with `keys` during `work`. */
async function withWorker<Result>(
  keys: EncryptionKeys | undefined,
  work: () => Promise<Result>,
): Promise<Result> {
  const keyring = openKeyring(keys, {});
  const ledger = openLedger(environment, keyring);
  const worker = await CadreWorker.create({
    connection,
    cadre: `keys-${cadres}`,
    agents: [clerk],
    tasks: [orders],
    artifacts: openArtifacts(environment, keyring),
    ledger,
    leadership: 'server',
    shutdownGrace: 1,
  });
  const running = worker.run();
  try {
    return await work();
  } finally {
    worker.shutdown();
    await running;
    if (ledger instanceof FileLedger) await ledger.close();
  }
}

async function runUntilEffect(keys: string | undefined, order: number): Promise<void> {
  [stopsAt, hasStopped] = [order, false];
  await withWorker(keys, () => until(() => hasStopped));
  stopsAt = undefined;
}

const rowsUpTo = (length: number): string[] =>
  Array.from({ length }, (_, index) => `secret-row-${index + 1}`);

async function outputsOf(id: string): Promise<unknown[]> {
  const outputs: unknown[] = [];
  for await (const result of (await clientWith(BOTH_KEYS).openBatch(id)) ?? [])
    outputs.push(result.kind === 'completed' ? result.output : result);
  return outputs;
}

function secretsIn(text: string): string[] {
  return [...new Set(text.match(/secret-[a-z]+-\d/g))].sort();
}

/** `journaled`: clear secrets that stay in the journal. Only a folder removes it after the batch. */
function batchTests(stored: () => Promise<string>, journaled: readonly string[] = []): void {
  longTest(
    'a half-done batch repeats no call and no effect when keys are enabled, lost and rotated',
    async () => {
      const { id } = await clientWith(undefined).batch({
        id: `orders-${cadres}`,
        task: 'orders',
        rows: rowsUpTo(5),
        atOnce: 1,
      });
      await runUntilEffect(undefined, 2);
      await runUntilEffect(OLD_KEY, 4);
      const batch = await clientWith(BOTH_KEYS).openBatch(id);
      const reports = (text: string) => () =>
        until(async () => JSON.stringify(await batch?.status()).includes(text));
      await withWorker(undefined, reports('has no keys'));
      await withWorker(WRONG_KEY, reports('a different key'));
      const outputs = await withWorker(BOTH_KEYS, () => outputsOf(id));
      expect(outputs).toEqual([1, 2, 3, 4, 5].map((order) => `secret-answer-${order}`));
      expect(effects).toEqual([1, 2, 3, 4, 5]);
      expect(model.calls).toHaveLength(10);
      // Only the data from before the first key is clear.
      const clear = [...journaled, 'name-1', 'name-2', 'receipt-1', 'receipt-2'].map(
        (one) => `secret-${one}`,
      );
      expect(secretsIn(await stored())).toEqual([...clear, ...rowsUpTo(5)]);
    },
    300_000,
  );

  test('with a key from the start, no stored byte has a secret', async () => {
    const { id } = await clientWith(OLD_KEY).batch({
      id: `orders-${cadres}`,
      task: 'orders',
      rows: rowsUpTo(3),
      atOnce: 1,
    });
    await runUntilEffect(OLD_KEY, 2);
    expect(secretsIn(await stored())).toEqual([]);
    expect(await withWorker(OLD_KEY, () => outputsOf(id))).toHaveLength(3);
    expect(effects).toEqual([1, 2, 3]);
    expect(secretsIn(await stored())).toEqual([]);
  }, 300_000);
}

describe('in a folder', () => {
  batchTests(async () => storedText(folder.path));
});

(LONG ? describe : describe.skip)('on a real server', () => {
  describeSharedStores((start) => {
    let store: StoreServer;
    beforeEach(async () => {
      store = await start();
      environment = { CADRE_DATA: folder.path, ...store.environment };
    }, 600_000);
    afterEach(() => store.close());
    batchTests(() => store.readText(), ['answer-1']);
  });
});

longTest(
  'a step with a single attempt waits for its key, and then continues from its records',
  async () => {
    const steps = [{ id: 'one', agent: 'clerk', instruction: 'secret-row-1' }];
    const task = await clientWith(BOTH_KEYS).startSaga({ name: 'order', steps });
    await runUntilEffect(OLD_KEY, 1);
    let keys = NEW_KEY;
    await withWorker(
      () => keys,
      async () => {
        for await (const event of task.events({ follow: true })) {
          if (event.type !== 'stepRefused') continue;
          expect(event).toMatchObject({ breaker: 'encryption key', attemptsUsed: 0 });
          keys = BOTH_KEYS;
        }
        expect(await task.result()).toEqual({ one: 'secret-answer-1' });
      },
    );
    expect([keys, effects, model.calls.length]).toEqual([BOTH_KEYS, [1], 2]);
    expect(secretsIn(storedText(folder.path))).toEqual([]);
  },
  300_000,
);
