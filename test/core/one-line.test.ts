import { oneLine, truncate } from '../../src/core/one-line';

test.each([
  [3, 'a…'],
  [4, 'a😀…'],
  [5, 'a😀…'],
  [6, 'a😀😀b'],
])('a text that is truncated to %i characters keeps its emojis whole', (maximum, expected) => {
  expect(truncate('a😀😀b', maximum)).toBe(expected);
  expect(oneLine(' a😀😀b\n', maximum)).toBe(expected);
});
