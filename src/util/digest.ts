import { createHash, hash } from 'node:crypto';
import { Pauses } from './pauses';

/** Returns the SHA-256 of `content` in hexadecimal, or its first `length` digits. Stored names contain these digests. */
export function digest(content: string | Uint8Array, length?: number): string {
  return hash('sha256', content).slice(0, length);
}

/** Number of bytes to hash at once, which takes about 10 ms. */
const PART = 4 * 1024 * 1024;

/** Returns the SHA-256 of `content`. For large content, the event loop can run other work in between. */
export async function sha256(content: Uint8Array): Promise<Buffer> {
  const running = createHash('sha256');
  const pauses = new Pauses();
  for (let from = 0; from < content.byteLength; from += PART) {
    running.update(content.subarray(from, from + PART));
    await pauses.pause();
  }
  return running.digest();
}
