import { copyData } from '../../src/util/copy-data';

test('copies nested objects and arrays, and keeps a field named __proto__', () => {
  const json = '{"list":[{"n":1}],"__proto__":{"n":2}}';
  const value = JSON.parse(json) as Record<string, [object]>;
  const copy = copyData(value);
  expect(JSON.stringify(copy)).toBe(json);
  expect(copy['list']?.[0]).not.toBe(value['list']?.[0]);
  expect(copy['__proto__']).not.toBe(value['__proto__']);
});

test.each<[string, object]>([
  ['a URL', new URL('https://example.com')],
  ['a date', new Date(0)],
  ['an instance of a subclass of Array', new (class extends Array {})()],
  ['an object with a method', { read: () => 1 }],
  ['an object with a getter', Object.defineProperty({}, 'n', { get: () => 1, enumerable: true })],
  ['an object with a hidden field', Object.defineProperty({}, 'n', { value: 1 })],
])('does not copy %s', (_what, instance) => {
  expect(copyData({ instance }).instance).toBe(instance);
});

test('copies a value that contains itself', () => {
  const value: { self?: object } = {};
  value.self = value;
  const copy = copyData(value);
  expect([copy === value, copy.self === copy]).toEqual([false, true]);
});

test('copies 100,000 levels', () => {
  let value: unknown[] = [];
  for (let level = 0; level < 100_000; level += 1) value = [value];
  expect(copyData(value)[0] === value[0]).toBe(false);
});

test('keeps the parts that `except` has at the same path', () => {
  const value = { given: [1], added: [2] };
  const copy = copyData(value, { given: value.given });
  expect([copy.given === value.given, copy.added === value.added]).toEqual([true, false]);
});
