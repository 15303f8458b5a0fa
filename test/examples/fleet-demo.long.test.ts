// Runs the demo of several machines like a user. It uses network namespaces if this user can create them.
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Cli, ROOT, sane } from '../support/cli';
import { HAS_REAL_S3 } from '../support/real-s3';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

const describeWithS3 = HAS_REAL_S3 ? describe : describe.skip;
/** The demo's servers are installed in the same places as those of the tests. */
const { CADRE_TEMPORAL_BINARY: binary, HOME = '' } = process.env;
const environment = {
  HOME,
  TMPDIR: folder.path,
  ...(binary === undefined ? {} : { CADRE_TEMPORAL_BINARY: binary }),
};
const namespaces = (): string[] => (existsSync('/run/netns') ? readdirSync('/run/netns') : []);

function start(): ReturnType<Cli['spawn']> {
  return new Cli(folder, environment).spawn(process.execPath, [join(ROOT, 'examples', 'fleet', 'demo.js')]);
}

describeWithS3('the demo', () => {
  test('all effects happen once while workers are killed, paused and disconnected, and nothing is left behind', async () => {
    const before = namespaces();
    const ended = await start().ended;
    sane(ended);
    expect(ended).toMatchObject({ code: 0, stderr: '' });
    expect(ended.stdout.match(/^✓ .* 0$/gm)).toHaveLength(3);
    expect(ended.stdout.match(/✗ \w is (killed|paused|cut off)/g)).toHaveLength(9);
    expect(readdirSync(folder.path).filter((name) => name.startsWith('cadre-fleet-'))).toEqual([]);
    expect(namespaces()).toEqual(before);
  }, 300_000);

  test('Ctrl-C during the outage of a machine leaves nothing behind', async () => {
    const before = namespaces();
    const demo = start();
    await demo.says(/✗ \w is /);
    demo.kill('SIGINT');
    expect((await demo.ended).code).toBe(130);
    expect(readdirSync(folder.path).filter((name) => name.startsWith('cadre-fleet-'))).toEqual([]);
    expect(namespaces()).toEqual(before);
  });
});
