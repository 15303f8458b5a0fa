// Runs the demo of workspaces like a user, with a real server and a killed worker. The demo checks its own claims.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Cli, ROOT } from '../support/cli';
import { startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const temporary = TemporaryFolder.ofEachTest();

test('the patch applies after a kill, and a failed task leaves no branch', async () => {
  const server = await startDevServer();
  try {
    const demo = new Cli(folder, { TEMPORAL_ADDRESS: server.address }).spawn(
      process.execPath,
      [join(ROOT, 'examples', 'code', 'demo.js')],
      { TMPDIR: temporary.path },
    );
    const { code, stdout } = await demo.ended;
    expect(stdout.match(/^✗.*/gm)).toEqual([expect.stringContaining('There is no reviewer bob')]);
    expect(stdout).toContain('✓ The patch applies, and the tests pass.');
    expect(stdout).toContain('✓ Its branch was pushed, and deleted again.');
    expect(code).toBe(0);
    expect(readdirSync(temporary.path).filter((name) => name.startsWith('cadre-'))).toEqual([]);
  } finally {
    await server.stop();
  }
}, 300_000);
