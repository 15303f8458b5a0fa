// Gets the files of tasks, rows and turns with the command line, the client and the page, on a real server.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { defineTask, folder, localFolder } from '../../../../src';
import type { CadreClient } from '../../../../src/assembly/cadre-client';
import { type PageServer, servePage } from '../../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { checkAccessible } from '../../../support/accessible';
import { browserTest, useBrowser } from '../../../support/browser';
import { ROOT, sane } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';
import { NEW_KEY, storedText } from '../../../support/encryption';
import { bash, playing, write } from '../../../support/folders';
import { snapshot } from '../trees';

const SOURCE = `import { defineAgent, defineTask, defineTeam, folder, modelAgent } from ${JSON.stringify(join(ROOT, 'dist', 'index.js'))};
import { z } from ${JSON.stringify(join(ROOT, 'node_modules', 'zod'))};

const input = z.object({ repo: folder(), ends: z.string().default('well') });
const common = { description: 'Works on files', model: 'openai/gpt-6-luna' };
const coder = modelAgent({ ...common, name: 'coder', instructions: 'coder works.', input, workspace: ({ repo }) => repo });
const helper = modelAgent({ ...common, name: 'helper', instructions: 'helper works.', workspace: true });
const book = defineAgent({ name: 'book', description: 'Books', input: z.unknown(), output: z.string(), act: async () => 'booked', compensate: async () => {} });
const fix = defineTask({
  name: 'fix',
  description: 'Fixes a bug',
  input,
  async run(given, { call }) {
    const output = await call(coder, given);
    if (given.ends === 'failed') throw new Error('no review');
    if (given.ends === 'booked') await call(book, {});
    return given.ends === 'both' ? [given.repo, output.workspace] : output;
  },
});
export default defineTeam({ agents: [coder, helper, book], tasks: [fix] });
`;
const HOSTILE = '<img src=x>\n\u001b[8m.txt';
const TOTAL = 'export function total(a, b) {\r\n  return a + b; // \u001b[0m\r\n}\r\n';

let cli: CliStage;
let model: ScriptedModel;
let client: CadreClient;
let api: TeamApi;
let server: PageServer;
let repo: string;
let turns: string[];

beforeAll(async () => {
  model = await ScriptedModel.start(
    playing({
      coder: [
        write('src/total.js', TOTAL),
        bash('rm old.txt; mkdir logs; ls -l; echo "# *done*"'),
        write(HOSTILE, 'x'),
      ],
      first: [write('a', '1')],
      second: [write('b', '2')],
    }),
  );
  cli = await CliStage.start();
  cli.folder.write('cadre.config.ts', SOURCE);
  cli.folder.write('shop/src/total.js', 'export function total(a, b) {\r\n  return a - b;\r\n}\r\n');
  cli.folder.write('shop/old.txt', 'old\n');
  repo = join(cli.folder.path, 'shop');
  const worker = cli.start(['worker'], { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'key' });
  await worker.says(/worker ready/);
  client = await cli.client();
  const { code, stderr } = await cli.run(['run', 'fix', '--repo', 'shop', '--id', 'fixed', '--no-worker']);
  assert.equal(code, 0, stderr);
  for (const ends of ['failed', 'both', 'booked']) {
    const task = await client.start('fix', { repo: localFolder(repo), ends }, { id: ends });
    await task.result().catch(() => undefined);
  }
  await (await client.task('booked').undo()).result();
  const batch = await client.batch({ id: 'rows', task: 'fix', rows: [{ repo: localFolder(repo) }] });
  for await (const row of batch.results()) assert.equal(row.kind, 'completed');
  turns = [];
  for (const text of ['first', 'second']) {
    const turn = await client.thread('chat', { agent: 'helper' }).send(text);
    await turn.result();
    turns.push(turn.id);
  }
  worker.kill('SIGKILL');
  await worker.ended;
  const tasks = [
    defineTask({
      name: 'fix',
      description: 'Fixes',
      input: z.object({ repo: folder() }),
      run: async () => null,
    }),
  ];
  const info = { version: '1.2.3', user: 'ada' };
  api = new TeamApi(client, { info, tasks, checkGoal: async () => undefined, webUi: () => undefined });
  server = await servePage(api, { port: 0 });
}, 120_000);
afterAll(async () => {
  await server?.close();
  await cli.close();
  await model.close();
});

const CHANGES = [
  { path: HOSTILE, change: 'added', kind: 'file', size: 1 },
  { path: 'logs', change: 'added', kind: 'folder', size: 0 },
  { path: 'old.txt', change: 'removed', kind: 'file', size: 4 },
  { path: 'src/total.js', change: 'changed', kind: 'file', size: TOTAL.length },
];

