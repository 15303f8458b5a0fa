import type { LanguageModelV3Message } from '@ai-sdk/provider';
import { base64ImageHeader } from '../../src/models/file-tokens/image-header';
import { deliverFiles } from '../../src/models/pictures/deliver-files';
import { CallJournal } from '../../src/storage/calls/call-journal';
import { RecordCache } from '../../src/storage/calls/record-cache';
import { MemoryArtifacts } from '../../src/testing/memory-artifacts';
import { png } from '../models/pictures/png';

afterEach(() => jest.restoreAllMocks());

test('a request decodes only the headers of its 100 pictures', () => {
  const picture = { type: 'image-data', mediaType: 'image/png', data: png('page', 500_000) } as const;
  const output = { type: 'content' as const, value: [picture] };
  const prompt = Array.from(
    { length: 100 },
    (_, index): LanguageModelV3Message => ({
      role: 'tool',
      content: [{ type: 'tool-result', toolCallId: `${index}`, toolName: 'shot', output }],
    }),
  );
  const from = jest.spyOn(Buffer, 'from');

  deliverFiles(prompt, { name: 'openai/gpt-6-luna', provider: 'openai.responses' });

  const decoded = from.mock.results.reduce((sum, { value }) => sum + (value as Buffer).length, 0);
  expect(decoded).toBeGreaterThan(0);
  expect(decoded).toBeLessThan(500_000);
});

test('the size of a JPEG is found after long metadata', () => {
  const metadata = Buffer.concat([Buffer.from('ffe1ea62', 'hex'), Buffer.alloc(60_000)]);
  const frame = Buffer.from('ffc000110802d00500', 'hex');
  const jpeg = Buffer.concat([Buffer.from('ffd8', 'hex'), metadata, frame, Buffer.alloc(900_000)]);

  expect(base64ImageHeader(jpeg.toString('base64'))).toEqual({
    mediaType: 'image/jpeg',
    width: 1280,
    height: 720,
  });
  expect(base64ImageHeader(jpeg.subarray(0, 50_000).toString('base64'))).toBeUndefined();
});

test('a journal keeps no second copy of records that are too large for the cache', async () => {
  const cache = new RecordCache(10_000);
  const keep = jest.spyOn(cache, 'keep');
  const journal = new CallJournal(new MemoryArtifacts(), 'root/step/act', 'viewer', undefined, cache);
  const result = png('page', 3000);
  for (let number = 0; number < 20; number += 1) {
    const call = `call-${number}`;
    await journal.begin({ call, kind: 'tool', name: 'shot', try: 1, by: 'attempt', place: `talk/${number}` });
    await journal.record(call, { result, try: 1 });
  }

  journal.keepInCache();

  expect(keep.mock.lastCall?.[1].size).toBe(0);
  expect(await journal.recall('call-0')).toEqual({ result, try: 1 });
});
