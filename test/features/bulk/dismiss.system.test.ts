// Dismisses turns with a real server and workers of two versions. Each test has its own tenant.
import { join } from 'node:path';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../src';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { openQuestions } from '../../../src/core/task/details';
import { findBulkReport } from '../../../src/features/bulk/client/read-report';
import { dismissTurn } from '../../../src/features/thread/client/dismiss-turn';
import { FileLedger } from '../../../src/storage/ledger/file-ledger';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { installRuntime } from '../../../src/workers/runtime';
import { until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

jest.mock('../../../src/features/thread/client/dismiss-turn', () => {
  const actual = jest.requireActual<{ dismissTurn: typeof dismissTurn }>(
    '../../../src/features/thread/client/dismiss-turn',
  );
  return { ...actual, dismissTurn: jest.fn(actual.dismissTurn) };
});

const WAIT = 60_000;
const effects: string[] = [];
const tool = { description: 'Changes an order', input: z.object({}), trusted: true };
/** Books, and then asks for one refund after the other. */
const desk = modelAgent({
  name: 'desk',
  description: 'Helps',
  instructions: 'Help.',
  tools: {
    book: { ...tool, run: () => effects.push('book'), compensate: () => void effects.push('unbook') },
    refund: { ...tool, approval: true, run: () => effects.push('refund') },
  },
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
    const name = messages.at(-1)?.role === 'user' ? 'book' : 'refund';
    return { kind: 'answer', toolCalls: [{ name, input: {} }] };
  }),
});

let cli: CliStage;
let client: CadreClient;
let connection: NativeConnection;
let ledger: FileLedger;
const workers: { worker: CadreWorker; running: Promise<void> }[] = [];

beforeAll(async () => {
  installRuntime('ERROR');
  cli = await CliStage.start();
  client = await cli.client();
  connection = await NativeConnection.connect({ address: cli.server.address });
  ledger = new FileLedger(join(cli.folder.path, 'ledger.db'));
  await deploy('v1');
});
afterAll(async () => {
  for (const { worker } of workers) worker.shutdown();
  await Promise.all(workers.map(({ running }) => running));
  await Promise.all([connection.close(), ledger.close()]);
  await cli.close();
});
afterEach(() => {
  effects.length = 0;
});

async function deploy(buildId: string): Promise<void> {
  const worker = await CadreWorker.create({
    agents: defineTeam({ cadre: 'cadre', agents: [desk] }).agents,
    ledger,
    connection,
    artifacts: client.artifacts,
    leadership: 'server',
    deployment: { name: 'shop', buildId },
  });
  workers.push({ worker, running: worker.run() });
  await client.workers.deploy({ deployment: 'shop', buildId });
}

/** Waits until the server's list has caught up. Returns the token. */
async function untilListed(tenant: string): Promise<string> {
  await until(async () => (await client.previewDismiss({ tenant })).items.length === 1, WAIT);
  return (await client.previewDismiss({ tenant })).token;
}

/** Leaves a chat at an approval. The thread has the name of its tenant. */
async function abandon(tenant: string): Promise<{ id: string; token: string }> {
  const { id } = await client.thread(tenant, { agent: 'desk', tenant }).send('Book');
  return { id, token: await untilListed(tenant) };
}

test('the check, prune and an undo name a waiting turn, and cadre dismiss ends it by its version', async () => {
  const { id } = await abandon('old');
  await deploy('v2');
  await abandon('new');

  const command = 'dismiss --deployment shop --build-id v1';
  const checked = await cli.run(['deploy', 'workers', '--check', '--deployment', 'shop']);
  expect(checked.stdout).toContain(`only for their users, such as ${id}.`);
  expect(checked.stdout).toContain(command);
  const hint = expect.stringContaining(`cadre dismiss ${id}`);
  expect((await client.prune({ olderThan: 0, ledger })).refused).toContainEqual({ id: 'old', reason: hint });
  expect((await client.previewUndo({ tenant: 'old' })).left).toMatchObject([{ id, message: hint }]);
  await expect(client.task(id).undo()).rejects.toMatchObject({ message: hint });

  const selection = { deployment: 'shop', buildId: 'v1' };
  const { token, items } = await client.previewDismiss(selection);
  expect(items).toMatchObject([{ id }]);
  await expect(client.cancel(selection, { token })).rejects.toThrow('no preview');
  const done = await cli.run([...command.split(' '), '--yes', '--token', token]);
  expect(done).toMatchObject({ code: 0, stdout: expect.stringContaining('1 of 1 turn dismissed.') });
  expect(effects).toEqual(['book', 'book']);
  expect(await client.dismiss(selection, { token })).toMatchObject({
    complete: true,
    counts: { unneeded: 1 },
  });
  expect(await findBulkReport(client, `dismiss-${token}`)).toMatchObject({ counts: { requested: 1 } });
  expect((await client.previewUndo({ tenant: 'old' })).runs).toMatchObject([{ id }]);
});

test('neither an age nor an earlier preview dismisses a turn whose user has just answered', async () => {
  const tenant = 'active';
  const { id, token } = await abandon(tenant);
  const byAge = { tenant, until: Date.now() };
  expect((await client.previewDismiss(byAge)).items).toMatchObject([{ id }]);

  const [question] = openQuestions((await client.task(id).describe()).state);
  expect((await cli.run(['answer', id, question?.step ?? '', 'yes'])).code).toBe(0);
  await until(() => effects.includes('refund'), WAIT);
  await untilListed(tenant);
  await until(async () => (await client.previewDismiss(byAge)).left.length === 1, WAIT);
  expect((await client.previewDismiss(byAge)).items).toEqual([]);
  expect(await client.dismiss({ tenant }, { token })).toMatchObject({
    complete: false,
    counts: { changed: 1 },
  });
});

test('a turn is reported as failed if its worker is too old or does not answer', async () => {
  const { token } = await abandon('stuck');
  for (const outcome of ['workerTooOld', 'noWorker'] as const) {
    jest.mocked(dismissTurn).mockResolvedValueOnce(outcome);
    const report = await client.dismiss({ tenant: 'stuck' }, { token });
    expect(report).toMatchObject({ complete: false, counts: { failed: 1 } });
  }
});

test('cadre dismiss takes the id of a thread or a turn, and refuses an unknown id', async () => {
  const { id } = await abandon('single');
  const done = await cli.run(['dismiss', 'single', '--json']);
  expect([done.code, JSON.parse(done.stdout)]).toEqual([0, { id, status: 'requested' }]);
  expect(await cli.run(['dismiss', id])).toMatchObject({ code: 0, stdout: `Nothing waits in ${id}.\n` });
  expect((await cli.run(['dismiss', 'unknown'])).code).toBe(2);
});
