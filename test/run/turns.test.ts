// Turns depends on V8's promise hooks, which differ between versions of Node.
import { Turns } from '../../src/activities/run/turns';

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
])('Turns knows who waits for a promise in %s', async (_title, use, hasLost) => {
  const turns = new Turns();
  const original: unknown = Reflect.get(Promise, 'race');
  let promise = Promise.resolve();
  const rejects: ((error: Error) => void)[] = [];
  await turns.take(
    () => void use((promise = new Promise((_resolve, reject) => rejects.push(reject)))).catch(String),
  );
  expect(turns.hasLost(promise)).toBe(hasLost);
  await turns.take(() => rejects[0]?.(new Error('awaited')));
  expect(turns.unhandled()).toBeUndefined();
  await turns.take(() => void Promise.race([Promise.reject(new Error('dropped')), promise]));
  expect(turns.unhandled()).toMatchObject({ error: { message: 'dropped' } });
  expect(Reflect.get(Promise, 'race')).toBe(original);
});
