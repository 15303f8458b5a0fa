/** Lets cassettes of earlier versions match, in which Google's models got office documents as files. */
import { isRecord } from '../../../core/values/json';
import { readOfficeText } from '../../../util/files/office/office-text';

/** Returns the body of a recorded request with the text of each office document, as it is sent today. */
export async function convertDocuments(value: unknown): Promise<unknown> {
  if (Array.isArray(value)) return Promise.all(value.map(convertDocuments));
  if (!isRecord(value)) return value;
  for (const field of ['contents', 'parts'])
    if (field in value) return { ...value, [field]: await convertDocuments(value[field]) };
  const file = value['inlineData'];
  if (!isRecord(file) || typeof file['data'] !== 'string') return value;
  // An unreadable document is still sent as a file.
  const text = await readOfficeText(Buffer.from(file['data'], 'base64')).catch(() => undefined);
  if (text === undefined) return value;
  return {
    ...value,
    inlineData: { ...file, mimeType: 'text/plain', data: Buffer.from(text).toString('base64') },
  };
}
