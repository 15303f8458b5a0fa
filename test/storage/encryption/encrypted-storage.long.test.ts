// Keys of stores that are enabled, lost and rotated during work, also in a bucket and in PostgreSQL.
import { until } from '../../support/cli';
import { NEW_KEY, OLD_KEY, WRONG_KEY, storedText } from '../../support/encryption';
import { type StoreServer, describeSharedStores } from '../../support/shared-stores';
import {
  BOTH_KEYS,
  cadres,
  clientWith,
  effects,
  testEncryptedBatch,
  folder,
  model,
  outputsOf,
  rowsUpTo,
  runUntilEffect,
  secretsIn,
  switchToStore,
  useServer,
  withWorker,
} from './encrypted-stage';

useServer();

/** `journaled`: clear secrets that stay in the journal. Only a folder removes it after the batch. */
function testKeyChanges(stored: () => Promise<string>, journaled: readonly string[] = []): void {
  test('a half-done batch repeats no call and no effect when keys are enabled, lost and rotated', async () => {
    const { id } = await clientWith(undefined).batch({
      id: `orders-${cadres}`,
      task: 'orders',
      rows: rowsUpTo(5),
      atOnce: 1,
    });
    await runUntilEffect(undefined, 2);
    await runUntilEffect(OLD_KEY, 4);
    const batch = await clientWith(BOTH_KEYS).openBatch(id);
    const reports = (text: string) => () =>
      until(async () => JSON.stringify(await batch?.status()).includes(text));
    await withWorker(undefined, reports('has no keys'));
    await withWorker(WRONG_KEY, reports('a different key'));
    const outputs = await withWorker(BOTH_KEYS, () => outputsOf(id));
    expect(outputs).toEqual([1, 2, 3, 4, 5].map((order) => `secret-answer-${order}`));
    expect(effects).toEqual([1, 2, 3, 4, 5]);
    expect(model.calls).toHaveLength(10);
    // Only the data from before the first key is clear.
    const clear = [...journaled, 'name-1', 'name-2', 'receipt-1', 'receipt-2'].map((one) => `secret-${one}`);
    expect(secretsIn(await stored())).toEqual([...clear, ...rowsUpTo(5)]);
  }, 300_000);
}

describe('in a folder', () => {
  testKeyChanges(async () => storedText(folder.path));
});

describe('on a real server', () => {
  describeSharedStores((start) => {
    let store: StoreServer;
    beforeEach(async () => {
      store = await start();
      switchToStore(store);
    }, 600_000);
    afterEach(() => store.close());
    testKeyChanges(() => store.readText(), ['answer-1']);

    testEncryptedBatch(() => store.readText());
  });
});

test('a step with a single attempt waits for its key, and then continues from its records', async () => {
  const steps = [{ id: 'one', agent: 'clerk', instruction: 'secret-row-1' }];
  const task = await clientWith(BOTH_KEYS).startSaga({ name: 'order', steps });
  await runUntilEffect(OLD_KEY, 1);
  let keys = NEW_KEY;
  await withWorker(
    () => keys,
    async () => {
      for await (const event of task.events({ follow: true })) {
        if (event.type !== 'stepRefused') continue;
        expect(event).toMatchObject({ breaker: 'encryption key', attemptsUsed: 0 });
        keys = BOTH_KEYS;
      }
      expect(await task.result()).toEqual({ one: 'secret-answer-1' });
    },
  );
  expect([keys, effects, model.calls.length]).toEqual([BOTH_KEYS, [1], 2]);
  expect(secretsIn(storedText(folder.path))).toEqual([]);
}, 300_000);
