import type * as fflate from 'fflate';
import { CadreError } from '../../../../core/failures';
import { MEGABYTE } from './source';

const UNPACKED_MAXIMUM_BYTES = 128 * MEGABYTE;

/** Unpacks the XML files of an XLSX or DOCX file, by path. Throws InputTooLarge above 128 MB. */
export function officeParts(bytes: Buffer, name: string): Map<string, string> {
  // The ES module of fflate declares `createRequire`, which collides with the usual banner of an ESM bundle.
  const { unzipSync } = require('fflate') as typeof fflate;
  let size = 0;
  const parts = unzipSync(bytes, {
    filter(part) {
      if (!/\.(xml|rels)$/.test(part.name)) return false;
      size += part.originalSize;
      if (size <= UNPACKED_MAXIMUM_BYTES) return true;
      throw new CadreError(
        'InputTooLarge',
        `${name} unpacks to more than the limit of 128 MB: save it as CSV or text`,
      );
    },
  });
  return new Map(Object.entries(parts).map(([path, part]) => [path, new TextDecoder().decode(part)]));
}
