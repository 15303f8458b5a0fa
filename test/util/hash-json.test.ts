import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { canonicalJson } from '../../src/core/values/json';
import { hashJson } from '../../src/util/hash-json';

const expected = (value: unknown): string => createHash('sha256').update(canonicalJson(value)).digest('hex');

test('the hash of a value with byte arrays equals the hash of its canonical JSON', async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), fc.uint8Array(), fc.uint8Array(), (json, one, other) => {
      const value = { z: one, json, a: [Buffer.from(other), undefined], url: new URL('https://example.com') };
      expect(hashJson(value)).toBe(expected(value));
      expect(hashJson(json)).toBe(expected(json));
    }),
  );
});

test('a byte array that is hashed in several pieces has the same hash', () => {
  const data = Uint8Array.from({ length: 30_000 }, (_, index) => index * 7);
  expect(hashJson([data, Buffer.from(data)])).toBe(expected([data, Buffer.from(data)]));
});
