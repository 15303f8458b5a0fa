import * as fc from 'fast-check';
import { fillInput, outputReferences, writeReference } from '../../src/core/task/output-reference';

const OUTPUT = { name: 'Ada', email: null, orders: [{ id: 'o-1' }, { id: 'o-2' }], 'a.b': { '\\': 1 } };
const outputs = new Map<string, unknown>([
  ['find', OUTPUT],
  ['skipped', null],
]);
const of = (path: string, $output = 'find') => fillInput({ $output, path }, outputs);

test('a reference is replaced by the output, or by the field at its path', () => {
  const input = { all: [{ $output: 'find' }, 1], name: { $output: 'find', path: 'name' } };
  expect(fillInput(input, outputs)).toEqual({ all: [OUTPUT, 1], name: 'Ada' });
  expect(of('orders.1.id')).toBe('o-2');
  expect(of('email')).toBeNull();
  expect(of('a\\.b.\\\\')).toBe(1);
});

test('each field of a null output, such as that of a skipped step, is null', () => {
  expect(of('name.first', 'skipped')).toBeNull();
});

test.each([
  ['emial', 'The output of step "find" has no "emial": it has name, email, orders, a.b'],
  [
    'orders.2.id',
    'The output of step "find" has no "orders.2.id": "orders" is a list with the indices 0 to 1',
  ],
  [
    'orders.length',
    'The output of step "find" has no "orders.length": "orders" is a list with the indices 0 to 1',
  ],
  ['name.first', 'The output of step "find" has no "name.first": "name" is "Ada"'],
  ['email.host', 'The output of step "find" has no "email.host": "email" is null'],
  ['toString', 'The output of step "find" has no "toString": it has name, email, orders, a.b'],
])('a missing field is an error: %s', (path, message) => {
  expect(() => of(path)).toThrow(expect.objectContaining({ type: 'AgentInputInvalid', message }));
});

test('a written reference to any path can be read again', async () => {
  const field = fc.string({ minLength: 1, unit: fc.constantFrom('a', 'b', '.', '\\', '0', '𝒳') });
  await fc.assert(
    fc.property(fc.array(field, { maxLength: 4 }), fc.integer(), (path, value) => {
      const output = path.reduceRight<unknown>((inner, key) => ({ [key]: inner }), value);
      const reference = writeReference('find', path);
      expect(outputReferences([reference])).toEqual(['find']);
      expect(fillInput(reference, new Map([['find', output]]))).toBe(value);
    }),
  );
});
