// Runs the commands of the README in a fresh clone, as a reader types them.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { InstalledProject } from '../support/installed-project';
import { codeBlocks } from './code-blocks';

/** This command would run the test again. */
const SKIPPED = /^npm test\b/;

let server: DevServer;
let project: InstalledProject;

beforeAll(async () => {
  server = await startDevServer();
  project = new InstalledProject({}, { TEMPORAL_ADDRESS: server.address });
});

afterAll(async () => {
  project.remove();
  await server.stop();
});

test('the commands of the README work in a fresh clone', async () => {
  const commands = codeBlocks('README.md')
    .filter(({ language }) => language === 'console')
    .flatMap(({ code }) => [...code.matchAll(/^\$ (.+)$/gm)].map(([, command = '']) => command))
    .filter((command) => !SKIPPED.test(command));
  expect(commands).toContain('node --test');
  const readme = readFileSync(join(ROOT, 'README.md'), 'utf8');
  const demos = [...readme.matchAll(/`(npm [^`]+)` \|$/gm)].map(([, command = '']) => command);
  expect(demos).toHaveLength(5);
  await project.run('git', 'clone', '--quiet', ROOT, 'clone');
  const output = await project.install('bash', '-ec', ['cd clone', ...demos, ...commands].join('\n'));
  expect(output).toContain('the Tower of Hercules is the oldest that still works');
  expect(output).toContain('1 EUR was $1.08 yesterday');
  expect(output).toMatch(/pass 2\b/);
}, 900_000);
