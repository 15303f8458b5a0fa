/** Protects the bytes of files from just-bash, whose commands take all text for UTF-8. */
import { isAscii, isUtf8 } from 'node:buffer';
import { SEQUENCE, decodeLosslessly } from '../../../util/lossless-utf8';

const REPLACEMENT = '\ufffd';

/** Finds bytes that a command has read, and has then written as replacement characters or encoded a second time. */
export class DamageCheck {
  /** The texts into which the bytes that were read would turn. */
  private readonly signs = new Set<string>();

  /** `isDecoded`: true if the command gets the result of {@link decodeLosslessly}. */
  noteRead(bytes: Buffer, isDecoded: boolean): void {
    if (isAscii(bytes)) return;
    if (!isUtf8(bytes)) this.signs.add(REPLACEMENT);
    if (isDecoded) return;
    // Two bytes are enough to recognise a character, and they limit the size of the set.
    for (const [found] of bytes.toString('latin1').matchAll(SEQUENCE)) this.signs.add(found.slice(0, 2));
  }

  /** Returns the number of signs of damage in new content. */
  countSigns(bytes: Buffer): number {
    if (this.signs.size === 0 || isAscii(bytes)) return 0;
    const text = decodeLosslessly(bytes);
    let count = 0;
    for (const { 0: found, index } of text.matchAll(/[\x80-\xff\ufffd]/g))
      if (this.signs.has(found) || this.signs.has(text.slice(index, index + 2))) count += 1;
    return count;
  }
}
