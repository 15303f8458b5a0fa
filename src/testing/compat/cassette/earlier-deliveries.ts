/**
 * Versions up to 0.6.0 left out the pictures of MCP tools, and sent all files of other tools in their results. Chat
 * Completions got those as JSON.
 */
import { isRecord, parseJson, valueAt } from '../../../core/values/json';
import { FILE_LABEL } from '../../../models/file-names/named-request';
import {
  ATTACHMENTS_HEADING,
  FILE_NOTE,
  LEFT_OUT,
  PICTURE_WARNING,
  SEE_BELOW,
} from '../../../models/pictures/picture-texts';
import { findResultField } from './earlier-results';
import { mapTexts } from './earlier-texts';

/** The line for a picture in a summary or a handoff. */
const QUOTED_PICTURE = '[image-data]';

/** Returns true if those versions would have sent the files of tools in another way than `body` does. */
export function hasNewDeliveries(body: unknown): boolean {
  let isNew = false;
  mapTexts(body ?? null, (text) => {
    isNew ||= text.includes(SEE_BELOW) || text.split('\n').some(isNote);
    return text;
  });
  return isNew;
}

/** Returns `body` with only the texts of its tool results. Use it only for comparisons. */
export function ignoreToolFiles(body: unknown): unknown {
  const flat: unknown = JSON.parse(JSON.stringify(body ?? null), (_key, value: unknown) =>
    Array.isArray(value) ? value.filter((one) => !hasAttachments(one)) : flattenResult(value),
  );
  return mapTexts(flat, (text) =>
    text
      .replaceAll(SEE_BELOW, LEFT_OUT)
      .split('\n')
      .filter((line) => !isNote(line) && line !== QUOTED_PICTURE && !FILE_LABEL.test(line))
      .join('\n'),
  );
}

function isNote(line: string): boolean {
  return line === PICTURE_WARNING || FILE_NOTE.test(line);
}

function hasAttachments(message: unknown): boolean {
  const content = valueAt(message, ['content']);
  return Array.isArray(content) && valueAt(content[0], ['text']) === ATTACHMENTS_HEADING;
}

function flattenResult(value: unknown): unknown {
  const field = isRecord(value) ? findResultField(value) : undefined;
  if (field === undefined) return value;
  const result = valueAt(value, [field]);
  const parts = typeof result === 'string' ? parseJson(result) : result;
  if (!Array.isArray(parts) || !parts.every(isPart)) return value;
  const texts = parts.map((part) => valueAt(part, ['text'])).filter((text) => typeof text === 'string');
  return { ...(value as object), [field]: texts.join('\n') };
}

function isPart(part: unknown): boolean {
  return /^(?:input_)?(?:text|image|file|document)\b/.test(String(valueAt(part, ['type'])));
}
