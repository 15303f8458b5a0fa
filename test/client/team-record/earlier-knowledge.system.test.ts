// Workers of 0.7.0 keep working after a new worker has created the record, so its time does not tell whose work is earlier.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { hostname } from 'node:os';
import { z } from 'zod';
import { defineTask } from '../../../src';
import { currentVersion, describeQueue } from '../../../src/client/deployment/queue';
import { readUpgrade } from '../../../src/client/team-record/read-upgrade';
import { Replica } from '../../../src/knowledge';
import type { CadreWorkerOptions } from '../../../src/workers/worker-options';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { RecordStage } from './stage';

const stage = new RecordStage({
  settings: ['VisibilityGracePeriod', 'RefreshInterval'].map((name) => ({
    key: `matching.wv.VersionDrainageStatus${name}`,
    value: '2s',
    why: 'A version is drained within seconds instead of minutes',
  })),
});
const MAY_START = 'Workers of an earlier release may still get the new tasks';
const clerk = agent('clerk', (_input, { knowledge }) => knowledge.set('paid').values());
const work = defineTask({
  name: 'work',
  description: 'Lists the paid invoices',
  input: z.object({}),
  run: (input, { call }) => call(clerk, input),
});

const wait = defineTask({
  name: 'wait',
  description: 'Keeps its version busy',
  input: z.object({}),
  run: (_input, { receive }) => receive('go'),
});

const startTeam = (options: Partial<CadreWorkerOptions> = {}) =>
  stage.startWorker({
    agents: [clerk],
    tasks: [work, wait],
    roles: ['leader', 'workflows', 'agents'],
    ...options,
  });

const startVersion = (buildId: string, options: Partial<CadreWorkerOptions> = {}) =>
  startTeam({ deployment: { name: stage.cadre, buildId }, ...options });

async function makeCurrent(buildId: string): Promise<void> {
  const { workflowService, options } = stage.temporal;
  const request = { namespace: options.namespace, deploymentName: stage.cadre, buildId };
  await until(() => workflowService.setWorkerDeploymentCurrentVersion(request).then(Boolean, () => false));
  for (const kind of ['workflow', 'activity'] as const)
    await until(async () => (await currentVersion(stage.temporal, stage.cadre, kind))?.buildId === buildId);
}

const startForTenant = () => stage.client().start('work', {}, { tenant: 'acme' });

/** Gives the team an entry that was written at `time`. */
async function addInvoice(time: number, name = 'paid'): Promise<void> {
  const client = stage.client();
  await (await client.start('work', {})).result();
  const earlier = Replica.create(`earlier-${name}`, { now: () => time });
  earlier.knowledge.set(name).add('invoice 1');
  await client.knowledge.exchange(earlier, { agent: 'clerk' });
  await until(async () => (await client.knowledge.read()).crdts.some((one) => one.name === name));
}

async function waitUntilListed(id: string): Promise<void> {
  await until(async () => {
    for await (const task of stage.client().list()) if (task.id === id) return true;
    return false;
  });
}

/** Runs `action` while a worker of 0.7.0 without a version counts as running. Returns a time before its end. */
async function withOldWorker(action: () => Promise<void>): Promise<number> {
  const old = spawn('cat');
  const identity = `${old.pid}@${hostname()}/0.7.0+abc/team`;
  try {
    await stage.startWorker({ identity, ignoresRecord: true });
    await until(
      async () => (await describeQueue(stage.temporal, stage.cadre, 'activity')).pollers.length > 0,
    );
    await stage.stopWorkers();
    await action();
    return Date.now();
  } finally {
    old.kill();
    await once(old, 'exit');
  }
}

test('a name that old workers first write while a new one waits is an earlier name', async () => {
  const writtenAt = await withOldWorker(async () => {
    await startTeam();
    // The schedule sets its time in its first workflow task, which the read waits for.
    await stage.record();
    await expect(stage.client().knowledge.migrate('paid', { to: ['acme'] })).rejects.toThrow(MAY_START);
  });
  await addInvoice(writtenAt);
  expect(await stage.client().knowledge.listUnmigrated()).toEqual(['paid']);
});

test('a name that an old worker without a version writes next to the first version is an earlier name', async () => {
  const client = stage.client();
  const writtenAt = await withOldWorker(async () => {
    await startVersion('new');
    await makeCurrent('new');
    expect(await (await startForTenant()).result()).toEqual([]);
  });
  await addInvoice(writtenAt);
  expect(await client.knowledge.listUnmigrated()).toEqual(['paid']);

  await client.knowledge.migrate('paid', { to: ['acme'] });
  await addInvoice(Date.now(), 'later');
  expect(await client.knowledge.listUnmigrated()).toEqual(['paid']);
});

