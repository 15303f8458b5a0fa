import { setTimeout as delay } from 'node:timers/promises';
import { PartWriter } from '../../src/activities/part-writer';
import { PartWriters } from '../../src/activities/part-writers';
import { parseEntry } from '../../src/core/streams/entry';
import type { StreamStore } from '../../src/storage/streams/stream-store';
import { until } from '../support/cli';

const source = { step: 'a', agent: 'clerk', kind: 'act', scheduled: 1, retry: 1, attempt: 1 } as const;

function writersOf(append: StreamStore['append'], interval = 0): () => PartWriter {
  const read = (): Promise<never> => Promise.reject(new Error('Writers do not read'));
  const writers = new PartWriters(
    { interval, append, read, close: () => Promise.resolve() },
    () => undefined,
  );
  return () => new PartWriter(writers, () => 'ab', source);
}

const textOf = (lines: readonly string[]): string =>
  lines
    .flatMap((line) => parseEntry(line)?.items ?? [])
    .reduce((all, item) => all + ('at' in item ? item.text : ''), '');

test('the first piece is written at once, and later ones after the interval or at the end', async () => {
  const appends: string[] = [];
  const writer = writersOf((_name, lines) => Promise.resolve(void appends.push(textOf(lines))), 60_000)();
  writer.stream('one ');
  await until(() => appends.length === 1);
  writer.stream('two ');
  await delay(1);
  writer.stream('three');
  await writer.end();
  writer.stream('too late');
  await delay(1);
  expect(appends).toEqual(['one ', 'two three']);
});

test('an attempt without output writes nothing', async () => {
  const append = jest.fn();
  await writersOf(append)().end();
  expect(append).not.toHaveBeenCalled();
});

test('lines of a failed append are written with the next one', async () => {
  const append = jest.fn<Promise<void>, [string, readonly string[]]>();
  const writer = writersOf(append.mockRejectedValueOnce(new Error('down')).mockResolvedValue())();
  writer.stream('one ');
  await until(() => append.mock.calls.length > 0);
  writer.stream('two');
  await until(() => append.mock.calls.length > 1);
  await writer.end();
  expect(append.mock.calls.map(([, lines]) => textOf(lines)).at(-1)).toMatch(/two$/);
  expect(textOf(append.mock.calls[1]?.[1] ?? [])).toMatch(/^one /);
});

test('only the first attempt waits for a store that hangs', async () => {
  const open = writersOf(() => new Promise(() => undefined));
  const [first, second] = [open(), open()];
  for (const writer of [first, second]) writer.stream('one');
  await first.end();
  expect(await Promise.race([second.end().then(() => 'ended'), delay(0, 'waits')])).toBe('ended');
});
