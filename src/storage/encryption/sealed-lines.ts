/** Encrypts several lines of text as one line `~BASE64~`. The last `~` shows that the write was complete. */
import { type Keyring, keyMissing } from './keyring';

const MARK = '~';

export async function sealLines(keyring: Keyring, text: string, context: string): Promise<string> {
  const sealed = await keyring.seal(Buffer.from(text), context);
  return `${MARK}${Buffer.from(sealed).toString('base64')}${MARK}`;
}

/** A line is `torn` if it is the beginning of an encrypted line. JSON never starts with `~`. */
export function kindOfLine(line: string): 'clear' | 'sealed' | 'torn' {
  if (!line.startsWith(MARK)) return 'clear';
  return line.length > 1 && line.endsWith(MARK) ? 'sealed' : 'torn';
}

/** Returns true if `line` has the start or the end of an encrypted line. */
export function looksSealed(line: string): boolean {
  return line.startsWith(MARK) || (line.endsWith(MARK) && !line.includes('"'));
}

/** Returns the lines in a result of {@link sealLines}. Throws EncryptionKeyMissing and DecryptionFailed. */
export async function openLines(
  keyring: Keyring | undefined,
  line: string,
  context: string,
): Promise<string[]> {
  const sealed = Buffer.from(line.slice(1, -1), 'base64');
  if (keyring === undefined) throw keyMissing(sealed);
  return Buffer.from(await keyring.open(sealed, context))
    .toString('utf8')
    .split('\n');
}
