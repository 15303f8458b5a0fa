import { refuseUnsafeHour, scheduleWarning } from '../../src/client/schedule-problems';

const NOW = Date.UTC(2025, 0, 10);
const warn = (cron: string, timeZone: string): string | undefined =>
  scheduleWarning({ task: 'bill', cron, timeZone, input: {}, state: 'active', nextAt: NOW, skipped: 0 }, NOW);

test.each([
  ['0 2 * * *', 'America/New_York', 'skips its start at 2025-03-09 02:00'],
  ['0 1 * * *', 'America/New_York', 'may start twice at 2025-11-02 01:00'],
  ['30 2 * * SUN', 'Europe/Paris', 'skips its start at 2025-03-30 02:30'],
  ['30 2 * MAR-APR 7', 'Europe/Paris', 'skips its start at 2025-03-30 02:30'],
  ['0 15 2/12 * * * 2025', 'Australia/Lord_Howe', 'skips its start at 2025-10-05 02:15'],
  ['@daily', 'America/Havana', 'skips its start at 2025-03-09 00:00'],
])('the warning for "%s" in %s says that it %s', (cron, timeZone, text) => {
  expect(warn(cron, timeZone)).toContain(text);
});

test.each([
  ['0 9 * * *', 'Europe/Warsaw'],
  ['0 3 * * *', 'America/New_York'],
  ['0 2 * * MON-FRI', 'America/New_York'],
  ['0 2 1 * *', 'America/New_York'],
  ['*/15 * * * *', 'America/New_York'],
  ['0 2 * * *', 'UTC'],
  ['@every 15m', 'UTC'],
  ['0 2 * * *', 'Unknown/Zone'],
])('"%s" in %s gets no warning', (cron, timeZone) => {
  expect(warn(cron, timeZone)).toBeUndefined();
});

const check = (cron: string, timeZone: string) => () =>
  refuseUnsafeHour('bill', { cron, timeZone, input: {} }, NOW);

test.each([
  ['0 1 * * *', 'America/New_York', 3],
  ['0 2 * * *', 'America/New_York', 3],
  ['0 2 8 * *', 'America/New_York', 3],
  ['30 2 * * SUN', 'Europe/Paris', 3],
  ['@daily', 'America/Havana', 1],
])('"%s" in %s is refused, and the hour %i is suggested', (cron, timeZone, hour) => {
  expect(check(cron, timeZone)).toThrow(`Choose the hour ${hour} `);
});

test.each([
  ['0 3 * * *', 'America/New_York'],
  ['0 2 * * MON-FRI', 'America/New_York'],
  ['0 2,14 * * *', 'America/New_York'],
  ['0 2 * * *', 'UTC'],
  ['@every 15m', 'UTC'],
])('"%s" in %s is accepted', (cron, timeZone) => {
  expect(check(cron, timeZone)).not.toThrow();
});
