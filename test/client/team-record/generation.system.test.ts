// Two releases of Cadre never poll at once. These tests give a worker the identity of another release.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { hostname } from 'node:os';
import { describeQueue, parseIdentity } from '../../../src/client/deployment/queue';
import { poolQueue } from '../../../src/core/naming/names';
import { GENERATION } from '../../../src/core/team/generation';
import type { CadreWorkerOptions } from '../../../src/workers/worker-options';
import { until } from '../../support/cli';
import { RecordStage } from './stage';

const stage = new RecordStage();
const OUTDATED = { type: 'ReleaseOutdated' };
/** The process that the identity of the other release names. Its end shows that the worker has stopped. */
let other: ChildProcess;

beforeEach(() => void (other = spawn('cat')));
afterEach(() => {
  other.kill();
  jest.restoreAllMocks();
});

async function listPollers(queue = poolQueue(stage.cadre, 'gpu')): Promise<string[]> {
  return (await describeQueue(stage.temporal, queue, 'activity')).pollers.map(({ identity }) => identity);
}

/** Starts a worker that serves only the pool, and does not know the record. */
async function startOther(suffix = '', options: Partial<CadreWorkerOptions> = {}): Promise<string> {
  const { identity } = await stage.startWorker({
    identity: `${other.pid}@${hostname()}/0.7.0+abc/team${suffix}`,
    ignoresRecord: true,
    serve: ['gpu'],
    ...options,
  });
  await until(async () => (await listPollers()).includes(identity));
  return identity;
}

test('a new worker reports ready, and polls only after the older worker of a pool has ended', async () => {
  const older = await startOther();
  await stage.stopWorkers();
  const reasons: string[] = [];
  const worker = await stage.startWorker({}, (reason) => reasons.push(reason));
  await new Promise<void>((resolve) => worker.onReady(resolve));
  expect(reasons).toEqual([expect.stringContaining(older)]);
  expect(await stage.record()).not.toHaveProperty('generation');
  expect([...(await listPollers()), ...(await listPollers(stage.cadre))]).toEqual([older]);

  other.kill();
  await once(other, 'exit');
  await until(async () => (await listPollers()).includes(worker.identity));
  expect(await stage.record()).toMatchObject({ generation: GENERATION });
  expect(parseIdentity(worker.identity)).toMatchObject({ generation: GENERATION });
});

describe('an older worker that runs a step, and whose polls the new worker does not see,', () => {
  const OLDER = '1@elsewhere/0.7.0+abc/team';
  const unknownPool = (): string => poolQueue(stage.cadre, 'removed');

  test.each([
    ['the team', ''],
    ['the app on another queue', '-app'],
  ])('delays the takeover until the step has ended, in a workflow of %s', async (_, suffix) => {
    const complete = await stage.beginActivity(OLDER, unknownPool(), `${stage.cadre}${suffix}`);
    const reason = new Promise((resolve) => void stage.startWorker({}, resolve));
    expect(await Promise.race([reason, until(async () => (await listPollers()).length > 0)])).toContain(
      OLDER,
    );
    expect(await stage.record()).not.toHaveProperty('generation');
    await complete();
    await until(async () => (await stage.record())?.generation === GENERATION);
  });

  test('does not delay it after 70 s without a heartbeat', async () => {
    await stage.beginActivity(OLDER, unknownPool());
    const now = Date.now.bind(Date);
    jest.spyOn(Date, 'now').mockImplementation(() => now() + 71_000);
    await stage.startWorker();
    expect(await stage.record()).toMatchObject({ generation: GENERATION });
  });

  test('does not delay it if the step belongs to another team', async () => {
    await stage.beginActivity(OLDER, `${stage.cadre}-other`, `${stage.cadre}-app`);
    await stage.startWorker();
    expect(await stage.record()).toMatchObject({ generation: GENERATION });
  });
});

test('a waiting worker stops on request, and ends if a newer release takes the team', async () => {
  await startOther();
  const stopped = await stage.startWorker({ roles: ['leader'] });
  stopped.shutdown();
  await stage.endOf(stopped);
  const outdated = await stage.startWorker({ roles: ['leader'] });
  await stage.setGeneration(GENERATION + 1);
  await expect(stage.endOf(outdated)).rejects.toMatchObject(OUTDATED);
});

test.each([
  ['its own generation', `/g${GENERATION}`, {}],
  ['another identity', '', { identity: 'python-worker' }],
  ['a version', '', { deployment: { name: 'shop', buildId: 'old' } }],
])('a new worker does not wait for a poller with %s', async (_, suffix, options) => {
  await startOther(suffix, options);
  await stage.startWorker({ serve: ['main'] });
  expect(await stage.record()).toMatchObject({ generation: GENERATION });
});

test('a worker does not wait if the record has its generation', async () => {
  await startOther();
  await stage.setGeneration(GENERATION);
  const { identity } = await stage.startWorker({ serve: ['main'] });
  await until(async () => (await listPollers(stage.cadre)).includes(identity));
  expect(await stage.record()).toMatchObject({ generation: GENERATION });
});

test('a worker with a version neither waits nor is refused, and leaves the generation', async () => {
  await startOther();
  const deployment = { name: stage.cadre, buildId: 'one' };
  const { identity } = await stage.startWorker({ deployment, serve: ['main'] });
  await until(async () => (await listPollers(stage.cadre)).includes(identity));
  expect(await stage.record()).not.toHaveProperty('generation');
  await stage.setGeneration(GENERATION + 1);
  await stage.startWorker({ deployment: { ...deployment, buildId: 'two' }, serve: ['main'] });
  expect(await stage.record()).toMatchObject({ generation: GENERATION + 1 });
});

test('a newer record refuses a worker until an adoption, which then waits for the newer workers', async () => {
  const newer = await startOther(`/g${GENERATION + 1}`);
  await stage.setGeneration(GENERATION + 1);
  await expect(stage.startWorker({ serve: ['main'] })).rejects.toMatchObject(OUTDATED);
  expect(await stage.client().adopt({ confirm: ['generation'] })).toMatchObject({ adopted: ['generation'] });
  const reason = new Promise((resolve) => void stage.startWorker({ serve: ['main'] }, resolve));
  expect(await reason).toContain(newer);
});

test('a newer record refuses the deletions of a client, but not their previews', async () => {
  await stage.startWorker();
  const client = stage.client();
  expect(await client.erase({ owner: 'ada', preview: true })).toMatchObject({ threads: [] });
  await stage.setGeneration(GENERATION + 1);
  await expect(client.erase({ owner: 'ada' })).rejects.toMatchObject(OUTDATED);
  await expect(client.delete('task')).rejects.toMatchObject(OUTDATED);
  await expect(client.prune({ olderThan: '1 day', remove: true })).rejects.toMatchObject(OUTDATED);
  await expect(client.knowledge.per('user', 'ada').delete()).rejects.toMatchObject(OUTDATED);
  expect(await client.erase({ owner: 'ada', preview: true })).toMatchObject({ threads: [] });
});
