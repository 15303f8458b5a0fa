// Checks the project that `cadre init` writes for a new user.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { tarballName } from '../../src/cli/pack-cadre';
import { HostedCli } from '../support/hosted-cli';
import { json } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = new TemporaryFolder();
const cli = new HostedCli(folder, {});

beforeAll(() => folder.install('zod'));

afterAll(async () => {
  await cli.stop();
  folder.remove();
});

const read = (...path: string[]): string => readFileSync(join(folder.path, ...path), 'utf8');

test.each([[[]], [['--model']]])('cadre init %j writes a project whose tests pass at once', async (flags) => {
  const name = `team${flags.join('')}`;
  const ended = await cli.run(['init', name, ...flags]);
  expect(ended.stdout).toContain(`cd ${name}\n`);
  // Cadre is found in the parent folder, which has no types of Node.
  expect(ended.stdout).toContain('npm install --save-dev typescript @types/node');
  expect(existsSync(join(folder.path, name, 'package.json'))).toBe(false);
  const { CADRE_MODEL: _model, NODE_OPTIONS: _options, ...env } = process.env;
  const tested = spawnSync(process.execPath, ['--test', '--test-reporter=tap'], {
    cwd: join(folder.path, name),
    env,
    encoding: 'utf8',
    // Jest cannot interrupt this call, so a process that does not exit would pass.
    timeout: 120_000,
  });
  expect(`${tested.stdout}${tested.stderr}`).toContain('# pass 2\n# fail 0');
  expect(tested.status).toBe(0);
});

test('cadre init overwrites no file, and names the files that it kept', async () => {
  folder.write('own/agents.ts', 'mine');
  const ended = await cli.run(['init', 'own', '--json']);
  expect(json(ended)).toMatchObject({ kept: ['agents.ts'] });
  expect(read('own', 'agents.ts')).toBe('mine');
  expect(read('own', 'tools.ts')).toBe(read('team', 'tools.ts'));
});

test('in an existing app, cadre init writes only the configuration and AGENTS.md', async () => {
  folder.write('shop/package.json', '{ "dependencies": { "next": "16" }, "scripts": { "dev": "next dev" } }');
  const { stdout } = await cli.run(['init', 'shop']);
  expect(readdirSync(join(folder.path, 'shop')).toSorted()).toEqual([
    'AGENTS.md',
    'cadre.config.ts',
    'package.json',
  ]);
  expect(stdout).toContain('cadre dev -- npm run dev\n');
  expect(read('shop', 'AGENTS.md')).toContain('`../node_modules/cadre/docs/concepts.md`');
  const notes = read('shop', 'AGENTS.md');
  expect(readdirSync('docs/guides').filter((guide) => !notes.includes(`/guides/${guide}`))).toEqual([]);
  expect(notes).toContain('The trust rule');
});

test('a new project and an app with Jest get the line that Jest needs', async () => {
  const line = 'node-options=--experimental-vm-modules\n';
  folder.write('tested/package.json', '{ "devDependencies": { "jest": "30" } }');
  folder.write('tested/.npmrc', 'fund=false');
  for (const name of ['new', 'tested'])
    expect((await cli.json(['init', name]))['written']).toContain('.npmrc');
  expect([read('new', '.npmrc'), read('tested', '.npmrc')]).toEqual([line, `fund=false\n${line}`]);
});

test('cadre init keeps the AGENTS.md and the JavaScript configuration of an app', async () => {
  folder.write('blog/package.json', '{}');
  for (const file of ['server.js', 'AGENTS.md', 'cadre.config.mjs']) folder.write(`blog/${file}`, 'mine');
  const ended = await cli.run(['init', 'blog', '--json']);
  expect(json(ended)).toMatchObject({ written: [], kept: ['cadre.config.mjs', 'AGENTS.md'] });
  expect(ended.stderr).toContain('Add this line to AGENTS.md');
  expect(read('blog', 'AGENTS.md')).toBe('mine');
});

test('the suggested command starts a new line in a .env file without a final line break', async () => {
  folder.write('keys/package.json', '{ "dependencies": { "next": "16" } }');
  folder.write('keys/.env.local', 'KEY=value');
  const { stdout } = await cli.run(['init', 'keys']);
  expect(stdout).toContain('(echo; echo CADRE_MODEL=provider/model) >> .env.local');
});

test('a package.json that only installs Cadre gets the whole project', async () => {
  folder.write('fresh/package.json', '{ "dependencies": { "cadre": "*", "zod": "4" } }');
  expect((await cli.json(['init', 'fresh']))['written']).toContain('agents.ts');
});

test('cadre init writes a self-contained project if Cadre is not installed', async () => {
  const elsewhere = new TemporaryFolder();
  try {
    const ended = await cli.run(['init', join(elsewhere.path, 'My Team')]);
    expect(ended.stdout).toContain('npm install\n');
    const manifest = JSON.parse(
      readFileSync(join(elsewhere.path, 'My Team', 'package.json'), 'utf8'),
    ) as object;
    expect(manifest).toMatchObject({ name: 'my-team', scripts: { test: 'node --test' } });
    expect(manifest).toHaveProperty('dependencies.cadre', `file:${tarballName()}`);
    expect(manifest).toHaveProperty('dependencies.zod');
    const { version } = require('@temporalio/worker/package.json') as { version: string };
    expect(manifest).toHaveProperty(['dependencies', '@temporalio/worker'], version);
    expect(JSON.stringify(manifest).match(/@temporalio\//g)).toHaveLength(1);
    // `npx tsc` would otherwise install an unrelated package.
    expect(manifest).toHaveProperty('devDependencies.typescript');
    expect(manifest).toHaveProperty(['devDependencies', '@types/node']);
    expect(JSON.stringify(manifest)).not.toContain(process.cwd());
    const project = join(elsewhere.path, 'My Team');
    const packed = spawnSync('tar', ['-tzf', tarballName()], { cwd: project, encoding: 'utf8' }).stdout;
    const paths =
      readFileSync(join(project, 'AGENTS.md'), 'utf8').match(/(?<=`node_modules\/cadre\/)[^`]+\.md/g) ?? [];
    expect(paths.length).toBeGreaterThan(10);
    expect(paths.filter((path) => !packed.includes(`package/${path}\n`))).toEqual([]);
    expect(packed).toContain('package/dist/workflow-bundle.js\n');
    expect(packed).toContain('package/examples/first-team/.dockerignore\n');
    expect(readFileSync('docs/guides/production.md', 'utf8')).toContain(
      readFileSync(join(project, 'Dockerfile'), 'utf8'),
    );
    expect(readFileSync(join(project, '.dockerignore'), 'utf8')).toContain('**/.env\n');
    expect(readFileSync(join(project, '.gitignore'), 'utf8')).toContain('\n.env.*\n');

    // An existing manifest may not list Cadre.
    const again = await cli.run(['init', project]);
    expect(again.stdout).toContain(`npm install ./${tarballName()} zod\n`);
  } finally {
    elsewhere.remove();
  }
});
