// Tests the stores in a bucket with a real S3 server, which is also killed. Needs Go.
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { S3ArtifactStore } from '../../src/storage/s3/s3-artifact-store';
import { S3Ledger } from '../../src/storage/s3/s3-ledger';
import { artifactStoreLaws } from '../support/artifact-store-laws';
import { CliProcess, ROOT, jsonLines } from '../support/cli';
import { EFFECT, intent, ledgerLaws } from '../support/ledger-laws';
import { HAS_REAL_S3, RealS3 } from '../support/real-s3';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = new TemporaryFolder();
let server: RealS3;

const describeReal = HAS_REAL_S3 ? describe : describe.skip;

describeReal('over a real server', () => {
  beforeAll(async () => {
    server = await RealS3.start();
  }, 600_000);
  afterAll(async () => {
    await server.close();
    folder.remove();
  });

  describe('artifacts', () => {
    artifactStoreLaws(() => {
      const options = server.bucket(randomUUID());
      return [new S3ArtifactStore(options), new S3ArtifactStore(options)];
    });
  });

  describe('the ledger', () => {
    ledgerLaws(() => {
      const options = server.bucket(randomUUID());
      return [new S3Ledger(options), new S3Ledger(options)];
    });
  });

  test('the server passes concurrent checks of conditional writes', async () => {
    const checks = [1, 2, 3].map(() => new S3Ledger(server.bucket('checked')).ignoredConditions());
    expect(await Promise.all(checks)).toEqual([[], [], []]);
  });

  test('an operation waits for a server that was killed and is started again', async () => {
    const options = server.bucket('killed');
    await new S3Ledger(options).begin(EFFECT, intent('a'));
    await server.kill();
    const settled = new S3Ledger(options).settle(EFFECT, { value: 1 });
    await server.restart();
    expect(await settled).toEqual({ outcome: { value: 1 }, undone: false });
  });

  test('processes that write the same action at once start each effect once, even if one is killed', async () => {
    const effects = 40;
    const source = `
      const { S3Ledger } = require(${JSON.stringify(join(ROOT, 'dist', 'storage', 's3', 's3-ledger.js'))});
      const ledger = new S3Ledger(${JSON.stringify(server.bucket('together'))});
      void (async () => {
        for (let name = 0; name < ${effects}; name += 1) {
          const effect = { action: 'a', agent: 'a', name: String(name) };
          const { kind } = await ledger.begin(effect, { id: process.pid + '-' + name, resolutions: 0, attemptAt: 0 });
          if (kind === 'fresh') console.log(JSON.stringify({ name }));
          if (process.argv[2] === 'dies' && name === 5) process.kill(process.pid, 'SIGKILL');
        }
      })();`;
    const program = folder.write('writer.js', source);
    const writers = ['lives', 'dies', 'lives', 'lives'].map(
      (how) => new CliProcess(spawn(process.execPath, [program, how])).ended,
    );
    const ended = await Promise.all(writers);
    expect(ended.map(({ code, signal }) => code ?? signal)).toEqual([0, 'SIGKILL', 0, 0]);
    const begun = ended.flatMap(({ stdout }) => jsonLines<{ name: number }>(stdout)).map(({ name }) => name);
    // The killed process may have started an effect without reporting it.
    expect(new Set(begun).size).toBe(begun.length);
    expect(begun.length).toBeGreaterThanOrEqual(effects - 1);
  });
});
