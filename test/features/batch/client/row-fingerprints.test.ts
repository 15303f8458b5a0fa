import { Readable } from 'node:stream';
import { fingerprintRows } from '../../../../src/features/batch/client/row-fingerprints';

test.each([
  ['-12.5', '(12,50)', true],
  ['1234.5', '1.2345E+03', true],
  [40, '40.00', true],
  [true, 'TRUE', true],
  ['Ada King', ' Ada\u00a0King', true],
  ['12345678901234567', '12345678901234568', false],
  ['12e3', '12000', false],
  ['1.234', '1234', false],
  ['2026-03-04', '2026-04-03', false],
])('the cells %j and %j are equal: %s', async (first, second, isEqual) => {
  const [a, b] = await fingerprintRows(Readable.from([{ cell: first }, { cell: second }]), {});
  expect(a === b).toBe(isEqual);
});
