import { NOTHING_SPENT } from '../../../src/core/budget/account';
import { estimateLimit } from '../../../src/features/map/core/estimate-limit';

const account = 'task.0123456789abcdef';
const rows = { batch: 'labels', total: 110, completed: 10, failed: 0, spent: {} };

test.each([
  [1, 0.16],
  [50, 1.4],
])('a limit of money has room for the reservations of %i rows', (atOnce, expected) => {
  const short = { account, limit: 'money', allowed: 0.03, used: 0.01, reserved: 0, asked: 0.024 } as const;
  expect(estimateLimit({ short, atOnce }, rows, { ...NOTHING_SPENT, microUsd: 10_000 })).toBe(expected);
});

test('an estimate does not exceed the largest valid limit', () => {
  const short = { account, limit: 'steps', allowed: 10, used: 0, reserved: 10, asked: 1 } as const;
  const ofCompleted = { ...NOTHING_SPENT, steps: 10 };
  expect(estimateLimit({ short, atOnce: 1 }, { ...rows, total: 50_000 }, ofCompleted)).toBe(10_000);
});
