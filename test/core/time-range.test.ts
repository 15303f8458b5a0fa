import { parseWhen } from '../../src/core/time/when';
import { formatLocalTime, formatRange } from '../../src/core/time/time-range';

const TIME = Date.parse('2026-01-05T14:00Z');

afterEach(() => jest.restoreAllMocks());

function setOffset(minutes: number): void {
  jest.spyOn(Date.prototype, 'getTimezoneOffset').mockReturnValue(-minutes);
}

test.each([0, 60, -300, 330, -210, 825])(
  'a local time at an offset of %d minutes is read back',
  (minutes) => {
    setOffset(minutes);
    expect(parseWhen('--since', formatLocalTime(TIME), 0)).toBe(TIME);
    expect(parseWhen('--since', formatLocalTime(TIME, 'minutes'), 0)).toBe(TIME);
  },
);

test('a range has its zone, and a warning if UTC was assumed in another zone', () => {
  const typed = { since: '2026-01-05 14:00', until: '2h' };
  setOffset(0);
  expect(formatRange({})).toEqual([]);
  expect(formatRange({ since: TIME, until: TIME + 1000 }, typed)).toEqual([
    'Range: from 2026-01-05 14:00:00 UTC until 2026-01-05 14:00:01 UTC',
  ]);
  setOffset(-300);
  expect(formatRange({ since: TIME }, typed)).toEqual([
    'Range: from 2026-01-05 14:00:00 UTC (2026-01-05 09:00:00 UTC-5)',
    '"2026-01-05 14:00" has no zone, so it is read as UTC. For your local time, add UTC-5.',
  ]);
  expect(parseWhen('--since', `${typed.since} UTC-5`, 0)).toBe(TIME + 5 * 3_600_000);
});
