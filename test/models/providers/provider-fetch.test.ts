import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { providerFetch } from '../../../src/models/providers/provider-fetch';

const server = createServer((_request, response) => void response.write('The beginning'));
beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
afterAll(() => server.close().closeAllConnections());

test('an abort ends a stalled answer, also after a garbage collection', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const stop = new AbortController();
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const text = (await providerFetch(url, { signal: stop.signal })).text();
  for (let round = 0; round < 3; round += 1) await nextTurn().then(collect);
  stop.abort();
  await expect(text).rejects.toMatchObject({ name: 'AbortError' });
});
