import { gunzipSync } from 'node:zlib';
import { EntryArchive } from '../../../../src/features/batch/storage/entry-archive';

test.each([0, 1, 2, 5])('an archive of %i large lines is one gzip file with their text', async (count) => {
  const lines = Array.from({ length: count }, (_, index) => `${index}…`.repeat(50_000));
  const archive = new EntryArchive();
  for (const line of lines) archive.add(line);
  expect(gunzipSync(await archive.toBytes()).toString()).toBe(lines.join('\n'));
});
