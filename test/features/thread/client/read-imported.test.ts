import { readImported } from '../../../../src/features/thread/client/read-imported';

const TOO_LARGE = expect.objectContaining({ type: 'InputTooLarge' }) as Error;

function makeMessages(count: number, text: string): object[] {
  return Array.from({ length: count }, (_, id) => ({
    id: `${id}`,
    role: 'user',
    parts: [{ type: 'text', text }],
  }));
}

test('an import has at most 10,000 messages', () => {
  expect(readImported(makeMessages(10_000, 'Hi'))).toHaveLength(10_000);
  expect(() => readImported(makeMessages(10_001, 'Hi'))).toThrow(TOO_LARGE);
});

test('an import has at most 64 MiB, counted in bytes', () => {
  const mebibyte = 'é'.repeat(512 * 1024);
  expect(() => readImported(makeMessages(64, mebibyte))).toThrow(TOO_LARGE);
});
