import { setTimeout as pause } from 'node:timers/promises';
import { runInThisContext } from 'node:vm';
import { RecordedClock, withRealClock } from '../../../../src/features/rehearsal/call/recorded-clock';
import { runAtRecordedTime } from '../../../../src/features/rehearsal/call/recorded-time';

const THEN = Date.parse('2020-03-04T05:14:59.987Z');
const clock = (): RecordedClock => new RecordedClock([THEN]);
const year = new Intl.DateTimeFormat('en', { year: 'numeric' });

/** Returns a function of the package `name` that reads the clock. */
function loadPackage(name: string): () => number {
  const filename = `/project/node_modules/${name}/index.js`;
  return runInThisContext('(scope) => () => scope.Date.now()', { filename })(globalThis);
}

test('a function sees the recorded time, also after an await and through a date package', async () => {
  const seen = await clock().run(async () => {
    await pause(1);
    expect([new Date(5).getTime(), new Date() instanceof Date]).toEqual([5, true]);
    const years = [year.format(), year.formatToParts()[0]?.value, Date().slice(11, 15)];
    return [Date.now(), new Date().getTime(), loadPackage('dayjs')(), ...years];
  });
  expect(seen).toEqual([THEN, THEN, THEN, '2020', '2020', '2020']);
});

test('other code sees the real time', async () => {
  const [start, real] = [Date.now(), Date];
  const { promise: ended, end } = makeGate();
  const seen: number[] = [];
  let outliving: Promise<unknown> | undefined;
  const store = withRealClock({ read: async () => (await pause(1), Date.now()) });
  const other = new RecordedClock([7]).run(async () => (await ended, Date.now()));
  await clock().run(async () => {
    outliving = ended.then(() => seen.push(Date.now()));
    seen.push(loadPackage('pg')(), await store.read());
    seen.push(await new Promise((resolve) => setTimeout(() => resolve(Date.now()), 1)));
  });
  seen.push(Date.now());
  expect([Date === real, year.format()]).toEqual([true, year.format(new Date())]);
  end();
  await outliving;
  expect([await other, seen.map((time) => time >= start)]).toEqual([7, Array(5).fill(true)]);
  expect(Object.getOwnPropertyDescriptor(globalThis, 'Date')?.value).toBe(real);
});

test('a function that waits for the clock ends', async () => {
  const waited = await clock().run(async () => {
    while (Date.now() < THEN + 50) await pause(10);
    return true;
  });
  expect(waited).toBe(true);
});

test.each<[string, () => string]>([
  ['an ISO time', () => new Date().toISOString()],
  ['two reads', () => `${new Date().toISOString()} or ${Date.now()}`],
  ['seconds', () => String(Math.floor(Date.now() / 1000))],
  ['a local time', () => new Date().toLocaleString('de-DE', { timeZone: 'Asia/Kathmandu' })],
  ['minutes', () => new Date().toISOString().slice(0, 16)],
  ['a deadline', () => new Date(Date.now() + 86_400_000).toISOString()],
  ['a time of the input', () => `${new Date(THEN - 40).toISOString()}, now ${new Date().toISOString()}`],
])('%s is repeated exactly, although the record was written later', async (_name, make) => {
  const text = await new RecordedClock([THEN, THEN + 2]).run(make);
  for (const delay of [2, 13, 1500, 70_000])
    expect(await runAtRecordedTime({ at: THEN + delay, text }, (one) => one.run(make), String)).toBe(text);
});

function makeGate(): { promise: Promise<void>; end: () => void } {
  let end = (): void => undefined;
  const promise = new Promise<void>((resolve) => (end = resolve));
  return { promise, end };
}
