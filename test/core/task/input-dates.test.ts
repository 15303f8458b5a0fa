import { findDates, restoreDates } from '../../../src/core/task/input-dates';

class Order {
  readonly due = new Date(0);
}

test('instances of classes pass as their JSON, and keep their Dates', () => {
  const input = { order: new Order(), link: new URL('https://shop.example/') };
  const sent: unknown = JSON.parse(JSON.stringify(input));
  expect(restoreDates(sent, findDates('ship', input, false))).toEqual({
    order: { due: new Date(0) },
    link: 'https://shop.example/',
  });
});

test.each([new Set([1]), new Map([[1, 2]]), 1n])('%p is refused, since JSON would lose it', (value) => {
  expect(() => findDates('ship', { value }, false)).toThrow('`input.value`');
});
