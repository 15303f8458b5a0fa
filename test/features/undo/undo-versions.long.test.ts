// Undoes work across worker versions, with a real server and encrypted histories.
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { ApplicationFailure } from '@temporalio/common';
import { NativeConnection, Worker } from '@temporalio/worker';
import { z } from 'zod';
import { defineTask, defineTeam, modelAgent } from '../../../src';
import { agentsByName } from '../../../src/activities/definition/agents-by-name';
import { wholeTeam } from '../../../src/activities/delegation/whole-team';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { askCurrentWorkers } from '../../../src/client/deployment/ask-workers';
import { pinnedVersionOf } from '../../../src/client/deployment/pinned-version';
import { currentVersion } from '../../../src/client/deployment/queue';
import { compensateActivityName } from '../../../src/core/naming/names';
import { findSelectionUndo } from '../../../src/features/undo/client/selection/read-report';
import { moveUndo } from '../../../src/features/undo/worker/move-undo';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { FileLedger } from '../../../src/storage/ledger/file-ledger';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { PREBUILT_BUNDLE } from '../../../src/workers/build-id';
import { makeReplayCheck } from '../../../src/workers/bundle/replay-check';
import { installRuntime } from '../../../src/workers/runtime';
import { until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

const LIMIT = 120_000;
const encryptionKeys = `first:${randomBytes(32).toString('base64')}`;
const undone: string[] = [];
const selection = { task: 'help' };
const clients: CadreClient[] = [];
let cli: CliStage;
let connection: NativeConnection;

/** `good` pays vouchers. `without` lacks the tool, `renamed` has another schema, `broken` cannot compensate, and `flaky` keeps retrying. */
function makeTeam(version: string) {
  const voucher = {
    description: 'Pays a voucher',
    input: z.object(version === 'renamed' ? { code: z.string() } : { order: z.string() }),
    trusted: true,
    run: () => 'paid',
    compensate({ input }: { input: unknown }) {
      if (version === 'flaky') throw new Error('not now');
      if (version === 'broken') throw ApplicationFailure.nonRetryable('a bug');
      undone.push(`${JSON.stringify(input)} on ${version}`);
    },
  };
  const desk = modelAgent({
    name: 'desk',
    description: 'Helps',
    instructions: 'Help.',
    tools: (version === 'without' ? {} : { voucher }) as { voucher: typeof voucher },
    model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) =>
      messages.at(-1)?.role === 'user'
        ? { kind: 'answer', toolCalls: [{ name: 'voucher', input: { order: 'A' } }] }
        : 'Done.',
    ),
  });
  const help = defineTask({
    name: 'help',
    description: 'Helps',
    input: z.object({}),
    run: (_input, { call }) => call(desk, 'Pay'),
  });
  const front = modelAgent({
    name: 'front',
    description: 'Starts jobs',
    instructions: 'Help.',
    agents: [{ agent: help, background: true }],
    model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) =>
      messages.at(-1)?.text === 'Start'
        ? { kind: 'answer', toolCalls: [{ name: 'help', input: {} }] }
        : 'Done.',
    ),
  });
  const { agents, tasks } = defineTeam({ cadre: 'cadre', agents: [desk, front], tasks: [help] });
  return { agents, tasks };
}

/** Runs a worker with the code of `version` during `work`. Only the workers of the team `cadre` have versions. */
async function withWorker<Result>(
  cadre: string,
  version: string,
  work: () => Promise<Result>,
): Promise<Result> {
  const ledger = new FileLedger(join(cli.folder.path, 'ledger.db'));
  const worker = await CadreWorker.create({
    ...makeTeam(version),
    cadre,
    ledger,
    connection,
    encryptionKeys,
    leadership: 'server',
    artifacts: new FileArtifactStore(cli.artifacts),
    ...(cadre === 'cadre' && { deployment: { name: 'shop', buildId: version } }),
    // Temporal lists a stopped worker for a while. Cadre ignores it if its process on this machine is gone.
    ...(['broken', 'flaky'].includes(version) && { identity: `99999999@${hostname()}/build/team` }),
    shutdownGrace: 1000,
  });
  const running = worker.run();
  try {
    return await work();
  } finally {
    worker.shutdown();
    await running;
    await ledger.close();
  }
}

