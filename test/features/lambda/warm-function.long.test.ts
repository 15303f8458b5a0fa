// AWS Lambda reuses a process for many invocations, and allows it 1,024 file descriptors.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { LOCAL_FUNCTIONS } from '../../../src/core/naming/names';
import { ROOT, jsonLines } from '../../support/cli';
import { startDevServer } from '../../support/dev-server';
import { TemporaryFolder } from '../../support/temporary-folder';

type Sample = Readonly<Record<'descriptors' | 'heap' | 'resident', number>>;

const folder = TemporaryFolder.ofEachTest();

test('1,000 warm invocations keep file descriptors and memory flat', async () => {
  folder.install();
  const handler = folder.write(
    'lambda.js',
    `exports.handler = require('cadre/lambda').lambdaWorker({}, { idle: 0 });`,
  );
  const program = [
    process.execPath,
    '--expose-gc',
    join(ROOT, 'test/support/warm-invocations.js'),
    handler,
    '1000',
  ];
  const server = await startDevServer();
  try {
    const env = {
      TEMPORAL_ADDRESS: server.address,
      // Otherwise glibc keeps freed memory in up to eight arenas per core, which looks like a leak.
      MALLOC_ARENA_MAX: '1',
      HOME: folder.path,
      AWS_EC2_METADATA_DISABLED: 'true',
      [LOCAL_FUNCTIONS]: '1',
    };
    const { stdout } = await promisify(execFile)(
      '/bin/sh',
      ['-c', 'ulimit -n 1024 && exec "$@"', 'sh', ...program],
      { cwd: folder.path, env, timeout: 850_000, killSignal: 'SIGKILL' },
    );
    const samples = jsonLines<Sample>(stdout);
    expect(samples).toHaveLength(10);
    // The first 200 invocations warm up the compiler and the allocator.
    const growth = (field: keyof Sample): number => Number(samples[9]?.[field]) - Number(samples[1]?.[field]);
    expect(growth('descriptors')).toBeLessThan(10);
    expect(growth('heap')).toBeLessThan(5);
    expect(growth('resident')).toBeLessThan(40);
  } finally {
    await server.stop();
  }
}, 900_000);