test('a task that an old worker has begun after the creation of the record prevents a copy', async () => {
  await stage.startWorker();
  const client = stage.client();
  const task = await client.start('work', {}, { tenant: 'acme' });
  // An old worker completes the first workflow task without the patch.
  const { workflowService, options } = stage.temporal;
  const { namespace } = options;
  const taskQueue = { name: stage.cadre };
  const { taskToken } = await stage.temporal.withDeadline(Date.now() + 60_000, () =>
    workflowService.pollWorkflowTaskQueue({ namespace, taskQueue }),
  );
  await workflowService.respondWorkflowTaskCompleted({ namespace, taskToken });
  await waitUntilListed(task.id);
  await expect(client.knowledge.migrate('paid', { to: ['acme'] })).rejects.toThrow(
    `would lack their changes: ${task.id}.`,
  );
});

test('a task that has waited for the first new worker does not prevent a copy', async () => {
  const client = stage.client();
  const task = await client.start('work', {}, { tenant: 'acme' });
  // No worker runs its step, so the task stays open.
  await stage.startWorker({ agents: [clerk], tasks: [work], roles: ['leader', 'workflows'] });
  await until(async () => {
    const { events } = await stage.temporal.workflow.getHandle(task.id).fetchHistory();
    return events?.some((event) => event.workflowTaskCompletedEventAttributes) === true;
  });
  await waitUntilListed(task.id);
  await expect(client.knowledge.migrate('paid', { to: ['acme'] })).rejects.toThrow(
    'has no collection "paid"',
  );
});

test('a tenant waits for a name that a pinned task of an old version saves after the upgrade', async () => {
  const client = stage.client();
  await startVersion('old', { ignoresRecord: true });
  await makeCurrent('old');
  const pinned = await client.start('wait', {});
  await until(async () => (await pinned.describe()).state.plan !== undefined);
  await startVersion('new');
  await expect(client.knowledge.migrate('paid', { to: ['acme'] })).rejects.toThrow(MAY_START);
  await makeCurrent('new');
  expect(await (await startForTenant()).result()).toEqual([]);

  await addInvoice(Date.now());
  const task = await startForTenant();
  const listFailures = async (): Promise<string[]> =>
    (await client.inbox()).flatMap((item) => ('failure' in item && item.failure?.type) || []);
  const hasEnded = async (): Promise<boolean> => (await task.describe()).state.phase.kind === 'completed';
  await until(async () => (await listFailures()).length > 0 || hasEnded());
  expect(await listFailures()).toEqual(['KnowledgeNotMigrated']);
  await client.knowledge.migrate('paid', { to: ['acme'] });
  expect(await task.result()).toEqual(['invoice 1']);

  await pinned.cancel();
  await until(async () => (await readUpgrade(stage.temporal, stage.cadre))?.endedAt !== Infinity);
  await addInvoice(Date.now(), 'later');
  expect(await client.knowledge.listUnmigrated()).toEqual(['paid']);
});

test('a team that starts with worker versions has no earlier names, also after a deployment', async () => {
  for (const buildId of ['first', 'second']) {
    await startVersion(buildId);
    await makeCurrent(buildId);
    await addInvoice(Date.now(), buildId);
  }
  await addInvoice(Date.now());
  await startForTenant();
  // The task waits because only the team has written the name, and not because of an upgrade.
  await until(async () => (await stage.client().inbox()).length > 0);
  expect(await stage.client().inbox()).toMatchObject([
    { failure: { message: expect.stringContaining('`sharedKnowledge`') } },
  ]);
  expect(await stage.client().knowledge.listUnmigrated()).toEqual([]);
});

test.each([
  ['without a version', () => startTeam()],
  ['with a version', () => startVersion('first').then(() => makeCurrent('first'))],
])('a record that a worker %s writes again is no upgrade', async (_, start) => {
  await start();
  await addInvoice(Date.now());
  await stage.stopWorkers();
  await stage.deleteRecord();
  await start();
  expect(await stage.client().knowledge.listUnmigrated()).toEqual([]);
});

test('a record that is written again keeps the end of a real upgrade', async () => {
  const writtenAt = await withOldWorker(async () => void (await startTeam()));
  await addInvoice(writtenAt);
  await addInvoice(Date.now(), 'later');
  await stage.stopWorkers();
  await stage.deleteRecord();
  await startTeam();
  expect(await stage.client().knowledge.listUnmigrated()).toEqual(['paid']);
});
