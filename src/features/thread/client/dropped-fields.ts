/** Finds the content that an import would drop: that of AI SDK 4, which is refused, and unknown fields, which warn. */
import { CadreError } from '../../../core/errors/failures';
import { isRecord, valueAt } from '../../../core/values/json';
import { oneLine } from '../../../core/text/one-line';

type Fields = Readonly<Record<string, unknown>>;

const KEPT = ['id', 'role', 'parts', 'metadata'];
const GUIDE = 'https://ai-sdk.dev/docs/migration-guides/migration-guide-5-0-data';
const TO_TOOL =
  "{ type: 'tool-' + toolName, toolCallId, state: 'output-available', input: args, output: result }";

/** The parts of AI SDK 4 by type, each with a field that only it has, and one that only its successor has. */
const OLD_PARTS = [
  { type: 'tool-invocation', has: 'toolInvocation', lacks: 'toolCallId', successor: TO_TOOL },
  { type: 'reasoning', has: 'reasoning', lacks: 'text', successor: "{ type: 'reasoning', text: reasoning }" },
  {
    type: 'source',
    has: 'source',
    lacks: 'sourceId',
    successor: "{ type: 'source-url', sourceId: source.id, url: source.url, title: source.title }",
  },
  {
    type: 'file',
    has: 'data',
    lacks: 'url',
    successor: "{ type: 'file', mediaType: mimeType, url: 'data:' + mimeType + ';base64,' + data }",
  },
];

const warned = new Set<string>();

/** Throws InputInvalid if a message has content in the format of AI SDK 4 that its other parts do not repeat. */
export function refuseVersion4(message: Fields, path: string): void {
  const refuse = (field: string, fix: string): CadreError =>
    new CadreError(
      'InputInvalid',
      `Expected \`${path}\` (id ${oneLine(JSON.stringify(message['id'] ?? null), 100)}) to be a UIMessage of AI SDK 5 or later, got \`${field}\` in the format of AI SDK 4. Nothing was imported. ${fix}. See ${GUIDE}`,
    );
  const parts = toList(message['parts']);
  for (const [index, part] of parts.entries()) {
    if (!isRecord(part)) continue;
    const old = OLD_PARTS.find(
      ({ type, has, lacks }) => part['type'] === type && has in part && !(lacks in part),
    );
    if (old) throw refuse(`parts[${index}].${old.has}`, `Replace the part with ${old.successor}`);
  }
  if (!toList(message['toolInvocations']).every((call) => hasCall(parts, call)))
    throw refuse('toolInvocations', `For each call, add ${TO_TOOL} to \`parts\``);
  if (!toList(message['experimental_attachments']).every((file) => hasFile(parts, file)))
    throw refuse(
      'experimental_attachments',
      "For each attachment, add { type: 'file', url, mediaType: contentType, filename: name } to `parts`",
    );
  const { content } = message;
  if (typeof content !== 'string') return;
  if (!Array.isArray(message['parts']) || (content.trim() !== '' && readText(parts, 'text') === ''))
    throw refuse('content', "Add { type: 'text', text: content } to `parts`");
}

/** Emits one warning with the fields that the import drops. A process names each field once. */
export function warnOfDropped(messages: readonly Fields[]): void {
  const dropped = [...new Set(messages.flatMap(listDropped))].filter((field) => !warned.has(field));
  if (dropped.length === 0) return;
  for (const field of dropped) warned.add(field);
  process.emitWarning(
    `thread.append does not store these fields of a message: ${oneLine(dropped.join(', '), 300)}. To keep them, move them to its \`metadata\` or \`parts\``,
    { code: 'CADRE_IMPORT_DROPS_FIELDS' },
  );
}

/** Leaves out the fields that are empty, or that the parts repeat. */
function listDropped(message: Fields): string[] {
  const parts = toList(message['parts']);
  const isKept = (field: string, value: unknown): boolean => {
    if (field === 'toolInvocations' || field === 'experimental_attachments') return true;
    if (field !== 'content' && field !== 'reasoning') return KEPT.includes(field);
    const text = readText(parts, field === 'content' ? 'text' : field);
    return typeof value === 'string' && text.includes(withoutSpace(value));
  };
  return Object.entries(message)
    .filter(([field, value]) => value !== '' && toList(value).length > 0 && !isKept(field, value))
    .map(([field]) => field);
}

function hasCall(parts: readonly unknown[], call: unknown): boolean {
  if (!isRecord(call) || call['toolCallId'] === undefined) return false;
  return parts.some(
    (part) =>
      isRecord(part) &&
      part['toolCallId'] === call['toolCallId'] &&
      (!('result' in call) || String(part['state']).startsWith('output-')),
  );
}

function hasFile(parts: readonly unknown[], file: unknown): boolean {
  const url = valueAt(file, ['url']);
  return (
    url !== undefined &&
    parts.some((part) => isRecord(part) && part['type'] === 'file' && part['url'] === url)
  );
}

/** Joins the texts of the parts of one type. Apps join steps in different ways, so the result has no white space. */
function readText(parts: readonly unknown[], type: string): string {
  return withoutSpace(
    parts.map((part) => (isRecord(part) && part['type'] === type ? part['text'] : '')).join(''),
  );
}

function withoutSpace(text: string): string {
  return text.replace(/\s/g, '');
}

function toList(value: unknown): readonly unknown[] {
  return [value ?? []].flat();
}
