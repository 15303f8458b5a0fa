import { setImmediate as nextTurn } from 'node:timers/promises';
import { mapConcurrently } from '../../src/util/map-concurrently';

const ITEMS = Array.from({ length: 100 }, (_, index) => index);

test('results have the order of the items', async () => {
  const results = await mapConcurrently(ITEMS, 3, (item) =>
    item % 2 ? Promise.resolve(item) : nextTurn(item),
  );
  expect(results).toEqual(ITEMS);
});

test('after an error no item starts, and the first error is thrown when the running items have ended', async () => {
  const started: number[] = [];
  const ended: number[] = [];
  const mapping = mapConcurrently(ITEMS, 3, async (item) => {
    started.push(item);
    if (item === 1) throw new Error('first');
    await nextTurn();
    ended.push(item);
    if (item === 0) throw new Error('second');
  });
  await expect(mapping).rejects.toThrow('first');
  expect({ started, ended }).toEqual({ started: [0, 1, 2], ended: [0, 2] });
});
