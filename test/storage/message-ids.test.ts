import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { readMessageIds } from '../../src/storage/thread/message-ids';
import { Transcript } from '../../src/storage/thread/thread-store';

const folder = mkdtempSync(join(tmpdir(), 'cadre-message-ids-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('the ids of a long thread take one read per block, and another epoch does not use those records', async () => {
  const store = new FileArtifactStore(folder);
  const thread = { key: 'key', epoch: 'first', ended: 130 };
  const transcript = new Transcript(store, thread.key);
  const ids = Array.from({ length: thread.ended }, (_, index) => `m${index}`);
  await Promise.all(
    ids.map((id, index) => transcript.entry(index + 1).write({ messages: [{ id }] } as never)),
  );
  await (await readMessageIds(store, thread)).save(store);

  const recall = jest.spyOn(store, 'recall');
  const known = await readMessageIds(store, thread);
  expect([...ids, 'new'].filter((id) => !known.has(id))).toEqual(['new']);
  expect(recall).toHaveBeenCalledTimes(2 + 2);

  recall.mockClear();
  await readMessageIds(store, { ...thread, epoch: 'second' });
  expect(recall).toHaveBeenCalledTimes(2 + thread.ended);
});
