import { type Exchange, type History, NEW_THREAD } from '../../../../src/core/thread/records';
import { FileArtifactStore } from '../../../../src/storage/artifact-store';
import { load } from '../../../../src/storage/stored-values';
import { appendExchange, readExchanges } from '../../../../src/storage/thread/history-blocks';
import { Transcript, TurnRecords } from '../../../../src/storage/thread/thread-store';
import { TemporaryFolder } from '../../../support/temporary-folder';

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

test('a thread continues after blocks that are artifacts, and writes those only for earlier workers', async () => {
  const exchange = (agent: string): Exchange => [{ agent, messages: [] }];
  process.env['CADRE_FLAT_CALLS'] = '1';
  const earlier = await appendExchange(open(), 'mixed', { blocks: [] }, exchange('a')).finally(
    () => delete process.env['CADRE_FLAT_CALLS'],
  );
  expect(await Promise.all(earlier.blocks.map((block) => load(open(), block)))).toEqual([[exchange('a')]]);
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
