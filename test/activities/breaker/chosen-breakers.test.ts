import { ChosenBreakers } from '../../../src/activities/breaker/chosen-breakers';
import type { LocalBreaker } from '../../../src/activities/breaker/local-breaker';
import { BREAKER_DEFAULTS } from '../../../src/core/breaker/settings';

test('a chosen breaker is checked only while it has calls, and is forgotten when it is idle', async () => {
  let now = 0;
  const checked: string[] = [];
  const breakers = new ChosenBreakers({
    now: () => now,
    make: (key) => ({ key }) as unknown as LocalBreaker,
    check: async (key) => void checked.push(key),
    interval: 5000,
  });
  for (const key of ['busy', 'idle', 'busy']) await breakers.find(key, BREAKER_DEFAULTS);
  expect(checked).toEqual(['busy', 'idle']);
  for (const minutes of [20, 40]) {
    now = minutes * 60_000;
    await breakers.find('busy', BREAKER_DEFAULTS);
  }
  expect(checked).toEqual(['busy', 'idle', 'busy', 'busy']);
  expect(breakers.all).toEqual([{ key: 'busy' }]);
});
