/** Reads the files that a tool's result has as base64. */
import { isRecord, valueAt } from '../../core/values/json';

/** Provider options that mark the picture of an MCP tool. Stored data. */
export const FROM_MCP = { cadre: { fromMcp: true } } as const;

export function isFromMcp(part: unknown): boolean {
  return valueAt(part, ['providerOptions', 'cadre', 'fromMcp']) === true;
}

/** Returns the base64 of a picture in a tool's result, in the form of AI SDK 6 or 7. Undefined for other values. */
export function readPictureData(part: unknown): string | undefined {
  if (!isRecord(part) || !String(part['mediaType']).startsWith('image')) return undefined;
  const { type, data } = part;
  const hasPlainData = type === 'image-data' || type === 'file-data' || type === 'media';
  const base64 = hasPlainData ? data : valueAt(data, ['data']);
  return typeof base64 === 'string' ? base64 : undefined;
}
