import { execFileSync, spawnSync } from 'node:child_process';
import { join, relative } from 'node:path';
import { COMMANDS } from '../../src/cli/command-table';
import { DIST } from '../../src/util/package-folders';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

test.each(['--help', '--help --all', '--version'])(
  'cadre %s loads no command, and no package but commander',
  (args) => {
    const probe = folder.write(
      'probe.js',
      `process.on('exit', () => require('fs').writeSync(2, JSON.stringify(Object.keys(require.cache))));`,
    );
    const { status, stderr } = spawnSync(
      process.execPath,
      ['--require', probe, join(DIST, 'cli', 'main.js'), ...args.split(' ')],
      { encoding: 'utf8', env: { CADRE_CACHE: folder.path } },
    );
    expect(status).toBe(0);
    const loaded = (JSON.parse(stderr) as string[]).map((file) => relative(DIST, file));
    expect(loaded).toContain('cli/command-table.js');
    expect(
      loaded.filter((file) =>
        /^(features|cli\/(commands|election|event-log|saga|crdt|breaker))\/|node_modules\/(?!commander\/)/.test(
          file,
        ),
      ),
    ).toEqual([]);
  },
);

test('the table has the usage of each command, and no command has a second description', () => {
  // Jest cannot resolve the table's imports, which name compiled files.
  const script = `
    const { Command } = require('commander');
    (async () => {
      const program = new Command();
      for (const { load } of require('./cli/command-table.js').COMMANDS) (await load())(program, () => {});
      const help = program.createHelp();
      console.log(JSON.stringify(program.commands.map((one) => [help.subcommandTerm(one), one.description()])));
    })();`;
  const added: unknown = JSON.parse(
    execFileSync(process.execPath, ['-e', script], { cwd: DIST, encoding: 'utf8' }),
  );
  expect(added).toEqual(COMMANDS.map(({ name, usage }) => [`${name} ${usage}`.trim(), '']));
});