async function makeCurrent({ temporal }: CadreClient, buildId: string): Promise<void> {
  const request = {
    namespace: cli.server.namespace,
    deploymentName: 'shop',
    buildId,
    ignoreMissingTaskQueues: true,
  };
  const isCurrent = async (kind: 'workflow' | 'activity') =>
    (await currentVersion(temporal, 'cadre', kind))?.buildId === buildId;
  await until(async () => {
    // The server refuses this until a worker of the version has polled.
    await temporal.workflowService.setWorkerDeploymentCurrentVersion(request).catch(() => undefined);
    return (await isCurrent('workflow')) && isCurrent('activity');
  }, LIMIT);
}

async function connect(cadre: string): Promise<CadreClient> {
  const { address, namespace } = cli.server;
  const artifacts = new FileArtifactStore(cli.artifacts);
  const client = await CadreClient.connect({ address, namespace, cadre, artifacts, encryptionKeys });
  clients.push(client);
  return client;
}

/** Completes a task with a voucher, and returns the token of its undo. */
async function payVoucher(client: CadreClient, id: string): Promise<string> {
  await (await client.start('help', {}, { id })).result();
  await until(async () => (await client.previewUndo(selection)).runs.length === 1, LIMIT);
  return (await client.previewUndo(selection)).token;
}

/** Starts or repeats the undo, and returns the message of its run once that waits. */
async function undoUntilWaiting(client: CadreClient, token: string): Promise<string | undefined> {
  const undo = await client.undo(selection, { token });
  await until(async () => (await undo.report()).counts.waiting === 1, LIMIT);
  return (await undo.report()).runs[0]?.message;
}

beforeAll(async () => {
  installRuntime('ERROR');
  cli = await CliStage.start();
  connection = await NativeConnection.connect({ address: cli.server.address });
});
afterAll(async () => {
  await Promise.all([connection.close(), ...clients.map((client) => client.close())]);
  await cli.close();
});
beforeEach(() => void (undone.length = 0));

test('an undo starts no run whose compensation is missing, and passes on no input that the schema refuses', async () => {
  const client = await connect('plain');
  const token = await withWorker('plain', 'good', () => payVoucher(client, 'plain'));
  await withWorker('plain', 'without', async () => {
    await until(async () => {
      const preview = await client.previewUndo(selection);
      expect(preview.token).toBe(token);
      return preview.warnings.some(({ message }) => message.includes('no compensation for desk.voucher'));
    }, LIMIT);
    const undo = await client.undo(selection, { token });
    await expect(undo.result()).rejects.toThrow('the current workers have no compensation for desk.voucher');
    expect((await client.task('plain').describe()).undo).toBeUndefined();
  });
  await withWorker('plain', 'renamed', async () => {
    expect(await undoUntilWaiting(client, token)).toContain(
      'input of the tool voucher does not match its schema',
    );
    await client.task(`undo-${token}`).cancel();
  });
  expect(undone).toEqual([]);
}, 400_000);

