import type * as fflate from 'fflate';
import { CadreError } from '../../../core/errors/failures';

const ENTRY_MINIMUM_BYTES = 46;

/** Unpacks the XML files of an XLSX or DOCX file, by path. Throws InputTooLarge above `megabytes`. */
export function officeParts(bytes: Buffer, name: string, megabytes = 128): Map<string, string> {
  // The ES module of fflate declares `createRequire`, which collides with the usual banner of an ESM bundle.
  const { unzipSync } = require('fflate') as typeof fflate;
  let size = 0;
  const parts = unzipSync(bytes, {
    filter(part) {
      if (!/\.(xml|rels)$/.test(part.name)) return false;
      size += part.originalSize;
      if (size <= megabytes * 1024 * 1024) return true;
      throw new CadreError(
        'InputTooLarge',
        `${name} unpacks to more than the limit of ${megabytes} MB: save it as CSV or text`,
      );
    },
  });
  return new Map(Object.entries(parts).map(([path, part]) => [path, new TextDecoder().decode(part)]));
}

/** Recognises a workbook or Word document by the names in its archive. Unpacks nothing. */
export function findOfficeFormat(bytes: Buffer): '.xlsx' | '.docx' | undefined {
  if (bytes.toString('latin1', 0, 4) !== 'PK\x03\x04') return undefined;
  const names = listZipEntries(bytes)?.map(({ name }) => name) ?? [];
  if (names.includes('xl/workbook.xml')) return '.xlsx';
  return names.some((name) => /^word\/document\d*\.xml$/.test(name)) ? '.docx' : undefined;
}

/** Returns the directory of a ZIP archive, or undefined if `bytes` is none. Unpacks nothing. */
export function listZipEntries(bytes: Buffer): fflate.UnzipFileInfo[] | undefined {
  const { unzipSync } = require('fflate') as typeof fflate;
  const entries: fflate.UnzipFileInfo[] = [];
  try {
    unzipSync(bytes, {
      filter(entry) {
        // A damaged archive can declare billions of entries.
        if (entries.push(entry) * ENTRY_MINIMUM_BYTES > bytes.length)
          throw new RangeError('Too many entries');
        return false;
      },
    });
  } catch {
    return undefined;
  }
  return entries;
}
