// Runs the demo of the example like a user, with a real Temporal server and an emulator of AWS Lambda.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { cacheFolder } from '../../src/storage/folders';
import { fetchServerBinary } from '../../src/workers/local-server';
import { Cli, ROOT } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

test('the demo lets a task wait without a running process, shows the bill, and leaves nothing behind', async () => {
  const [folder, temporary] = [new TemporaryFolder(), new TemporaryFolder()];
  const options = { cacheFolder: cacheFolder(), say: () => undefined, atHand: true, minServer: '1.31' };
  const CADRE_TEMPORAL_BINARY = await fetchServerBinary(options);
  const demo = new Cli(folder, { CADRE_TEMPORAL_BINARY }).spawn(
    process.execPath,
    [join(ROOT, 'examples', 'serverless', 'demo.js')],
    { TMPDIR: temporary.path },
  );
  const { code, stdout, stderr } = await demo.ended;
  expect(stderr).toBe('');
  expect(stdout).toContain('For 15 s no process of the team ran');
  expect(stdout).toContain('The task is done: $45 refunded.');
  expect(stdout).toMatch(/after a day +\$0\.000\d\d +\$0\.25\n/);
  expect(code).toBe(0);
  expect(readdirSync(temporary.path).filter((name) => name.startsWith('cadre-'))).toEqual([]);
  for (const one of [folder, temporary]) one.remove();
}, 180_000);
