import { chmodSync } from 'node:fs';
import { cacheFolder } from '../../src/storage/folders';
import { startTimeSkippingServer } from '../../src/testing/time-skipping-server';
import { fetchTestServerBinary } from '../../src/features/dev-server/worker';
import { probe } from '../../src/features/dev-server/worker/probe';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

/** Writes a start script with the name that the Java server has. */
function writeScript(commands: string): string {
  const path = folder.write('run.sh', `#!/bin/sh\n${commands}\n`);
  chmodSync(path, 0o755);
  return path;
}

test('a Java server may take longer to start than the 5 s of the SDK, and ends with its environment', async () => {
  const real = await fetchTestServerBinary({
    cacheFolder: cacheFolder(),
    say: () => undefined,
    atHand: true,
  });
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

test('a Java server that ends at its start is reported at once', async () => {
  await expect(startTimeSkippingServer(writeScript('exit 1'))).rejects.toMatchObject({
    type: 'ServerUnavailable',
    message: expect.stringMatching(/ended at its start\. Run `.*run\.sh \d+`/) as string,
  });
});
