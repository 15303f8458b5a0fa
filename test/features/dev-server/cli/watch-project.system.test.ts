import { chmodSync, mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { Cli, ROOT, until } from '../../../support/cli';
import { TemporaryFolder } from '../../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const cli = new Cli(folder, {});
afterEach(() => cli.stop());

test('cadre dev watches only imported files, anywhere, and reloads .env', async () => {
  const files = [
    'app/prompts.json',
    'app/.hidden/a.ts',
    'aliased/a.ts',
    'linked/index.js',
    'flows/a.ts',
    'app/lazy.mjs',
    'app/required.cjs',
  ];
  for (const file of files) folder.write(file, '0');
  folder.install();
  symlinkSync(join(folder.path, 'linked'), join(folder.path, 'node_modules', 'linked'));
  folder.write('app/tsconfig.json', '{ "compilerOptions": { "paths": { "@/*": ["../aliased/*"] } } }');
  folder.write(
    'app/cadre.config.ts',
    ['./prompts.json', './.hidden/a', '@/a', 'linked', '../missing']
      .map((path) => `import '${path}';`)
      .join(''),
  );
  folder.write('app/.cadrerc', '{ "envFile": ".env" }');
  folder.write('app/.env', 'WORD=old');
  const workflows = folder.write(
    'app/workflows.ts',
    "import '../flows/a'; export const load = () => [import('./lazy.mjs'), require('./required.cjs')];",
  );
  const program = `process.chdir('app');
    require(process.argv[1]).watchProject({}, (file) => console.log(require('path').resolve(file), process.env.WORD)).setModules([process.argv[2]]);`;
  const watcher = cli.spawn(process.execPath, [
    '-e',
    program,
    join(ROOT, 'dist/features/dev-server/cli/watch-project.js'),
    workflows,
  ]);
  // The watcher does not report when it is ready, so write until it notices.
  for (const file of [...files, 'missing.ts']) {
    await until(async () => {
      folder.write(file, '1');
      // Writes without a pause count as one change.
      await setTimeout(100);
      return watcher.stdout.includes(`${file} old`);
    });
  }
  folder.write('app/page.tsx', '1');
  await setTimeout(500);
  for (const word of ['new', 'newer']) {
    renameSync(folder.write('app/saved.tmp', `WORD=${word}`), join(folder.path, 'app', '.env'));
    await watcher.says(new RegExp(` ${word}\n`));
  }
  expect(watcher.stdout).not.toContain('page.tsx');
  expect(watcher.stderr).toBe('');
});

test('an unreadable folder or a circular link does not end the watcher', async () => {
  chmodSync(folder.path, 0o755);
  mkdirSync(join(folder.path, 'volume'), { mode: 0 });
  // Root can read every folder.
  const program = `const { watchFiles } = require(process.argv[1]);
    if (process.getuid() === 0) process.setuid(65534);
    watchFiles('.', (file) => file.endsWith('.ts'), console.log);
    console.log('watching');`;
  const watcher = cli.spawn(process.execPath, [
    '-e',
    program,
    join(ROOT, 'dist/features/dev-server/cli/watch-files.js'),
  ]);
  await watcher.says(/watching/);
  chmodSync(join(folder.path, 'volume'), 0o755);
  symlinkSync('loop', join(folder.path, 'loop'));
  folder.write('agent.ts', '1');
  await watcher.says(/agent\.ts/);
  expect(watcher.stderr).toBe('');
});

test('--watch ignores the swap files of editors', async () => {
  folder.write('prompts/support.md', '0');
  const program = `require(process.argv[1]).watchProject({ watch: ['prompts'] }, console.log);
    console.log('watching');`;
  const watcher = cli.spawn(process.execPath, [
    '-e',
    program,
    join(ROOT, 'dist/features/dev-server/cli/watch-project.js'),
  ]);
  await watcher.says(/watching/);
  // The watcher reports the last file of a change.
  for (const name of ['support.md', '.support.md.swp', 'support.md~']) folder.write(`prompts/${name}`, '1');
  await watcher.says(/support.*\n/);
  expect(watcher.stdout).toBe('watching\nprompts/support.md\n');
});
