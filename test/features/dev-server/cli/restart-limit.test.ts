import { RestartLimit } from '../../../../src/features/dev-server/cli/restart-limit';

const crashAt = (limit: RestartLimit, ...seconds: number[]): boolean[] =>
  seconds.map((one) => limit.recordCrash(one * 1000));

test('a worker restarts five times in a row', () => {
  expect(crashAt(new RestartLimit(), 0, 1, 2, 50, 100, 150)).toEqual([true, true, true, true, true, false]);
});

test('the count starts again after a minute without a crash', () => {
  expect(crashAt(new RestartLimit(), 0, 1, 2, 3, 4, 64, 65)).not.toContain(false);
});
