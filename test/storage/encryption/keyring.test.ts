import { createDecipheriv } from 'node:crypto';
import { inspect } from 'node:util';
import { type Keyring, openKeyring } from '../../../src/storage/encryption/keyring';
import { NEW_KEY, OLD_KEY, WRONG_KEY, keyringOf } from '../../support/encryption';

const SECRET = Buffer.from('a secret');
const BASE64 = OLD_KEY.slice('old:'.length);

test('the format is AES-256-GCM with the header and the context as additional data', async () => {
  const keyring = keyringOf(OLD_KEY);
  const sealed = Buffer.from(await keyring.seal(SECRET, 'here'));
  expect(sealed.toString('latin1', 0, 11)).toBe('\0CADRE\x01\x03old');
  const decipher = createDecipheriv('aes-256-gcm', Buffer.from(BASE64, 'base64'), sealed.subarray(15, 27));
  decipher
    .setAAD(Buffer.concat([sealed.subarray(0, 15), Buffer.from('here')]))
    .setAuthTag(sealed.subarray(-16));
  expect(Buffer.concat([decipher.update(sealed.subarray(27, -16)), decipher.final()])).toEqual(SECRET);
  expect(await keyring.seal(SECRET, 'here')).not.toEqual(sealed);
});

test('the first key encrypts, and all keys decrypt, also two with one id', async () => {
  const all = keyringOf(NEW_KEY, OLD_KEY, WRONG_KEY);
  for (const key of [OLD_KEY, WRONG_KEY])
    expect(await all.open(await keyringOf(key).seal(SECRET, ''), '')).toEqual(SECRET);
  expect(await keyringOf(NEW_KEY).open(await all.seal(SECRET, ''), '')).toEqual(SECRET);
});

test('a missing key, a wrong key and changed data have their own errors', async () => {
  const keyring = keyringOf(OLD_KEY);
  const sealed = await keyring.seal(SECRET, 'here');
  await expect(keyringOf(NEW_KEY).open(sealed, 'here')).rejects.toMatchObject({
    type: 'EncryptionKeyMissing',
    message: 'The data is encrypted with the key "old", but this process has only "new"',
  });
  await expect(keyringOf(WRONG_KEY).open(sealed, 'here')).rejects.toMatchObject({
    type: 'EncryptionKeyMissing',
    message: expect.stringContaining('a different key with that id') as string,
  });
  await expect(keyring.open(sealed, 'there')).rejects.toMatchObject({ type: 'DecryptionFailed' });
  for (const [index, byte] of sealed.entries()) {
    await expect(keyring.open(sealed.subarray(0, index), 'here')).rejects.toMatchObject({
      type: 'DecryptionFailed',
    });
    const changed = Buffer.from(sealed).fill(byte ^ 1, index, index + 1);
    await expect(keyring.open(changed, 'here')).rejects.toMatchObject({ name: 'CadreError' });
  }
});

test('keys in the argument come before the variable, and an empty variable means no keys', async () => {
  expect(openKeyring(undefined, { CADRE_ENCRYPTION_KEYS: '' })).toBeUndefined();
  const sealed = await keyringOf(OLD_KEY).seal(SECRET, '');
  expect(await openKeyring(undefined, { CADRE_ENCRYPTION_KEYS: OLD_KEY })?.open(sealed, '')).toEqual(SECRET);
  expect(await openKeyring(OLD_KEY, { CADRE_ENCRYPTION_KEYS: NEW_KEY })?.open(sealed, '')).toEqual(SECRET);
});

test.each([
  '',
  BASE64,
  `${BASE64}:old`,
  `old:${BASE64.slice(4)}`,
  `old:${BASE64}!`,
  `${OLD_KEY},`,
  `a b:${BASE64}`,
])('invalid keys %# are refused without printing them', async (keys) => {
  const error: unknown = await Promise.resolve(keys)
    .then(openKeyring)
    .catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ type: 'ConfigInvalid' });
  expect(inspect(error)).not.toContain(BASE64.slice(8, 24));
});

test('a key service is asked at the first use, and again for an unknown key', async () => {
  const service = jest.fn(() => Promise.resolve(OLD_KEY));
  const keyring = openKeyring(service) as Keyring;
  expect(service).toHaveBeenCalledTimes(0);
  await Promise.all([keyring.seal(SECRET, ''), keyring.seal(SECRET, '')]);
  await keyring.open(await keyring.seal(SECRET, ''), '');
  expect(service).toHaveBeenCalledTimes(1);
  service.mockResolvedValue(`${NEW_KEY},${OLD_KEY}`);
  expect(await keyring.open(await keyringOf(NEW_KEY).seal(SECRET, ''), '')).toEqual(SECRET);
  expect(service).toHaveBeenCalledTimes(2);
});

test('a failure of the key service is not cached, and its message is not printed', async () => {
  const service = jest.fn(() => Promise.resolve(OLD_KEY)).mockRejectedValueOnce(new Error(`bad ${OLD_KEY}`));
  const keyring = openKeyring(service) as Keyring;
  const error = await keyring.seal(SECRET, '').catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ type: 'KeyServiceUnavailable' });
  expect(inspect(error)).not.toContain(BASE64);
  expect(await keyring.open(await keyring.seal(SECRET, ''), '')).toEqual(SECRET);
});
