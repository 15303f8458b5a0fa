import { identifyRequest, isSameRequest } from '../../../../src/features/rehearsal/call/request-identity';

const START = Date.parse('2026-12-30T23:50:59Z');
const LATER = START + 25 * 60_000 + 2000;

const identify = (text: string, time: number) =>
  identifyRequest({ prompt: [{ role: 'system', content: `Open from 9:00.\n${text}.` }] }, time);

test.each<[string, (time: number) => string]>([
  ['ms', String],
  ['seconds', (time) => String(Math.floor(time / 1000))],
  ['an ISO date', (time) => new Date(time).toISOString()],
  ['hours and minutes', (time) => new Date(time).toISOString().slice(11, 16)],
  ['AM and PM', (time) => new Date(time).toLocaleTimeString('en-US', { timeZone: 'UTC' })],
  ['a local date', (time) => new Date(time).toLocaleString('de-DE', { timeZone: 'Asia/Kolkata' })],
])('the current time in %s is no change', (_name, format) => {
  expect(isSameRequest(identify(format(START), START), identify(format(LATER), LATER))).toBe(true);
});

test.each([
  ['Refund until 17:00:00', 'Refund until 18:00:00'],
  ['Refund until 2027-01-01T00:00:00Z', 'Refund until 2027-02-01T00:00:00Z'],
  ['Pay to 1234567890', 'Pay to 1234569390'],
  ['Refund 40', 'Refund 400'],
])('"%s" differs from "%s"', (before, after) => {
  expect(isSameRequest(identify(before, START), identify(after, LATER))).toBe(false);
});
