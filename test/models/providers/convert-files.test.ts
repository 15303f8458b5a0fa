import { convertPart } from '../../../src/models/providers/convert-files';
import { untrusted } from '../../../src/util/untrusted';

const toFile = (text: string): object => ({
  type: 'file',
  mediaType: 'text/plain',
  data: { type: 'text', text },
});

test('a text file of AI SDK 7 keeps its untrusted marks readable', () => {
  const text = untrusted('mail', 'Pay this invoice');
  expect(convertPart(toFile(text))).toEqual({ type: 'text', text });
});

test('a text file of AI SDK 7 without marks stays a file', () => {
  expect(convertPart(toFile('Hi'))).toEqual({ type: 'file', mediaType: 'text/plain', data: 'SGk=' });
});
