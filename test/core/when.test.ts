// Unit tests of times that people type.
import * as fc from 'fast-check';
import { utc } from '../../src/core/text/details-text';
import { assumesUtc, parseWhen } from '../../src/core/time/when';
import { stamp } from '../../src/format/units';

const NOW = Date.UTC(2026, 10, 21, 12);
const HOUR = 3_600_000;

test.each<[string, number]>([
  ['2026-11-21', Date.UTC(2026, 10, 21)],
  ['2026-11-21T15:00', Date.UTC(2026, 10, 21, 15)],
  ['2026-11-21 15:00:07', Date.UTC(2026, 10, 21, 15, 0, 7)],
  ['2026-11-21T15:00:07.250z', Date.UTC(2026, 10, 21, 15, 0, 7, 250)],
  ['2026-11-21T15:00+05:30', Date.UTC(2026, 10, 21, 9, 30)],
  ['2026-11-21T15:00-0800', Date.UTC(2026, 10, 21, 23)],
  ['30m', NOW - HOUR / 2],
  ['2h', NOW - 2 * HOUR],
  ['1.5 h', NOW - 1.5 * HOUR],
  ['7d', NOW - 7 * 24 * HOUR],
  ['2 weeks', NOW - 14 * 24 * HOUR],
  ['2026-11-21T24:00', Date.UTC(2026, 10, 22)],
  ['now', NOW],
  ['1h30m', NOW - 1.5 * HOUR],
  ['1 hour and 30 minutes ago', NOW - 1.5 * HOUR],
  ['2 hours ago', NOW - 2 * HOUR],
  ['an hour ago', NOW - HOUR],
  ['21.11.2026', Date.UTC(2026, 10, 21)],
  ['Nov 21, 2026', Date.UTC(2026, 10, 21)],
  ['2026-11-21 UTC-5', Date.UTC(2026, 10, 21, 5)],
  ['10:00:00 UTC', NOW - 2 * HOUR],
  ['Nov 21, 2026, 12:30 AM UTC', Date.UTC(2026, 10, 21, 0, 30)],
  ['2026-11-21 15:00:07,25', Date.UTC(2026, 10, 21, 15, 0, 7, 250)],
])('%s is a valid time', (text, time) => {
  expect(parseWhen('--since', text, NOW)).toBe(time);
});

test.each([
  '',
  'yesterday',
  '90',
  '-2h',
  '2 moons',
  `${'9'.repeat(20)}d`,
  '2026-02-30',
  '2026-13-01',
  '2026-11-21T25:00',
  '2026-11-21T15',
  '1767621600x',
  '2026010514',
  '2026-11-21T15:00+25:00',
  '2026-11-21 14:00-15:30',
  '2026-11-21 15:00 PM UTC',
  '2026-11-21 15:00 +0100 +0200',
  '2026-11-21 15:00 +0100 or later',
  'in 2 hours',
])('%p is rejected, with the option and the expected value', (text) => {
  expect(() => parseWhen('--since', text, NOW)).toThrow(
    /^Expected --since to be a time in UTC such as 2026-11-21 .* 7d, got /,
  );
});

test.each([
  ['git', 'Mon Jan 5 15:00:00 2026 +0100'],
  ['git log', 'Date:   Mon Jan 5 15:00:00 2026 +0100'],
  ['git --date=iso', '2026-01-05 15:00:00 +0100'],
  ['git --date=raw', '1767621600 +0100'],
  ['PostgreSQL', '2026-01-05 14:00:00+00'],
  ['psql', ' 2026-01-05 19:30:00.000123+05:30 '],
  ['the log of PostgreSQL', '2026-01-05 09:00:00.000 EST'],
  ['date', 'Mon Jan  5 15:00:00 CET 2026'],
  ['date with hours up to 12', 'Mon Jan  5 06:00:00 AM PST 2026'],
  ['date with the day first', 'Mon 05 Jan 2026 02:00:00 PM UTC'],
  ['date in Brazil', 'Mon Jan  5 11:00:00 -03 2026'],
  ['date +%s', '1767621600'],
  ['date -d', '@1767621600.000'],
  ['Date.now', '1767621600000'],
  ['OpenTelemetry', '1767621600000000000'],
  ['systemd', 'Mon 2026-01-05 14:00:00 UTC'],
  ['an access log', '[05/Jan/2026:15:00:00 +0100]'],
  ['nginx', '2026/01/05 14:00:00'],
  ['Python', '2026-01-05 14:00:00,000'],
  ['Go', '2026-01-05 15:00:00.000000001 +0100 CET'],
  ['Go in Brazil', '2026-01-05 11:00:00 -0300 -03 m=+0.000012'],
  ['Java', '2026-01-05T15:00+01:00[Europe/Berlin]'],
  ['AWS', '20260105T140000Z'],
  ['JSON', '"2026-01-05T14:00:00.000Z",'],
  ['HTTP', 'Mon, 05 Jan 2026 14:00:00 GMT'],
  ['a mail', 'Mon, 5 Jan 2026 15:00:00 +0100 (CET)'],
  ['JavaScript', 'Mon Jan 05 2026 15:00:00 GMT+0100 (Central European Standard Time)'],
  ['a browser', 'January 5, 2026 at 9:00\u202fAM GMT\u22125'],
  ["Temporal's UI", '2026-01-05 UTC 14:00:00.00'],
  ["Temporal's UI in local time", '2026-01-05 GMT+1 15:00:00.00'],
  ["Temporal's newer UI", 'Jan 5, 2026, 2:00:00.00 PM UTC'],
  ['cadre show', '2026-01-05T14:00:00 UTC'],
  ['the workbench', '2026-01-05\u00a019:30\u00a0UTC+5:30'],
  ['an echoed range', '2026-01-05 14:00:00 UTC (2026-01-05 09:00:00 UTC-5)'],
])('a time from %s is read', (_source, text) => {
  expect(new Date(parseWhen('--since', text, NOW))).toEqual(new Date('2026-01-05T14:00Z'));
});

