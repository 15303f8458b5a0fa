/**
 * Encrypts bytes with AES-256-GCM. The format is:
 *
 *     00 "CADRE" | version 01 | length of the key id | key id | key check (4) | nonce (12) | data | tag (16)
 *
 * The additional data is everything before the nonce, followed by the context. The key check tells a wrong
 * key, which an operator can correct, from changed data. No error contains a key.
 */
import {
  type KeyObject,
  createCipheriv,
  createDecipheriv,
  createHmac,
  createSecretKey,
  randomBytes,
} from 'node:crypto';
import { CadreError, isCadreError } from '../../core/errors/failures';

/**
 * Keys as `ID:BASE64[,ID:BASE64]`, or a function that gets this text from a key service. Each key has 32
 * bytes. The first key encrypts, and all keys decrypt. The function is called at the first use, and again when
 * data needs an unknown key.
 */
export type EncryptionKeys = string | (() => string | Promise<string>);

/** Encrypts and decrypts bytes. Both methods throw KeyServiceUnavailable if the function for the keys fails. */
export interface Keyring {
  /** Encrypts `bytes` with the first key. `context` names their place, and `open` needs the same one. */
  seal(bytes: Uint8Array, context: string): Promise<Uint8Array>;
  /**
   * Decrypts the result of `seal`. Throws EncryptionKeyMissing if the key is missing or wrong, and
   * DecryptionFailed if the bytes or the context differ.
   */
  open(bytes: Uint8Array, context: string): Promise<Uint8Array>;
}

const VARIABLE = 'CADRE_ENCRYPTION_KEYS';
const MAGIC = Buffer.from('\0CADRE\x01', 'latin1');
const KEY_BYTES = 32;
const CHECK_BYTES = 4;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/** An id is shorter than a key in base64, so an error that names an id cannot contain a key. */
const KEY_ID = /^[\w.-]{1,32}$/;

interface Key {
  readonly id: string;
  readonly secret: KeyObject;
  /** The bytes before the nonce. */
  readonly header: Buffer;
}

/** The first key encrypts. Ids may repeat, so that data stays readable if two workers had different values. */
type Keys = readonly Key[];

/**
 * Returns the keyring for `keys`, or else for `CADRE_ENCRYPTION_KEYS`. Returns undefined if neither is set.
 * Throws ConfigInvalid.
 */
export function openKeyring(
  keys: EncryptionKeys | undefined,
  env: Readonly<Record<string, string | undefined>> = process.env,
): Keyring | undefined {
  if (typeof keys === 'function') return new AesKeyring(() => askKeyService(keys));
  if (keys === undefined && !env[VARIABLE]) return undefined;
  const parsed = keys === undefined ? parseKeys(env[VARIABLE], VARIABLE) : parseKeys(keys, 'encryptionKeys');
  return new AesKeyring(() => Promise.resolve(parsed));
}

/** Returns true if `bytes` start like a result of {@link Keyring.seal}. */
export function isSealed(bytes: Uint8Array): boolean {
  return MAGIC.equals(bytes.subarray(0, MAGIC.length));
}

/** Like {@link isSealed} for the first bytes of a record, which may be few. */
export function looksEncrypted(start: Uint8Array): boolean {
  return MAGIC.subarray(0, start.length).equals(start.subarray(0, MAGIC.length)) && start.length > 0;
}

/** Returns true if one key has encrypted both. */
export function haveSameKey(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(headerOf(one), headerOf(other)) === 0;
}

/** Returns the error for encrypted `bytes` in a process that has no keys. */
export function keyMissing(bytes: Uint8Array): CadreError {
  const id = keyIdOf(bytes);
  const key = id === undefined ? '' : ` with the key "${id}"`;
  return new CadreError('EncryptionKeyMissing', `The data is encrypted${key}, but this process has no keys`);
}

class AesKeyring implements Keyring {
  readonly #load: () => Promise<Keys>;
  #keys: Keys | undefined;
  #loading: Promise<Keys> | undefined;

  constructor(load: () => Promise<Keys>) {
    this.#load = load;
  }

  async seal(bytes: Uint8Array, context: string): Promise<Uint8Array> {
    const [first] = this.#keys ?? (await this.#reload());
    const { secret, header } = first as Key;
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv('aes-256-gcm', secret, nonce);
    cipher.setAAD(Buffer.concat([header, Buffer.from(context)]));
    return Buffer.concat([header, nonce, cipher.update(bytes), cipher.final(), cipher.getAuthTag()]);
  }

