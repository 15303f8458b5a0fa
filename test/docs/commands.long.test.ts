// Runs the commands of the README in a fresh clone, as a reader types them.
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
  await project.run('git', 'clone', '--quiet', ROOT, 'clone');
  const output = await project.install('bash', '-ec', ['cd clone', ...commands].join('\n'));
  expect(output).toContain('the Tower of Hercules is the oldest that still works');
  expect(output).toMatch(/pass 2\b/);
}, 600_000);