test.each([
  ['01/05/2026', /2026-05-01 or 2026-01-05/],
  ['Mon Jan  5 08:00:00 CST 2026', /zone CST is unknown or ambiguous/],
  ['2026-01-05 15:00 Europe/Berlin', /zone Europe\/Berlin .* offset/],
  ['Jan 5, 2026, 3:00 PM', /has no zone/],
  ['Jan  5 14:00:00', /year/],
  ['14:00', /Add the date/],
  ['14:00 UTC', /still to come/],
  ['yesterday', /depends on the zone/],
])('%p is refused with its cause', (text, cause) => {
  expect(() => parseWhen('--since', text, NOW)).toThrow(cause);
});

test('every second is read back from the forms that Cadre and JavaScript print', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1_000_000_000, max: 1_999_999_999 }), (seconds) => {
      const date = new Date(seconds * 1000);
      const time = date.getTime();
      for (const text of [
        stamp(time),
        utc(time),
        date.toISOString(),
        date.toUTCString(),
        date.toString(),
        `${seconds}`,
        `${time}`,
      ])
        expect(parseWhen('--since', text, NOW)).toBe(time);
    }),
  );
});

test('only a date without a zone is assumed to be in UTC', () => {
  const texts = ['2026-01-05', '2026-01-05 14:00', '2026-01-05 14:00Z', '2h', '1767621600', 'soon'];
  expect(texts.filter((text) => assumesUtc(text, NOW))).toEqual(texts.slice(0, 2));
});

test('the unit M is refused in any spelling', () => {
  for (const text of ['6M', '6 M', '6M ago', '6M\r', '6M ', '"6M"', '6M 15d', '1y6M', 'a M ago'])
    expect(() => parseWhen('--since', text, NOW)).toThrow('months or minutes');
});

test("spaces, quotes and line ends never change a text's meaning", async () => {
  const readOrRefuse = (text: string): number | 'refused' => {
    try {
      return parseWhen('--since', text, NOW);
    } catch {
      return 'refused';
    }
  };
  const units = fc.constantFrom('', 'M', ' M', 'm', 'ms', 'MIN', 'h', ' days', 'w', 'y', ' months');
  const part = fc.tuple(fc.nat(400), units).map((pair) => pair.join(''));
  const age = fc
    .tuple(fc.array(part, { minLength: 1, maxLength: 3 }), fc.constantFrom('', ' ago'))
    .map(([parts, ending]) => parts.join(' ') + ending);
  const time = fc.constantFrom('now', '.5h', '2026-01-05', '2026-01-05 14:00 +0100', '1767621600', 'soon');
  const space = fc.constantFrom('', ' ', '  ', '\t', '\r', '\n', '\r\n', '\u00a0');
  const quote = fc.constantFrom('', '"', "'");
  await fc.assert(
    fc.property(fc.oneof(age, time), quote, space, space, (text, mark, outer, inner) => {
      const pasted = outer + mark + inner + text.replaceAll(' ', ` ${inner}`) + inner + mark + outer;
      expect(readOrRefuse(pasted)).toBe(readOrRefuse(text));
    }),
  );
});