  async open(bytes: Uint8Array, context: string): Promise<Uint8Array> {
    const id = keyIdOf(bytes);
    const header = headerOf(bytes);
    const start = header.length;
    if (id === undefined || bytes.length < start + NONCE_BYTES + TAG_BYTES) {
      throw new CadreError('DecryptionFailed', 'The encrypted data is incomplete or has an unknown format');
    }
    const secret = await this.#secretFor(id, header);
    const nonce = bytes.subarray(start, start + NONCE_BYTES);
    const decipher = createDecipheriv('aes-256-gcm', secret, nonce, { authTagLength: TAG_BYTES });
    decipher.setAAD(Buffer.concat([header, Buffer.from(context)]));
    decipher.setAuthTag(bytes.subarray(-TAG_BYTES));
    const clear = decipher.update(bytes.subarray(start + NONCE_BYTES, -TAG_BYTES));
    try {
      decipher.final();
    } catch {
      throw new CadreError('DecryptionFailed', `Data that the key "${id}" encrypted was changed or moved`);
    }
    return clear;
  }

  async #secretFor(id: string, header: Uint8Array): Promise<KeyObject> {
    const matches = (key: Key): boolean => key.header.equals(header);
    const found = this.#keys?.find(matches) ?? (await this.#reload()).find(matches);
    if (found !== undefined) return found.secret;
    const ids = (this.#keys ?? []).map((key) => key.id);
    const problem = ids.includes(id)
      ? 'this process has a different key with that id'
      : `this process has only "${ids.join('", "')}"`;
    throw new CadreError(
      'EncryptionKeyMissing',
      `The data is encrypted with the key "${id}", but ${problem}`,
    );
  }

  /** Loads the keys. Concurrent callers share one request, and a failure is not cached. */
  #reload(): Promise<Keys> {
    this.#loading ??= this.#load()
      .then((keys) => (this.#keys = keys))
      .finally(() => {
        this.#loading = undefined;
      });
    return this.#loading;
  }
}

function headerOf(bytes: Uint8Array): Uint8Array {
  return bytes.subarray(0, MAGIC.length + 1 + (bytes[MAGIC.length] ?? 0) + CHECK_BYTES);
}

/** Returns the id of the key that has encrypted `bytes`. */
export function keyIdOf(bytes: Uint8Array): string | undefined {
  if (!isSealed(bytes)) return undefined;
  const from = MAGIC.length + 1;
  const id = Buffer.from(bytes.subarray(from, from + (bytes[MAGIC.length] ?? 0))).toString('latin1');
  return KEY_ID.test(id) ? id : undefined;
}

async function askKeyService(ask: () => string | Promise<string>): Promise<Keys> {
  try {
    return parseKeys(await ask(), 'the result of encryptionKeys');
  } catch (error) {
    // Only the name is reported, because the message of a key service or of JSON.parse can contain a key.
    const problem =
      isCadreError(error) && error.type === 'ConfigInvalid'
        ? error.message
        : `The function encryptionKeys threw ${error instanceof Error ? error.name : 'an error'}`;
    throw new CadreError('KeyServiceUnavailable', problem);
  }
}

function parseKeys(text: unknown, source: string): Keys {
  const invalid = (problem: string): CadreError =>
    new CadreError(
      'ConfigInvalid',
      `Expected ${source} to be ID:BASE64[,ID:BASE64], but ${problem}. Create a key with \`openssl rand -base64 32\``,
    );
  if (typeof text !== 'string') throw invalid(`its type is ${typeof text}`);
  const keys: Key[] = [];
  for (const [index, entry] of text.split(',').entries()) {
    const [id = '', base64, ...rest] = entry.trim().split(':');
    const which = `entry ${index + 1}`;
    if (base64 === undefined || rest.length > 0) throw invalid(`${which} does not have exactly one ":"`);
    if (!KEY_ID.test(id)) throw invalid(`the id of ${which} is not 1 to 32 letters, digits, ".", "_" or "-"`);
    if (!/^[\w+/-]*={0,2}$/.test(base64)) throw invalid(`the key of ${which} is not base64`);
    const bytes = Buffer.from(base64, 'base64');
    if (bytes.length !== KEY_BYTES) {
      throw invalid(`the key of ${which} has ${bytes.length} bytes instead of ${KEY_BYTES}`);
    }
    const check = createHmac('sha256', bytes).update('cadre key check').digest().subarray(0, CHECK_BYTES);
    const header = Buffer.concat([MAGIC, Buffer.of(id.length), Buffer.from(id), check]);
    keys.push({ id, secret: createSecretKey(bytes), header });
  }
  return keys;
}
