import { OUTAGES_MAXIMUM, OutageLog, SETTLE_TIME } from '../../src/util/outage-log';

let lines: string[];
let outages: OutageLog;

beforeEach(() => {
  jest.useFakeTimers();
  lines = [];
  outages = new OutageLog({ warn: (message) => void lines.push(message) });
});
afterEach(() => void jest.useRealTimers());

test('a dependency that fails every other call has one outage, and its next outage is logged again', () => {
  for (let call = 0; call < 100; call += 1) {
    outages.noteFailure('A', `call ${call}`);
    outages.noteSuccess('A');
    outages.noteSuccess('B');
    jest.advanceTimersByTime(SETTLE_TIME - 1);
  }
  expect(lines).toEqual(['A does not work: call 0']);
  outages.noteSuccess('A');
  jest.advanceTimersByTime(1);
  outages.noteFailure('A', 'later');
  jest.runAllTimers();
  expect(lines.slice(1)).toEqual(['A works again', 'A does not work: later']);
});

test('the outage with the oldest failure is forgotten at the limit', () => {
  for (let subject = 0; subject <= OUTAGES_MAXIMUM; subject += 1) {
    outages.noteFailure('busy', 'down');
    outages.noteFailure(`rare ${subject}`, 'down');
  }
  lines = [];
  for (const subject of ['busy', 'rare 0']) outages.noteFailure(subject, 'down');
  expect(lines).toEqual(['rare 0 does not work: down']);
});
