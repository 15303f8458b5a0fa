import { setTimeout as delay } from 'node:timers/promises';
import { PartWriter } from '../../../src/activities/streams/part-writer';
import { PartWriters } from '../../../src/activities/streams/part-writers';
import { valueAt } from '../../../src/core/values/json';
import { type StreamItem, parseEntry } from '../../../src/core/streams/entry';
import type { StreamStore } from '../../../src/storage/streams/stream-store';
import { until } from '../../support/cli';

const source = { step: 'a', agent: 'clerk', kind: 'act', scheduled: 1, retry: 1, attempt: 1 } as const;

function writersOf(
  append: StreamStore['append'],
  interval = 0,
  { isChat = false, ...more }: { isChat?: boolean; pieceInterval?: number } = {},
): () => PartWriter {
  const read = (): Promise<never> => Promise.reject(new Error('Writers do not read'));
  const writers = new PartWriters(
    { interval, ...more, append, read, close: () => Promise.resolve() },
    () => undefined,
  );
  return () => new PartWriter(writers, () => 'ab', source, isChat);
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

test('an item that 0.7.0 has stored inside a `discard` is read like one that is stored directly', () => {
  const item = { type: 'data', name: 'progress', data: 1 };
  const lines = [{ type: 'discard', item }, item].map((one) => JSON.stringify({ ...source, items: [one] }));
  expect(lines.map((line) => parseEntry(line)?.items)).toEqual([[item], [item]]);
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

describe('with a store that collects pieces,', () => {
  let writes: StreamItem[][];
  let writer: PartWriter;
  const nextWrite = async (): Promise<StreamItem[] | undefined> => {
    await until(() => writes.length > 0);
    return writes.shift();
  };

  beforeEach(() => {
    writes = [];
    const append: StreamStore['append'] = (_name, lines) =>
      Promise.resolve(void writes.push(lines.flatMap((line) => parseEntry(line)?.items ?? [])));
    writer = writersOf(append, 0, { pieceInterval: 3_600_000, isChat: true })();
  });
  afterEach(() => writer.end());

  test('the start and the end of a text and a result leave at once, and the pieces between them wait', async () => {
    writer.answer({ id: 'one' }, [{ type: 'tool-call', toolCallId: 'c', toolName: 'look', input: '{}' }]);
    expect(await nextWrite()).toMatchObject([{ type: 'answer' }]);
    writer.toolResult('c', { output: 1 });
    expect(await nextWrite()).toMatchObject([{ type: 'result' }]);
    writer.piece('text', 'two', 'a');
    expect(await nextWrite()).toMatchObject([{ text: 'a' }]);
    writer.piece('text', 'two', 'b');
    await delay(20);
    writer.piece('text', 'two', 'c', { isLast: true });
    expect(await nextWrite()).toMatchObject([{ text: 'bc', isLast: true }]);
  });

  test('outside a chat, quick tool calls and their results share one write', async () => {
    const append = jest.fn<Promise<void>, [string, readonly string[]]>().mockResolvedValue();
    const ofTask = writersOf(append, 0, { pieceInterval: 3_600_000 })();
    for (const id of ['one', 'two']) {
      ofTask.answer({ id }, [{ type: 'tool-call', toolCallId: id, toolName: 'look', input: '{}' }]);
      await delay(1);
      ofTask.toolResult(id, { output: 1 });
      await delay(1);
    }
    await ofTask.end();
    const types = append.mock.calls.map(([, lines]) =>
      lines.flatMap((line) => parseEntry(line)?.items ?? []).map(({ type }) => type),
    );
    expect(types).toEqual([['answer', 'result', 'answer', 'result']]);
  });

  test('outside a chat, a tool call is written while its tool still runs', async () => {
    const append = jest.fn<Promise<void>, [string, readonly string[]]>().mockResolvedValue();
    const ofTask = writersOf(append, 0, { pieceInterval: 100 })();
    ofTask.stream('Looking');
    await until(() => append.mock.calls.length === 1);
    ofTask.answer({ id: 'one' }, [{ type: 'tool-call', toolCallId: 'c', toolName: 'look', input: '{}' }]);
    await until(() => append.mock.calls.length === 2);
    expect(parseEntry(append.mock.lastCall?.[1][0] ?? '')?.items).toMatchObject([{ type: 'answer' }]);
  });

  test('the end of the attempt writes the pieces that wait', async () => {
    writer.stream('a');
    await nextWrite();
    writer.stream('b');
    await delay(1);
    await writer.end();
    expect(writes).toMatchObject([[{ text: 'b' }]]);
  });

  test('quick updates of a data part merge only if they have the same id and source', async () => {
    const { stream: ofTool } = writer.openTool('other', 'c');
    for (const data of [1, 2, 3]) {
      writer.stream({ type: 'data-a', id: 'x', data: `x${data}` });
      writer.stream({ type: 'data-a', id: 'y', data: `y${data}` });
      writer.stream({ type: 'data-a', data: `plain${data}` });
      writer.stream({ type: 'data-a', id: 'x', data: `toast${data}`, transient: true });
    }
    ofTool({ type: 'data-a', id: 'x', data: 'tool' });
    writer.stream({ type: 'data-a', id: 'x', data: 'x4' });
    await writer.end();
    expect(
      writes
        .flat()
        .map((item) => valueAt(item, ['part', 'data']))
        .join(' '),
    ).toBe('x1 y1 plain1 toast1 x3 y3 plain2 toast2 plain3 toast3 tool x4');
  });

  test('replaced updates do not fill the buffer', async () => {
    const text = 'x'.repeat(1_000_000);
    for (let version = 1; version <= 40; version += 1)
      writer.stream({ type: 'data-a', id: 'x', data: { version, text } });
    await writer.end();
    expect(writes.flat().map((item) => valueAt(item, ['part', 'data', 'version']))).toEqual([1, 40]);
  });
});