test('a waiting undo moves only to a version that has its compensation, accepts its input and replays it', async () => {
  const client = await connect('cadre');
  const { temporal, artifacts } = client;
  const token = await withWorker('cadre', 'broken', async () => {
    await makeCurrent(client, 'broken');
    const shown = await payVoucher(client, 'moves');
    expect(await undoUntilWaiting(client, shown)).toContain('a bug');
    return shown;
  });
  await withWorker('cadre', 'good', async () => {
    await makeCurrent(client, 'good');
    const shown = await cli.run(['show', 'moves.resume'], { CADRE_ENCRYPTION_KEYS: encryptionKeys });
    expect(shown.stdout).toMatch(/No worker runs the version broken of shop.*\n.*--build-id broken/);
    const describeUndo = () => temporal.workflow.getHandle('moves.resume').describe();
    const tryMove = async (version: string, bundle = PREBUILT_BUNDLE) => {
      const agents = agentsByName(wholeTeam(makeTeam(version).agents));
      const activities = new Set([...agents.keys()].map(compensateActivityName));
      const deployment = { name: 'shop', buildId: 'good' };
      const replays = makeReplayCheck({ client: temporal, bundle });
      const worker = { temporal, artifacts, cadre: 'cadre', agents, activities, deployment, replays };
      return moveUndo(worker, await describeUndo());
    };
    const changed = readFileSync(PREBUILT_BUNDLE, 'utf8').replace("'.compensate'", "'.other'");
    expect(await tryMove('without')).toContain('good has no compensation for desk.voucher');
    expect(await tryMove('renamed')).toContain('the schema of desk.voucher in good refuses its input');
    expect(await tryMove('good', cli.folder.write('changed.js', changed))).toContain(
      'does not replay on good',
    );
    expect(pinnedVersionOf(await describeUndo())?.buildId).toBe('broken');
    await (await client.undo(selection, { token })).result();
  });
  expect(undone).toEqual(['{"order":"A"} on good']);
}, 400_000);

test('the undo of a turn moves together with the waiting undo of its job', async () => {
  const client = await connect('cadre');
  const token = await withWorker('cadre', 'broken', async () => {
    await makeCurrent(client, 'broken');
    await (await client.thread('ada', { agent: 'front' }).send('Start')).result();
    await until(async () => (await client.previewUndo(selection)).runs[0]?.kind === 'turn', LIMIT);
    const shown = (await client.previewUndo(selection)).token;
    expect(await undoUntilWaiting(client, shown)).toContain('a bug');
    return shown;
  });
  await withWorker('cadre', 'good', async () => {
    await makeCurrent(client, 'good');
    const undo = await client.undo(selection, { token });
    await until(async () => (await undo.report()).status === 'undone', 60_000);
  });
  expect(undone).toEqual(['{"order":"A"} on good']);
}, 400_000);

test('an undo whose version has stopped between two attempts names it, and moves on a repetition', async () => {
  const client = await connect('cadre');
  const token = await withWorker('cadre', 'flaky', async () => {
    await makeCurrent(client, 'flaky');
    const shown = await payVoucher(client, 'strands');
    await client.undo(selection, { token: shown });
    const describeUndo = () => client.temporal.workflow.getHandle('strands.resume').describe();
    const readAttempt = async () => (await describeUndo()).raw.pendingActivities?.[0]?.attempt ?? 0;
    await until(async () => (await readAttempt().catch(() => 0)) > 1, LIMIT);
    return shown;
  });
  await withWorker('cadre', 'good', async () => {
    await makeCurrent(client, 'good');
    const report = await findSelectionUndo(client, `undo-${token}`);
    expect(report?.runs[0]?.message).toContain('No worker runs the version flaky');
    const undo = await client.undo(selection, { token });
    await until(async () => (await undo.report()).status === 'undone', LIMIT);
  });
  expect(undone).toEqual(['{"order":"A"} on good']);
}, 400_000);

test('the check of the compensations says why it has no answer', async () => {
  const client = await connect('old');
  expect(await askCurrentWorkers(client.temporal, 'old')).toEqual({ unknown: 'no worker runs' });
  const activities = { default: () => Promise.reject(ApplicationFailure.nonRetryable('no such agent')) };
  const worker = await Worker.create({ connection, taskQueue: 'old', activities });
  const isUnlisted = async () =>
    JSON.stringify(await askCurrentWorkers(client.temporal, 'old')).includes('has not listed');
  await worker.runUntil(until(isUnlisted, LIMIT));
});
