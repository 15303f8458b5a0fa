import { WriteRounds } from '../../../src/activities/streams/write-rounds';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

/** Simulates five seconds in which each writer gets a piece every `gap` ms, from its offset on. */
function simulate(
  gap: number,
  offsets: readonly number[],
): { rounds: number; median: number; longest: number } {
  const rounds = new WriteRounds(100);
  const times = new Set<number>();
  const delays: number[] = [];
  const writers = offsets.map((offset) => ({ offset, since: -1000, pieces: [] as number[] }));
  for (let time = 0; time < 5000; time += 1) {
    for (const writer of writers) {
      if (time < writer.offset || (time - writer.offset) % gap !== 0) continue;
      const write = (): void => {
        times.add((writer.since = performance.now()));
        delays.push(...writer.pieces.splice(0).map((arrival) => writer.since - arrival));
      };
      if (writer.pieces.push(performance.now()) === 1) rounds.join(write, writer.since);
      else rounds.startIfDue();
    }
    jest.advanceTimersByTime(1);
  }
  delays.sort((a, b) => a - b);
  return { rounds: times.size, median: delays[delays.length >> 1] ?? NaN, longest: delays.at(-1) ?? NaN };
}

test.each([5, 17, 30, 45, 60, 80, 200])(
  'with a piece every %d ms, the median wait is at most 55 ms',
  (gap) => {
    const { rounds, median, longest } = simulate(gap, [0]);
    expect(rounds).toBeLessThanOrEqual(56);
    expect(median).toBeLessThanOrEqual(55);
    expect(longest).toBeLessThanOrEqual(110);
  },
);

test('20 writers that start at different times share their rounds', () => {
  const { rounds, median } = simulate(
    17,
    Array.from({ length: 20 }, (_, index) => 13 * index),
  );
  expect(rounds).toBeLessThan(100);
  expect(median).toBeLessThanOrEqual(40);
});
