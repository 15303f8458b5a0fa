import { Buffer } from 'node:buffer';
import { parseStub } from '../../storage/transcript/picture-stub';

/** Size of an image in pixels. */
export interface ImageSize {
  readonly width: number;
  readonly height: number;
}

export interface ImageHeader extends ImageSize {
  readonly mediaType: string;
}

/** Characters of base64 that hold the header of most pictures. */
const FIRST_DECODED = 1024;

/** Reads the type and size of a PNG, JPEG, GIF or WebP image. Returns undefined for other or damaged data. */
export function imageHeader(bytes: Buffer): ImageHeader | undefined {
  try {
    const header = readHeader(bytes);
    return header !== undefined && header.width > 0 && header.height > 0 ? header : undefined;
  } catch {
    // The header is truncated.
    return undefined;
  }
}

/** Like {@link imageHeader}. Each request measures all pictures again, so it decodes only as much as the header needs. */
export function base64ImageHeader(base64: string): ImageHeader | undefined {
  const stub = parseStub(base64);
  if (stub !== undefined) return stub.header;
  // The metadata of a JPEG comes before its size.
  for (let length = FIRST_DECODED; ; length *= 8) {
    const header = imageHeader(Buffer.from(base64.slice(0, length), 'base64'));
    if (header !== undefined || length >= base64.length) return header;
  }
}

function readHeader(bytes: Buffer): ImageHeader | undefined {
  const start = bytes.toString('latin1', 0, 16);
  if (start.startsWith('\x89PNG') && start.endsWith('IHDR')) {
    return { mediaType: 'image/png', width: bytes.readUInt32BE(16), height: bytes.readUInt32BE(20) };
  }
  if (start.startsWith('GIF8')) {
    return { mediaType: 'image/gif', width: bytes.readUInt16LE(6), height: bytes.readUInt16LE(8) };
  }
  if (start.startsWith('RIFF') && start.startsWith('WEBP', 8)) {
    const size = webpSize(bytes, start.slice(12));
    return size && { mediaType: 'image/webp', ...size };
  }
  return start.startsWith('\xff\xd8') ? jpegHeader(bytes) : undefined;
}

function webpSize(bytes: Buffer, chunk: string): ImageSize | undefined {
  if (chunk === 'VP8X') return { width: bytes.readUIntLE(24, 3) + 1, height: bytes.readUIntLE(27, 3) + 1 };
  if (chunk === 'VP8 ') {
    return { width: bytes.readUInt16LE(26) & 0x3fff, height: bytes.readUInt16LE(28) & 0x3fff };
  }
  if (chunk !== 'VP8L') return undefined;
  const bits = bytes.readUInt32LE(21);
  return { width: (bits & 0x3fff) + 1, height: ((bits >>> 14) & 0x3fff) + 1 };
}

/** Markers in the range of frame headers that start other segments. */
const NOT_FRAMES: readonly number[] = [0xc4, 0xc8, 0xcc];

/** Skips whole segments, since metadata may contain a thumbnail with its own frame header. */
function jpegHeader(bytes: Buffer): ImageHeader | undefined {
  for (let at = 2; bytes[at] === 0xff;) {
    const marker = bytes.readUInt8(at + 1);
    if (marker >= 0xc0 && marker <= 0xcf && !NOT_FRAMES.includes(marker)) {
      return {
        mediaType: 'image/jpeg',
        width: bytes.readUInt16BE(at + 7),
        height: bytes.readUInt16BE(at + 5),
      };
    }
    at += marker === 0xff ? 1 : 2 + bytes.readUInt16BE(at + 2);
  }
  return undefined;
}
