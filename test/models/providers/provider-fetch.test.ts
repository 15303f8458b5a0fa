import { providerFetch } from '../../../src/models/providers/provider-fetch';
import { addressOf, listen } from '../../../src/testing/loopback';

const DISPATCHER = Symbol.for('undici.globalDispatcher.1');
const realm = globalThis as unknown as Record<symbol, unknown>;

test("a provider can take as long as the attempt, through the program's own dispatcher", async () => {
  const server = await listen();
  const { [DISPATCHER]: before } = realm;
  const asked: object[] = [];
  realm[DISPATCHER] = {
    dispatch: (options: object) => {
      asked.push(options);
      throw new Error('not sent');
    },
  };
  try {
    await expect(providerFetch(addressOf(server))).rejects.toThrow('fetch failed');
  } finally {
    realm[DISPATCHER] = before;
    server.close();
  }
  expect(asked).toMatchObject([{ headersTimeout: 0, bodyTimeout: 0 }]);
});
