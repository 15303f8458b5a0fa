import { CadreError } from '../errors/failures';
import { isRecord, valueAt } from './json';
import { FILE_MAXIMUM_BYTES } from './stored-file';

/** A field of an input that takes one file or a list of files. */
export interface FileField {
  readonly isList: boolean;
  /** Accepted media types. */
  readonly accept: readonly string[];
}

/** Recognises the JSON schema of `file()`, also if it is nullable or in a list. */
export function fileFieldOf(schema: unknown, isList = false): FileField | undefined {
  if (!isRecord(schema)) return undefined;
  const { anyOf, items, properties } = schema;
  if (Array.isArray(anyOf)) return anyOf.map((one) => fileFieldOf(one, isList)).find(Boolean);
  if (items !== undefined) return isList ? undefined : fileFieldOf(items, true);
  const accept = valueAt(properties, ['mediaType', 'enum']);
  const isFile = valueAt(properties, ['type', 'const']) === 'file' && valueAt(properties, ['artifact']);
  return isFile && Array.isArray(accept) ? { isList, accept: accept.map(String) } : undefined;
}

/** Throws InputTooLarge. Call it before reading a file. */
export function checkFileSize(name: string, bytes: number): void {
  if (bytes <= FILE_MAXIMUM_BYTES) return;
  const message = `The file ${name} has ${bytes} bytes; the limit is ${FILE_MAXIMUM_BYTES / 1024 / 1024} MiB: shrink or split it`;
  throw new CadreError('InputTooLarge', message);
}
