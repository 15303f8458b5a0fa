// A queue on the command line and on the page, with encryption and a worker process.
import { join } from 'node:path';
import { CadreClient } from '../../../../src/assembly/cadre-client';
import { servePage } from '../../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { FileArtifactStore } from '../../../../src/storage/artifact-store';
import { checkAccessible } from '../../../support/accessible';
import { browserTest, useBrowser } from '../../../support/browser';
import { ROOT, jsonLines, until } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';
import { NEW_KEY, withBase64 } from '../../../support/encryption';

const SOURCE = `
const { defineAgent, defineTask, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const write = defineAgent({ name: 'write', description: 'Writes', input: z.null(), output: z.null(), act: () => null, compensate() {} });
const sync = defineTask({
  name: 'sync',
  description: 'Syncs a customer',
  input: z.object({ customer: z.string() }),
  queue: ({ customer }) => customer,
  schedule: { cron: '@yearly', input: { customer: 'secret-customer' } },
  run: (_input, { call, receive }) => call(write, null).then(() => receive('go')),
});
module.exports = defineTeam({ agents: [write], tasks: [sync], encryptionKeys: () => ${JSON.stringify(NEW_KEY)} });`;

let cli: CliStage;
let client: CadreClient;

const stateOf = async (id: string) => (await client.task(id).describe()).state;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
  await cli.worker();
  client = await CadreClient.connect({
    address: cli.server.address,
    artifacts: new FileArtifactStore(cli.artifacts),
    encryptionKeys: () => NEW_KEY,
  });
  for (const id of ['sync-1', 'sync-2', 'sync-3']) {
    await client.start('sync', { customer: 'secret-customer' }, { id, tenant: 'secret-tenant' });
    await until(async () => Object.keys((await stateOf(id)).queue ?? {}).length > 1);
  }
  await until(async () => (await stateOf('sync-1')).steps['receive'] !== undefined);
  await client.temporal.workflow.getHandle('sync-1').terminate();
  await until(async () => (await client.inbox()).length === 1);
});
afterAll(async () => {
  await client.close();
  await cli.close();
});

test('show and log name the task ahead, and inbox names the terminated holder', async () => {
  const { stdout } = await cli.run(['show', 'sync-3']);
  expect(stdout).toContain('sync-3  waits in its queue for sync-2');
  expect(stdout).toMatch(/queue +held by sync-1, which was terminated: run `cadre saga resume sync-1`/);
  expect(await cli.json(['show', 'sync-3'])).toMatchObject({
    state: { queue: { behind: 'sync-2' } },
    queueHolder: { id: 'sync-1', needsResume: true },
  });
  expect((await cli.run(['log', 'sync-3'])).stdout).toContain('in its queue for the task sync-2');
  expect((await cli.run(['inbox'])).stdout).toMatch(
    /sync-1 {2}The task was terminated, and blocks its queue \(resume\)\n[^]*cadre answer sync-1 queue ANSWER/,
  );
  const items = jsonLines((await cli.run(['inbox', '--json'])).stdout);
  expect(items).toMatchObject([{ kind: 'blocksQueue', task: 'sync-1' }]);
});

test("the queue's id and history contain neither the key nor the tenant", async () => {
  const ids: string[] = [];
  for await (const { workflowId } of client.temporal.workflow.list({ query: 'WorkflowType = "cadreQueue"' }))
    ids.push(workflowId);
  expect(ids).toEqual([expect.stringMatching(/^cadre\.queue\.~[0-9a-f]{32}$/)]);
  const history = await client.temporal.workflow.getHandle(ids[0] ?? '').fetchHistory();
  expect(withBase64(JSON.stringify(history))).not.toContain('secret');
});

describe('in a browser', () => {
  const open = useBrowser();

  browserTest('the page shows the wait, and resumes the holder from the inbox', async () => {
    const info = { version: '1.2.3', user: 'ada' };
    const api = new TeamApi(client, {
      info,
      tasks: [],
      checkGoal: async () => undefined,
      webUi: () => undefined,
    });
    const server = await servePage(api, { port: 0 });
    try {
      expect(await api.waiting()).toBe(1);
      const page = await open(server.link('sync-2'));
      await page.locator('header').getByText('waits in its queue for sync-1').waitFor();
      await page.goto(new URL('/inbox', page.url()).href);
      await page.getByText('The task was terminated, and blocks its queue').waitFor();
      await checkAccessible(page);
      await page.getByRole('button', { name: 'Complete or undo its steps' }).click();
      await until(async () => (await stateOf('sync-2')).queue?.held === true);
    } finally {
      await server.close();
    }
  });
});

test('a task that a schedule starts waits in the queue', async () => {
  await client.start('sync', { customer: 'secret-customer' }, { id: 'manual' });
  await until(async () => (await stateOf('manual')).queue?.held === true);
  expect(await cli.run(['schedules', 'apply'])).toMatchObject({ code: 0 });
  await until(async () => {
    for await (const { scheduleId } of client.temporal.schedule.list())
      return client.temporal.schedule
        .getHandle(scheduleId)
        .trigger()
        .then(() => true);
    return false;
  });
  await until(async () => {
    for await (const { id } of client.list()) if ((await stateOf(id)).queue?.behind === 'manual') return true;
    return false;
  });
});