test('lists the changes without a worker', async () => {
  const listed = await cli.run(['files', 'fixed']);
  sane(listed);
  expect(listed.stdout).toMatch(
    /^added +file +1 \w+ +"<img src=x>\\n\\u\{1b\}\[8m.txt"\nadded +folder +logs\n/,
  );
  expect(await cli.json(['files', 'fixed'])).toMatchObject({
    task: 'fixed',
    base: { files: 2 },
    changes: CHANGES,
  });
  const calls = await cli.run(['show', 'fixed', '--step', 'coder', '--calls']);
  expect(calls.stdout).toMatch(/tool +write_file +\(changed files\) \{"output":"[^{]*\}\n/);
});

test('prints a patch for git, and applies the same changes', async () => {
  const [patched, applied] = [`${repo}-patched`, `${repo}-applied`];
  for (const copy of [patched, applied]) cpSync(repo, copy, { recursive: true });
  const { stdout, stderr } = await cli.run(['files', 'fixed', '--patch']);
  expect(stdout).toBe(await (await client.task('fixed').files()).patch());
  expect(stderr).toContain('leaves out 1 empty folder');
  execFileSync('git', ['apply'], { cwd: patched, input: stdout, stdio: 'pipe' });
  expect(await cli.run(['files', 'fixed', '--apply', applied])).toMatchObject({ code: 0 });
  expect(await snapshot(applied)).toEqual({ ...(await snapshot(patched)), logs: 'folder' });
  expect(readFileSync(join(applied, 'src/total.js'), 'utf8')).toBe(TOTAL);

  cli.folder.write('shop-applied/src/total.js', 'mine');
  const refused = await cli.run(['files', 'fixed', '--apply', applied]);
  expect(refused).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('other changes in src/total.js'),
  });
});

test('explains why a task has no folder, and names the steps that have one', async () => {
  expect(await cli.run(['files', 'failed', '--patch'])).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringContaining('it has failed. These steps have one: coder'),
  });
  await expect(client.task('both').files()).rejects.toThrow('its result has 2 different folders');
  await expect(client.task('booked').files()).rejects.toThrow('it was undone');
  await expect(client.task('booked').files({ step: 'book' })).rejects.toThrow('the step "book" has none');
  await expect(client.task('both').files({ step: 'x' })).rejects.toThrow('it has no step "x"');
  await expect(client.task('none').files()).rejects.toMatchObject({ type: 'TaskNotFound' });
  expect((await client.task('failed').files({ step: 'coder' })).changes).toEqual(CHANGES);
});

test('reads the files of a row, and the workspace after each turn', async () => {
  expect((await client.task('rows.row-1').files()).changes).toEqual(CHANGES);
  const paths = turns.map(async (id) => (await client.task(id).files()).changes.map(({ path }) => path));
  expect(await Promise.all(paths)).toEqual([['a'], ['a', 'b']]);
});

test('reads an encrypted folder', async () => {
  const env = { CADRE_ENCRYPTION_KEYS: NEW_KEY, OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'key' };
  cli.folder.write('secret/old.txt', 'top secret line\n');
  const run = ['run', 'fix', '--repo', 'secret', '--id', 'secret', '--cadre', 'secret'];
  expect(await cli.start(run, env).ended).toMatchObject({ code: 0 });
  expect((await cli.run(['files', 'secret', '--patch'], env)).stdout).toContain('\n-top secret line\n');
  expect(storedText(cli.artifacts)).not.toContain('top secret line');
});

test('the server of the page reads no path that a request names', async () => {
  for (const given of [repo, { type: 'localFolder', path: repo }])
    await expect(api.start({ task: 'fix', input: { repo: given } })).rejects.toMatchObject({
      type: 'InputInvalid',
    });
});

describe('the page', () => {
  const open = useBrowser();

  browserTest('shows the changes of each tool call and of the result', async () => {
    const page = await open(server.link('fixed'));
    await page.getByRole('button', { name: 'Task result and cost' }).click();
    const overview = page.getByRole('region', { name: 'Overview' });
    await overview.locator('summary', { hasText: 'Folder, 2 files' }).first().click();
    await overview.getByText('4 changes since the first version').waitFor();
    await page.getByRole('tab', { name: 'Timeline' }).click();
    await page
      .getByRole('region', { name: 'Timeline' })
      .getByRole('button', { name: /^tool bash/ })
      .click();
    const panel = page.getByRole('region', { name: 'Step coder' });
    await panel.locator('.tool-text', { hasText: '# *done*' }).waitFor();
    await panel.locator('.removed', { hasText: '-old' }).waitFor();
    await panel.getByText(/recorded calls/).click();
    const writes = panel.getByRole('button', { name: /write_file.*changed files/ });
    await writes.first().click();
    await panel.locator('.added', { hasText: 'return a + b; // [U+001B][0m' }).waitFor();
    await writes.last().click();
    await panel.locator('figcaption', { hasText: '"<img src=x>\\n' }).waitFor();
    await checkAccessible(page);
  });

  browserTest('says that a folder comes from the command line or the client', async () => {
    const page = await open(server.link());
    await page.getByRole('link', { name: 'New task' }).first().click();
    await page.getByText('The workbench cannot upload a folder').waitFor();
    expect(await page.getByRole('button', { name: 'Start' }).isDisabled()).toBe(true);
  });
});
