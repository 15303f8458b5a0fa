// Runs the SDK's real download. A proxy on loopback refuses it, so no request leaves the machine.
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { downloadWithSdk } from '../../../src/workers/local-server/sdk-download';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

test.each(['dev-server', 'time-skipping'] as const)(
  'the SDK accepts the settings for the %s download, and a refusal leaves no file',
  async (kind) => {
    const asked = new Set<string | undefined>();
    await using proxy = createServer().listen(0, '127.0.0.1');
    proxy.on('connect', ({ url }, socket) => {
      asked.add(url);
      socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    });
    await once(proxy, 'listening');
    const environment = { HTTPS_PROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` };

    await expect(downloadWithSdk(kind, join(folder.path, 'server'), { environment })).rejects.toThrow(
      /tunnel/,
    );
    expect([...asked]).toEqual(['temporal.download:443']);
    expect(readdirSync(folder.path)).toEqual([]);
  },
);
