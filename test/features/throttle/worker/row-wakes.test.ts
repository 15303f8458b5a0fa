import { RefusedSteps } from '../../../../src/activities/local-run/refused-steps';
import { type HostActivity, Work } from '../../../../src/activities/local-run/work';

test('successful calls wake the rows with the most refusals first, and equal rows in order', async () => {
  const refused = new RefusedSteps();
  const woken: string[] = [];
  const waits = Object.entries({ a: 1, b: 3, c: 0, d: 3 }).map(async ([row, throttled]) => {
    await refused.wait('agent', 3_600_000, new Work({} as HostActivity, false), throttled);
    woken.push(row);
  });
  for (const _ of waits) refused.wakeNext('agent');
  await Promise.all(waits);
  expect(woken).toEqual(['b', 'd', 'a', 'c']);
});
