import { wording } from '../../util/wording';

/** Default size limit for a tool result that a model sees, in bytes. */
export const RESULT_BYTES = 256 * 1024;

/**
 * Truncates `text` to `maximum` bytes of UTF-8. If it was longer, a note at the end gives the original size.
 */
export function truncateBytes(text: string, maximum: number): string {
  // A UTF-16 code unit takes at most 3 bytes in UTF-8.
  if (text.length * 3 <= maximum) return text;
  const bytes = Buffer.from(text);
  if (bytes.byteLength <= maximum) return text;
  // The stream option drops an incomplete character at the end.
  const kept = new TextDecoder().decode(bytes.subarray(0, maximum), { stream: true });
  const { byteLength } = bytes;
  return `${kept}\n${wording(`[cut after ${maximum} of ${byteLength} bytes]`, { cutBytes: byteLength })}`;
}
