import { startsAtMostDaily } from '../../src/core/time/cron';

test.each([
  '0 9 * * *',
  '30 6 1 * *',
  '0 9 * * MON-FRI',
  '0 0 */2 * *',
  '0 9 * * * # payouts',
  '15 0 9 * * * *',
  '@daily',
  '@weekly',
  '@every 24h',
  '@every 1440m',
  '@every 1d12h',
  '@every 7d/9h',
])('"%s" has at most one start per day', (cron) => {
  expect(startsAtMostDaily(cron)).toBe(true);
});

test.each([
  '0 9,17 * * *',
  '0,30 9 * * *',
  '0 */12 * * *',
  '* 9 1 1 *',
  '*/30 0 9 * * * *',
  '@hourly',
  '@every 23h59m',
  '@every 90000ms',
  '@every 1h/2d',
])('"%s" can have several starts per day', (cron) => {
  expect(startsAtMostDaily(cron)).toBe(false);
});
