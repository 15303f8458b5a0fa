// Runs the demo of the example like a user, on a real server. `publishing.test.ts` tests its parts.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Cli, ROOT } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

let server: DevServer;
beforeAll(async () => {
  server = await startDevServer();
});
afterAll(() => server?.stop());

test('the demo shows that everything was undone, then publishes, and leaves nothing behind', async () => {
  const folder = new TemporaryFolder();
  const temporary = new TemporaryFolder();
  const demo = Cli.at(server, folder).spawn(
    process.execPath,
    [join(ROOT, 'examples', 'publishing', 'demo.js')],
    { TMPDIR: temporary.path },
  );
  const { code, stdout, stderr } = await demo.ended;
  expect(stderr).toBe('');
  expect(stdout).toContain('✓ the hashes are the same as before');
  expect(stdout).toContain('✓ the article is online');
  expect(code).toBe(0);
  expect(readdirSync(temporary.path).filter((name) => name.startsWith('cadre-'))).toEqual([]);
  for (const one of [folder, temporary]) one.remove();
}, 180_000);
