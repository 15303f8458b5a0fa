import { type Exchange, type History, NEW_THREAD } from '../../../src/core/thread/records';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import {
  addPackedBlock,
  appendExchange,
  packExchanges,
  readExchanges,
  takeNewerBlocks,
} from '../../../src/storage/thread/history-blocks';
import { findReusedRecords } from '../../../src/storage/thread/reused-records';
import { Transcript, TurnRecords } from '../../../src/storage/thread/thread-store';
import { jsonBytes } from '../../../src/core/values/json';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = new TemporaryFolder();
const open = (): FileArtifactStore => new FileArtifactStore(folder.path);

test.each([
  [0, 0, 1],
  [1000, 1000, 2],
  [1000, 0, 20],
  [1000, 990, 9],
  [3, 1000, 7],
])('the last of %i entries is found from the hint %i with at most %i reads', async (count, hint, reads) => {
  const artifacts = open();
  const recall = jest.spyOn(artifacts, 'recall').mockImplementation(async (name) => {
    const ended = Number(name.split('/').at(-1));
    return ended > count ? undefined : Buffer.from(JSON.stringify({ state: { ...NEW_THREAD, ended } }));
  });
  expect((await new Transcript(artifacts, 'key').state(hint)).ended).toBe(count);
  expect(recall.mock.calls.length).toBeLessThanOrEqual(reads);
});

test('turns share blocks and keep their order', async () => {
  const exchanges = 'abcdefg'
    .split('')
    .map((agent) => [{ agent, messages: [{ role: 'user', content: 'x'.repeat(12_000) }] }]);
  let history: History = { blocks: [] };
  for (const exchange of exchanges) history = await appendExchange(open(), 'key', history, exchange);
  expect(history.blocks).toHaveLength(3);
  expect(await readExchanges(open(), history)).toEqual(exchanges);
});

const makeExchange = (number: number, bytes: number): Exchange => [
  { agent: `${number}`, messages: [{ role: 'user', content: 'x'.repeat(bytes) }] },
];

test.each([
  [100, 6],
  [700, 3],
  [3000, 2],
  [40_000, 1.01],
])(
  'turns of %i bytes are stored at most %d times, in few blocks that stay readable',
  async (bytes, times) => {
    const artifacts = new MemoryArtifacts();
    const record = jest.spyOn(artifacts, 'record');
    const exchanges = Array.from({ length: 100 }, (_, number) => makeExchange(number, bytes));
    const histories: History[] = [];
    for (const exchange of exchanges)
      histories.push(await appendExchange(artifacts, 'key', histories.at(-1) ?? { blocks: [] }, exchange));
    const written = record.mock.calls.reduce((sum, [, content]) => sum + content.length, 0);
    expect(written / jsonBytes(exchanges)).toBeLessThanOrEqual(times);
    for (const { blocks } of histories)
      expect(blocks.filter((block) => block.bytes < 32 * 1024).length).toBeLessThanOrEqual(10);
    // An edit can return to any entry.
    for (const index of [0, 9, 10, 54, 99])
      expect(await readExchanges(artifacts, histories[index] as History)).toEqual(
        exchanges.slice(0, index + 1),
      );
  },
);

test('the entries of 1,000 imported turns list their blocks in less than half the bytes of the turns', async () => {
  const artifacts = new MemoryArtifacts();
  const exchanges = Array.from({ length: 1000 }, (_, number) => makeExchange(number, 3000));
  const turns = exchanges.map((exchange) => ({ exchange }));
  let history: History = { blocks: [] };
  let listed = 0;
  for (const { block } of await packExchanges(artifacts, 'f'.repeat(32), turns))
    listed += jsonBytes((history = addPackedBlock(history, block)));
  expect(listed).toBeLessThan(jsonBytes(exchanges) / 2);
  history = await appendExchange(artifacts, 'key', history, makeExchange(0, 1));
  expect(await readExchanges(artifacts, history)).toEqual([...exchanges, makeExchange(0, 1)]);
});

test.each([
  [[40, 40, 40, 40], 2],
  [[40, 40, 3, 3, 3], 0],
  [[40, 40, 40, 3, 3, 3], 4],
  [[40], 0],
])('the newer half of blocks with the sizes %j has %i of them', (sizes, count) => {
  expect(takeNewerBlocks(sizes.map((bytes) => ({ record: 'block', bytes })))).toHaveLength(count);
});

test('a history without a summary keeps its first turn until it exceeds 4 MiB', async () => {
  let history: History = { blocks: [] };
  const add = async (from: number, to: number): Promise<string | undefined> => {
    for (let n = from; n < to; n += 1) {
      const exchange = [{ agent: `${n}`, messages: [{ role: 'user', content: 'x'.repeat(100_000) }] }];
      history = await appendExchange(open(), 'long', history, exchange);
    }
    return (await readExchanges(open(), history))[0]?.[0]?.agent;
  };
  expect(await add(0, 41)).toBe('0');
  expect(await add(41, 43)).toBe('2');
});

test('a thread continues after blocks that are artifacts', async () => {
  const exchange = (agent: string): Exchange => [{ agent, messages: [] }];
  const earlier = { blocks: [await open().put(Buffer.from(JSON.stringify([exchange('a')])))] };
  const history = await appendExchange(open(), 'mixed', earlier, exchange('b'));
  expect(await readExchanges(open(), history)).toEqual([exchange('a'), exchange('b')]);
  await open().removeRecords('threads/mixed');
  await expect(readExchanges(open(), history)).rejects.toMatchObject({ type: 'ArtifactMissing' });
});

test('an attempt that has timed out does not replace the reply of its successor', async () => {
  const records = new TurnRecords(open(), 'turn-2');
  await records.addReply('action', 'agent', { messages: [], untrusted: true, scheduledAt: 2 });
  await records.addReply('action', 'agent', { messages: [], untrusted: false, scheduledAt: 1 });
  expect(await records.lastReply('action', 'agent')).toMatchObject({ untrusted: true });
});

test('the reply of a later attempt replaces an earlier one', async () => {
  const records = new TurnRecords(open(), 'turn-1');
  for (const untrusted of [false, false, true])
    await records.addReply('action', 'agent', { messages: [], untrusted });
  expect(await records.lastReply('action', 'agent')).toEqual({ messages: [], untrusted: true });
});

test('a repeated message leaves its listing to a deletion that has not removed its first copy', async () => {
  const artifacts = new MemoryArtifacts();
  const [listing, message] = ['threads/held/turns/turn-a', 'turns/turn-a/message'];
  const findKept = (late: string[]) =>
    findReusedRecords(artifacts, { key: 'held', epoch: undefined, isHeld: true }, late);
  await artifacts.record(listing, Buffer.from('"chat"'));
  expect(await findKept([listing])).toEqual([]);
  await artifacts.record(message, Buffer.from('{}'));
  expect(await findKept([listing])).toEqual([listing]);
  expect(await findKept([listing, message])).toEqual([]);
});
