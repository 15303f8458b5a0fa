import { divideTimeLimit } from '../../../../src/features/lambda/core/invocation-times';

test.each([
  [600_000, 100_000],
  [30_000, 5000],
  [15_000, 3000],
  [10_000, 3000],
])(
  'a time limit of %i ms has a default grace of %i ms, which ends before the deadline',
  (limit, expected) => {
    const { lifetime, grace, deadline } = divideTimeLimit(limit);
    expect(grace).toBe(expected);
    expect(lifetime + grace).toBeLessThan(deadline);
    expect(deadline).toBeLessThan(limit);
  },
);

test.each([0, 500, 53_000])('a chosen grace of %i ms is kept', (grace) => {
  expect(divideTimeLimit(60_000, grace)).toMatchObject({ grace, lifetime: 58_000 - grace });
});

test('a time limit that leaves under 5 s for work is refused, with the fix', () => {
  expect(() => divideTimeLimit(3000)).toThrow('over 10 s, got 3 s. Raise it, for example');
  expect(() => divideTimeLimit(60_000, 60_000)).toThrow('over 67 s, got 60 s. Raise it, or lower `grace`');
});
