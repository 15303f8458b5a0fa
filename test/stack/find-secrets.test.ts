import { deflateSync, gzipSync } from 'node:zlib';
import { findSecrets } from '../support/stack/find-secrets';

const SECRETS = { card: 'zqcard7x' };
const clear = Buffer.from(`${'the card is '.repeat(20)}${SECRETS.card}.`);
const base64 = (content: Buffer): Buffer => Buffer.from(content.toString('base64'));
const column = (content: Buffer): Buffer => Buffer.from(`data[bytea]:'\\\\x${content.toString('hex')}'`);
const after = (start: string, content: Buffer): Buffer => Buffer.concat([Buffer.from(start), content]);

test.each<readonly [string, Buffer]>([
  ['clear text', clear],
  ['a bytea column', column(clear)],
  ...['', 'a', 'ab', 'abc'].map((start) => [`base64 after "${start}"`, after(start, base64(clear))] as const),
  ['zlib', deflateSync(clear)],
  ['gzip after a header', after('header', gzipSync(clear))],
  ['gzip in base64 in base64 in a column', column(base64(base64(gzipSync(clear))))],
])('the search finds a secret in %s', async (_title, content) => {
  expect(await findSecrets([{ name: 'row', content }], SECRETS)).toEqual({
    card: expect.stringContaining(SECRETS.card),
  });
});

test('the search finds a secret in the name of an object, and none in other data', async () => {
  const content = Buffer.from('nothing');
  expect(await findSecrets([{ name: `tasks/${SECRETS.card}`, content }], SECRETS)).toHaveProperty('card');
  expect(await findSecrets([{ name: 'tasks/1', content }], SECRETS)).toEqual({});
});

test('the search of an empty place fails', async () => {
  await expect(findSecrets([], SECRETS)).rejects.toThrow('Expected data to search, got none');
});
