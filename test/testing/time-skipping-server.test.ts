import { once } from 'node:events';
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { cacheFolder } from '../../src/storage/folders';
import { startTimeSkippingServer } from '../../src/testing/time-skipping-server';
import { fetchTestServerBinary } from '../../src/workers/local-server';
import { probe } from '../../src/workers/local-server/probe';
import { until } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

function writeScript(commands: string): string {
  const path = folder.write('run.sh', `#!/bin/sh\n${commands}\n`);
  chmodSync(path, 0o755);
  return path;
}

const findServer = (): Promise<string> =>
  fetchTestServerBinary({ cacheFolder: cacheFolder(), say: () => undefined, atHand: true });

test('a server may take more than 5 s to start, and ends with its environment', async () => {
  const real = await findServer();
  const environment = await startTimeSkippingServer(writeScript(`sleep 6\nexec "${real}" "$@"`));
  const port = Number(environment.address.split(':')[1]);
  try {
    await environment.sleep('1 day');
    expect(await environment.currentTimeMs()).toBeGreaterThan(Date.now() + 23 * 3_600_000);
  } finally {
    await environment.teardown();
  }
  expect(await probe(port)).toEqual({ kind: 'nothing' });
});

test('a server gets another port if a program takes the first one', async () => {
  const script = writeScript(
    `cd "\${0%/*}"\necho "$1" >> ports\nuntil [ -f taken ]; do sleep 0.1; done\nexec "${await findServer()}" "$@"`,
  );
  const file = script.replace(/run\.sh$/, 'ports');
  const ports = (): string[] => (existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []);
  const starting = startTimeSkippingServer(script);
  await until(() => ports().length > 0);
  const other = createServer((socket) => socket.destroy()).listen(Number(ports()[0]), '127.0.0.1');
  try {
    await once(other, 'listening');
    folder.write('taken', '');
    const environment = await starting;
    await environment.teardown();
    expect(environment.address.split(':')[1]).toBe(ports()[1]);
  } finally {
    other.close();
  }
});

test('a server that ends at its start is reported at once', async () => {
  await expect(startTimeSkippingServer(writeScript('exit 1'))).rejects.toMatchObject({
    type: 'ServerUnavailable',
    message: expect.stringMatching(/ended at its start\. Run `.*run\.sh \d+`/) as string,
  });
});
