// Runs the README's team like a user, with a real server and a killed worker.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { codeBlocks } from '../docs/code-blocks';
import { browserTest, useBrowser } from '../support/browser';
import { ROOT } from '../support/cli';
import { startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

const TRIP = join(ROOT, 'examples', 'trip');
const folder = TemporaryFolder.ofEachTest();

const blockOf = (page: string, language: string): string =>
  codeBlocks(page).find((block) => block.language === language)?.code ?? '';
const withoutNumbers = (text: string): string => text.replaceAll(/ *[\d.,]+/g, '');

test('the demo prints the lines of examples/README.md, and leaves no booking', async () => {
  const server = await startDevServer();
  try {
    const env = { ...process.env, TEMPORAL_ADDRESS: server.address, CADRE_DATA: folder.path };
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [join(TRIP, 'demo.js')], { env });
    expect(stdout).toContain('Model calls: 3. Bookings made: 2. Bookings left: 0.');
    const printed = withoutNumbers(stdout + stderr);
    const shown = withoutNumbers(blockOf('examples/README.md', 'text')).split('\n');
    expect(shown.length).toBeGreaterThan(10);
    expect(shown.filter((line) => !printed.includes(line))).toEqual([]);
  } finally {
    await server.stop();
  }
});

describe('in a terminal', () => {
  const open = useBrowser();

  browserTest('the demo serves the workbench with the undone trip until Ctrl-C', async () => {
    const server = await startDevServer();
    const env = { ...process.env, TEMPORAL_ADDRESS: server.address, CADRE_DATA: folder.path };
    const program = 'process.stdout.isTTY = true; require("./examples/trip/demo.js")';
    const demo = spawn(process.execPath, ['-e', program], {
      cwd: ROOT,
      env,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const exited = once(demo, 'exit');
    try {
      let link = '';
      for await (const line of createInterface(demo.stdout)) {
        link = /in the workbench: (\S+)/.exec(line)?.[1] ?? link;
        if (line === 'Press Ctrl-C to stop.') break;
      }
      const page = await open(link);
      await page.getByText('failed and undone').waitFor();
      expect(await page.getByText('Venice has no cars').count()).toBe(1);
      await page.goto('about:blank');
    } finally {
      demo.kill('SIGINT');
      await exited;
      await server.stop();
    }
    expect(demo.exitCode).toBe(0);
  });
});
