// Checks that commands, the client and the page hide nothing of a task, against a real server and worker.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { readInbox } from '../../../src/client/task/inbox';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { type PageServer, servePage } from '../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../src/features/workbench/server/team-api';
import { browserTest, useBrowser } from '../../support/browser';
import { ROOT, jsonLines, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

const SOURCE = `
const { defineAgent, defineTask, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const echo = defineAgent({ name: 'echo', description: 'echoes', input: anything, output: anything, act: (input) => input, compensate() {} });
const repeat = defineTask({ name: 'repeat', description: 'repeats', input: anything, run: async (input) => input });
module.exports = defineTeam({ cadre: 'shop', agents: [echo], tasks: [repeat] });
`;
const ONE_STEP = { name: 'one step', steps: [{ id: 'hold', agent: 'echo', input: 1 }] };

let cli: CliStage;
let client: CadreClient;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
  await cli.worker();
  client = await cli.client('shop');
});
afterAll(() => cli.close());

async function printed(...args: string[]): Promise<string> {
  const ended = await cli.run(args);
  sane(ended);
  expect(ended).toMatchObject({ code: 0 });
  return ended.stdout;
}

test('a field named report is written to a file, and does not hide the other fields', async () => {
  const input = JSON.stringify({ report: 'ok', total: 5 });
  expect(await printed('run', 'repeat', '--input', input, '--id', 'sum')).toMatch(
    /"report": "ok",\n +"total": 5/,
  );
  expect(readFileSync(join(cli.folder.path, 'reports', 'sum.md'), 'utf8')).toBe('ok');
});

test('the report of a task with a generated id is named after its goal', async () => {
  const told = await printed('run', 'repeat', '--input', JSON.stringify({ report: 'Ferries' }));
  const [path = ''] = /reports\/repeat-report-ferries\.repeat-[0-9a-f]{16}\.md/.exec(told) ?? [];
  expect(readFileSync(join(cli.folder.path, path), 'utf8')).toBe('Ferries');
});

test('show prints the input of an approval, and lists undone steps as undone', async () => {
  const input = { to: 'Ada', lines: Array.from({ length: 40 }, (_, index) => index) };
  const steps = [...ONE_STEP.steps, { id: 'pay', agent: 'echo', input, needs: ['hold'], approval: {} }];
  const task = await client.startSaga({ name: 'order', steps }, { id: 'order' });
  await until(async () => (await task.describe()).state.phase.kind === 'awaitingApproval');
  const { hash } = await task.question('pay');
  for (const command of [['show'], ['saga', 'show']]) {
    expect(await printed(...command, 'order')).toMatch(
      /asks for approval .*\n {2}\{\n +"to": "Ada",[^]*cadre answer order pay {2}prints the whole input\n.*--hash/,
    );
    expect(await cli.json([...command, 'order'])).toMatchObject({ asks: [{ step: 'pay', hash, input }] });
  }
  expect(await printed('show', 'order')).toMatch(/hold +echo +completed/);

  await task.answer('pay', 'no', { hash });
  await task.result().catch(() => undefined);
  for (const command of ['show', 'state'])
    expect(await printed(command, 'order')).toMatch(/hold +echo +undone, /);
  expect(await cli.json(['show', 'order'])).toMatchObject({
    state: { steps: { hold: { kind: 'completed' } }, compensations: [{ step: 'hold', kind: 'undone' }] },
  });
});

describe('a task with a key that the reader lacks', () => {
  const unreadable = { type: 'EncryptionKeyMissing' };

  beforeAll(async () => {
    const artifacts = new FileArtifactStore(cli.artifacts);
    const encryptionKeys = `other:${Buffer.alloc(32, 1).toString('base64')}`;
    const start = (cadre: string, id: string) =>
      new CadreClient(client.temporal, { cadre, artifacts, encryptionKeys }).startSaga(ONE_STEP, { id });
    await (await cli.client('mixed')).startSaga(ONE_STEP, { id: 'clear' });
    await start('mixed', 'sealed');
    await start('closed', 'alone');
    const query = 'WorkflowId IN ("clear", "sealed", "alone")';
    await until(async () => (await client.temporal.workflow.count(query)).count === 3);
  });

  test('is marked in the list', async () => {
    expect(await printed('list', '--cadre', 'mixed')).toMatch(
      /sealed +running .*\(unreadable\)\nclear +running .*one step\n\n! 1 task cannot be read \(sealed\)\. EncryptionKeyMissing/,
    );
    const [sealed, clear] = jsonLines(await printed('list', '--cadre', 'mixed', '--json'));
    expect(sealed).toMatchObject({ id: 'sealed', status: 'running', unreadable });
    expect(clear).not.toHaveProperty('unreadable');
  });

  test('is named as missing from the cost, which fails only if no task is readable', async () => {
    expect(await printed('cost', '--cadre', 'mixed')).toContain(
      'Not included: 1 task cannot be read (sealed)',
    );
    expect(await cli.json(['cost', '--cadre', 'mixed'])).toMatchObject({
      unread: ['sealed'],
      unreadable: [{ id: 'sealed', ...unreadable }],
    });
    await expect((await cli.client('closed')).cost()).rejects.toMatchObject(unreadable);
  });

  test('is counted in the status', async () => {
    const { open } = await (await cli.client('mixed')).status({ timeLimit: 60_000 });
    expect(open).toMatchObject({ kind: 'read', value: { sagas: 2 } });
  });

  test('is left out of the inbox with a warning, unless nothing else waits', async () => {
    const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const steps = [{ id: 'pay', agent: 'echo', input: 1, approval: {} }];
    const task = await client.startSaga({ name: 'waits', steps }, { id: 'waits' });
    await until(async () => (await task.describe()).state.phase.kind === 'awaitingApproval');
    const inboxOf = (...ids: string[]) =>
      readInbox(client, Readable.from(ids.map((id) => ({ id, goal: '' }))));
    expect(await inboxOf('sealed', 'waits')).toMatchObject([{ task: 'waits' }]);
    expect(warn.mock.calls).toEqual([[expect.stringContaining('sealed'), { code: 'CADRE_UNREADABLE_TASK' }]]);
    await expect(inboxOf('sealed')).rejects.toMatchObject(unreadable);
    warn.mockRestore();
  });

  describe('on the page', () => {
    const open = useBrowser();
    let server: PageServer | undefined;
    afterAll(() => server?.close());

    browserTest('is marked too, and the page names the teams that have workers', async () => {
      const info = { version: '1.2.3', user: 'ada' };
      const options = { info, tasks: [], checkGoal: async () => undefined, webUi: () => undefined };
      server = await servePage(new TeamApi(await cli.client('mixed'), options), { port: 0 });
      const page = await open(server.link());
      await page.getByText('sealed · EncryptionKeyMissing').waitFor();
      await page.getByText('Teams with workers: "shop".').waitFor();
      expect(await page.locator('.notice').textContent()).toContain('No worker runs for the team "mixed"');
      await page.getByRole('link', { name: 'Team', exact: true }).click();
      await page.getByText('Not included: 1 task cannot be read (sealed)').waitFor();
    });
  });
});
