import type { StreamStore } from '../../../src/storage/streams/stream-store';

export async function allLines(store: StreamStore, after?: string): Promise<string[]> {
  const { lines, position } = await store.read('ab', { after });
  return lines.length === 0 ? [] : [...lines, ...(await allLines(store, position))];
}

/** Defines the tests that stream stores share. Each test needs an empty store. */
export function testStreamStore(open: () => StreamStore): void {
  test('has the lines of concurrent writers once, each in its order', async () => {
    const linesOf = (writer: string): string[] =>
      Array.from({ length: 8 }, (_, index) => `${writer} ä${index}`);
    const [shared, other] = [open(), open()];
    const writers = Object.entries({ a: shared, b: shared, c: other });
    await Promise.all(
      writers.map(async ([writer, store]) => {
        for (const line of linesOf(writer)) await store.append('ab', [line]);
      }),
    );
    const lines = await allLines(open());
    for (const [writer] of writers)
      expect(lines.filter((line) => line.startsWith(writer))).toEqual(linesOf(writer));
    await open().append('ab', ['late']);
    expect(await allLines(open())).toEqual([...lines, 'late']);
    await Promise.all([shared.close(), other.close()]);
  });

  test('wakes a waiting reader, and ends its wait with the signal', async () => {
    const [store, stop] = [open(), new AbortController()];
    await store.append('ab', ['one']);
    const { position } = await store.read('ab', { after: undefined });
    const waiting = store.read('ab', { after: position, waitUntil: stop.signal });
    await store.append('ab', ['two']);
    const page = await waiting;
    expect([...page.lines, ...(await allLines(store, page.position))]).toEqual(['two']);
    const aborted = store.read('cd', { after: undefined, waitUntil: stop.signal });
    stop.abort();
    expect((await aborted).lines).toEqual([]);
    await store.close();
  });
}
