/** Versions up to 0.4.0 sent the picture of a tool of AI SDK 7 as a file. Claude got nothing in its place. */
import { isRecord, valueAt } from '../../../core/values/json';

/** Returns the body that those versions may have sent in place of `body`. Empty if no tool has returned a picture. */
export function listBodiesWithoutPictures(body: unknown): unknown[] {
  const json = JSON.stringify(body ?? null);
  const earlier: unknown = JSON.parse(json, (_key, value: unknown) => removePictures(value));
  return JSON.stringify(earlier) === json ? [] : [earlier];
}

function removePictures(value: unknown): unknown {
  if (!isRecord(value)) return value;
  const { type, role, content, output } = value;
  if (type === 'tool_result' && Array.isArray(content))
    return { ...value, content: content.flatMap(toClaudeDocument) };
  if (type === 'function_call_output' && Array.isArray(output))
    return { ...value, output: output.map(toOpenaiFile) };
  // Chat Completions got the parts as JSON.
  if (role === 'tool' && typeof content === 'string')
    return { ...value, content: content.replace(/"type":"image-(data|url)"/g, '"type":"file-$1"') };
  return value;
}

function toClaudeDocument(part: unknown): unknown[] {
  if (!isRecord(part) || part['type'] !== 'image') return [part];
  return valueAt(part, ['source', 'type']) === 'url' ? [{ ...part, type: 'document' }] : [];
}

function toOpenaiFile(part: unknown): unknown {
  const url = valueAt(part, ['image_url']);
  if (typeof url !== 'string') return part;
  return url.startsWith('data:')
    ? { type: 'input_file', filename: 'data', file_data: url }
    : { type: 'input_file', file_url: url };
}
