import { findChangedNumber } from '../../../src/features/workbench/browser/data/json-problem';

test.each([
  '0',
  '-0.0',
  '1.50',
  '.5',
  '1e21',
  '15E-1',
  '0.1',
  '9007199254740991',
  '["12345678901234567891\\"", 7]',
])('%s keeps its value', (text) => {
  expect(findChangedNumber(text)).toBeUndefined();
});

test.each([
  '9007199254740993',
  '1e999',
  '1e-999',
  '0.1234567890123456789',
  '{ "a": [1, -12345678901234567891] }',
])('%s has a number that would change', (text) => {
  expect(findChangedNumber(text)).toContain('would become');
});
