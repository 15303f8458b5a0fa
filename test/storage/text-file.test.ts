import { parseJson } from '../../src/util/files/text-file';

test('JSON can have no-break spaces between its values, and keeps those in texts', () => {
  expect(parseJson('{\u00a0"a\u00a0b":\u202f"c\\"\u00a0d" }')).toEqual({ 'a\u00a0b': 'c"\u00a0d' });
  expect(() => parseJson('{ "a": 1, }')).toThrow(SyntaxError);
});

test('an integer that would lose digits is rejected', () => {
  expect(parseJson('{ "a": "12345678901234567890", "b": [1, 9007199254740991, 1.5e300] }')).toMatchObject({
    b: [1, 9_007_199_254_740_991, 1.5e300],
  });
  expect(() => parseJson('{ "a": [12345678901234567890] }')).toThrow(
    'write "12345678901234567890" in quotes',
  );
});
