import { Heartbeat } from '../../src/activities/attempt/heartbeat';
import { DEFAULT_HEARTBEAT_TIMEOUT } from '../../src/core/attempt/policy';

const started: Heartbeat[] = [];
beforeEach(() => jest.useFakeTimers());
afterEach(() => {
  for (const one of started.splice(0)) one.stop();
  jest.useRealTimers();
});

function start(heartbeatTimeout = DEFAULT_HEARTBEAT_TIMEOUT) {
  const times: number[] = [];
  const heartbeat = new Heartbeat({ heartbeatTimeout, heartbeat: () => times.push(Date.now()) }, undefined);
  started.push(heartbeat);
  const readInterval = () => {
    jest.advanceTimersByTime(20_000);
    return (times.at(-1) ?? NaN) - (times.at(-2) ?? NaN);
  };
  return { heartbeat, times, readInterval };
}

const startOthers = (count: number) => Array.from({ length: count }, () => start().heartbeat);

test.each([
  [1, 2000],
  [200, 2000],
  [300, 3000],
  [1000, 4000],
])('with %i attempts in the process, each sends a heartbeat every %i ms', (count, interval) => {
  const { readInterval } = start();
  startOthers(count - 1);
  expect(readInterval()).toBe(interval);
});

test('the interval shrinks again when other attempts end', () => {
  const { readInterval } = start();
  const others = startOthers(500);
  expect(readInterval()).toBe(4000);
  for (const other of others) other.stop();
  expect(readInterval()).toBe(2000);
});

test('an explicit timeout keeps its interval', () => {
  const { readInterval } = start(1000);
  startOthers(500);
  expect(readInterval()).toBe(400);
});

test('a heartbeat after the end of an attempt starts no timer', () => {
  const { heartbeat, times } = start();
  heartbeat.stop();
  heartbeat.send();
  jest.advanceTimersByTime(20_000);
  expect(times).toHaveLength(1);
});
