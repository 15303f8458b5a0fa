// Bursts depends on V8's promise hooks, which differ between versions of Node.
import { Bursts } from '../../../src/activities/run/bursts';

type Use = (promise: Promise<unknown>) => Promise<unknown>;

test.each<[string, Use, boolean]>([
  ['a decided race', (promise) => Promise.race([promise, Promise.resolve()]), true],
  [
    'a decided `any`, through `then`',
    (promise) => Promise.any([promise.then(String), Promise.resolve()]),
    true,
  ],
  ['an open race', (promise) => Promise.race([promise, promise]), false],
  ['`all`', (promise) => Promise.all([promise, Promise.resolve()]), false],
  [
    '`await` after a race',
    async (promise) => [await Promise.race([promise, Promise.resolve()]), await promise],
    false,
  ],
])('Bursts knows who waits for a promise in %s', async (_title, use, hasLost) => {
  const bursts = new Bursts();
  const original: unknown = Reflect.get(Promise, 'race');
  let promise = Promise.resolve();
  const rejects: ((error: Error) => void)[] = [];
  await bursts.take(
    () => void use((promise = new Promise((_resolve, reject) => rejects.push(reject)))).catch(String),
  );
  expect(bursts.hasLost(promise)).toBe(hasLost);
  await bursts.take(() => rejects[0]?.(new Error('awaited')));
  expect(bursts.unhandled()).toBeUndefined();
  await bursts.take(() => void Promise.race([Promise.reject(new Error('dropped')), promise]));
  expect(bursts.unhandled()).toMatchObject({ error: { message: 'dropped' } });
  expect(Reflect.get(Promise, 'race')).toBe(original);
});
