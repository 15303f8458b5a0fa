// Set-up of `encrypted-storage.system.test.ts` and `encrypted-storage.long.test.ts`.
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
import { FileLedger } from '../../../src/storage/ledger/file-ledger';
import type { Environment } from '../../../src/storage/folders';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openLedger } from '../../../src/storage/ledger/open-ledger';
import type { ScriptedModel } from '../../../src/testing/scripted-model';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { installRuntime } from '../../../src/workers/runtime';
import { startModel } from '../../models/scripted';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { NEW_KEY, OLD_KEY } from '../../support/encryption';
import type { StoreServer } from '../../support/shared-stores';
import { TemporaryFolder } from '../../support/temporary-folder';

export const folder = TemporaryFolder.ofEachTest();
export const BOTH_KEYS = `${NEW_KEY},${OLD_KEY}`;
/** Orders whose effect has run, once per run. */
export const effects: number[] = [];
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
export let model: ScriptedModel;
let environment: Environment;
export let cadres = 0;

export function clientWith(keys: EncryptionKeys | undefined): CadreClient {
  const artifacts = openArtifacts(environment, openKeyring(keys, {}));
  return new CadreClient(temporal, { cadre: `keys-${cadres}`, artifacts });
}

/** Runs a worker with `keys` during `work`. */
export async function withWorker<Result>(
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

export async function runUntilEffect(keys: string | undefined, order: number): Promise<void> {
  [stopsAt, hasStopped] = [order, false];
  await withWorker(keys, () => until(() => hasStopped));
  stopsAt = undefined;
}

export const rowsUpTo = (length: number): string[] =>
  Array.from({ length }, (_, index) => `secret-row-${index + 1}`);

export async function outputsOf(id: string): Promise<unknown[]> {
  const outputs: unknown[] = [];
  for await (const result of (await clientWith(BOTH_KEYS).openBatch(id)) ?? [])
    outputs.push(result.kind === 'completed' ? result.output : result);
  return outputs;
}

export function secretsIn(text: string): string[] {
  return [...new Set(text.match(/secret-[a-z]+-\d/g))].sort();
}

/** Defines a test that runs a batch with a key, and searches the stored text for secrets. */
export function testEncryptedBatch(stored: () => Promise<string>): void {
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

export function switchToStore(store: StoreServer): void {
  environment = { CADRE_DATA: folder.path, ...store.environment };
}

/** Starts a server and a model for a file, and gives each test its own team and folder. */
export function useServer(): void {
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
}
