// Compares JSON of large values in parts with the results of JSON.stringify and JSON.parse.
import * as fc from 'fast-check';
import { strictJson } from '../../src/core/values/strict-json';
import { isSmall, readJson, writeJson } from '../../src/util/files/large-json';

const UNLIMITED = Number.POSITIVE_INFINITY;
const written = async (value: unknown, size?: number): Promise<string> =>
  String(await writeJson(value, UNLIMITED, size));

/** Values that agents may return, including those that JSON drops or changes. */
const values = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.string({ unit: 'binary', maxLength: 40 }),
    fc.constantFrom(null, true, -0, 1e21, 0.1, '"\\', '\ud83d', new Date(0), Object('text'), Object(1)),
    fc.integer(),
    fc.array(tie('value'), { maxLength: 8 }),
    fc.dictionary(fc.oneof(fc.string(), fc.constant('__proto__')), tie('value'), { maxKeys: 8 }),
    fc.record({ left: fc.constantFrom(undefined, () => 1, Symbol('s')), kept: tie('value') }),
    tie('value').map((value) => ({ toJSON: (key: string) => [key, value] })),
  ),
})).value;

test('parts of any size give the same JSON, and the same value again', async () => {
  await fc.assert(
    fc.property(values, fc.integer({ min: 1, max: 60 }), async (value, size) => {
      const json = strictJson(value) ?? 'null';
      // A lone surrogate is written as an escape, wherever a part ends.
      expect(await written(value, size)).toBe(json);
      expect(JSON.stringify(await readJson(Buffer.from(json), size))).toBe(JSON.stringify(JSON.parse(json)));
    }),
    { numRuns: 500 },
  );
});

test.each<[string, unknown, string]>([
  ['a Map', { a: [{ b: new Map() }] }, 'a[0].b is a Map, which JSON cannot hold: use an object or a list'],
  ['NaN', [1, Number.NaN], '[1] is NaN, which JSON cannot hold: use null'],
  ['a bigint', { sum: 1n }, 'sum is a bigint, which JSON cannot hold: use a text'],
])('%s is rejected with its path', async (_what, value, message) => {
  await expect(writeJson(value, UNLIMITED)).rejects.toThrow(new TypeError(message));
});

test('a circular value is rejected with its path', async () => {
  const ring: Record<string, unknown> = { name: 'ring' };
  ring['inner'] = [ring];
  expect(isSmall(ring)).toBe(false);
  await expect(writeJson(ring, UNLIMITED)).rejects.toThrow(
    'inner[0] contains itself, which JSON cannot represent',
  );
});

test('writing stops at the maximum', async () => {
  let read = 0;
  const endless = Array.from({ length: 1000 }, () => ({ toJSON: () => `${(read += 1)}`.padEnd(100) }));
  expect(await writeJson(endless, 1000, 100)).toBeLessThan(1300);
  expect(read).toBeLessThan(20);
});

test('other work runs while a large value is written and read', async () => {
  const value = Array.from({ length: 200_000 }, (_, id) => ({ id, name: `customer ${id}` }));
  let turns = 0;
  const other = setInterval(() => (turns += 1), 0);
  const bytes = await writeJson(value, UNLIMITED);
  const whileWriting = turns;
  await readJson(bytes as Buffer);
  clearInterval(other);
  expect(whileWriting).toBeGreaterThan(0);
  expect(turns).toBeGreaterThan(whileWriting);
});
