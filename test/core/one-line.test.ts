import { oneLine, truncate } from '../../src/core/text/one-line';

test.each([
  [3, 'a…'],
  [4, 'a😀…'],
  [5, 'a😀…'],
  [6, 'a😀😀b'],
])('a text that is truncated to %i characters keeps its emojis whole', (maximum, expected) => {
  expect(truncate('a😀😀b', maximum)).toBe(expected);
  expect(oneLine(' a😀😀b\n', maximum)).toBe(expected);
});

test('each run of white space and control characters becomes one space', () => {
  expect(oneLine('a b  c\td \ne\u0000f\u00a0g \u0007 h', 100)).toBe('a b c d e f g h');
});
