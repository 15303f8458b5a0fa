import { correctNumber, readNumber } from '../../src/core/text/typed-number';

test.each([
  ['50.000', '50000', '50000 or 50.0000'],
  ['1,000', '1000', '1000 or 1.0000'],
  ['1.234.567', '1234567', '1234567'],
  ['50 000', '50000', '50000'],
  ["50'000", '50000', '50000'],
  ['50_000', '50000', '50000'],
  ['0,5', '0.5', '0.5'],
  ['1.234,50', '1234.50', '1234.50'],
  ['1,234.50', '1234.50', '1234.50'],
])('%s has separators: write %s, or with fractions %s', (text, whole, fraction) => {
  expect(correctNumber(text, true)).toBe(whole);
  expect(correctNumber(text, false)).toBe(fraction);
});

test.each(['0', '50000', '0.5', '0.005', '1.5', '1.25', '12.3456', '5e4', '-3', '10m', '20k', 'abc', ''])(
  '%j is either unambiguous or not a number',
  (text) => {
    expect([correctNumber(text, true), correctNumber(text, false)]).toEqual([undefined, undefined]);
  },
);

test.each([
  ['5', 5, undefined],
  ['-3', -3, undefined],
  ['−3', -3, undefined],
  ['1 234', 1234, undefined],
  ['12,50', 12.5, ','],
  ['12.50', 12.5, '.'],
  [',5', 0.5, ','],
  ['0.123', 0.123, '.'],
  ['1234.567', 1234.567, '.'],
  ['1.234,50', 1234.5, ','],
  ['1,234.50', 1234.5, '.'],
  ['1.234.567', 1234567, ','],
  ['1,234,567.891', 1234567.891, '.'],
  ['1 234,5', 1234.5, ','],
  ['1\u202f234,567', 1234.567, ','],
  ["1'234.50", 1234.5, '.'],
  ['1,234E+05', 123400, ','],
])('%j has one meaning', (text, value, decimal) => {
  expect(readNumber(text)).toEqual({ kind: 'certain', value, ...(decimal === undefined ? {} : { decimal }) });
});

test.each([
  ['1.234', '.', 1234, 1.234],
  ['-999,000', ',', -999000, -999],
])('%s has two meanings', (text, separator, asThousands, asDecimals) => {
  expect(readNumber(text)).toEqual({ kind: 'ambiguous', separator, asThousands, asDecimals });
});

test.each([
  '',
  '-',
  'abc',
  '1.',
  '1,2,3',
  '12.34,5',
  '1.234,567.8',
  '12 34',
  '12.03.2024',
  '5 €',
  '5%',
  '0x10',
])('%j is not a number', (text) => {
  expect(readNumber(text)).toBeUndefined();
});
