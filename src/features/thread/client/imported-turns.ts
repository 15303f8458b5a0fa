/**
 * Converts imported messages to turns. A turn is a user's message and the answers after it, and may lack either.
 * Models get calls as text and no reasoning, because providers refuse unknown tools and foreign reasoning.
 * With `asNew`, `models/thread/imported-prompts.ts` and `imported-calls.ts` pass the turns through the agent's functions.
 */
import { unescape } from 'node:querystring';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { oneLine, truncate } from '../../../core/text/one-line';
import { type UiPart, isCall, toolNameOf } from '../../../core/streams/ui-part';
import { escapeResult, formatCallRecord } from '../../../core/thread/call-record';
import {
  type MessagePart,
  type ThreadMessage,
  type ToolPart,
  UNFINISHED_TOOL,
  joinTexts,
} from '../../../core/thread/message';
import type { Authored, ChatMessage } from '../../../core/thread/records';
import { turnId } from '../../../core/thread/turn';
import { type PagePart, isDataPart, isLinkedFile } from '../../../core/thread/user-message';
import type { Upload } from '../../../storage/copies/upload';
import { storeFile } from '../../../storage/store-file';
import type { ImportedTurn } from '../../../storage/thread/imports';
import { untrusted } from '../../../util/untrusted';
import type { ImportedMessage } from './read-imported';

export interface ImportOptions {
  readonly trusted: boolean;
  readonly asNew: boolean;
}

interface Destination extends ImportOptions {
  readonly key: string;
  readonly thread: string;
  readonly isEmpty: boolean;
  readonly upload: Upload;
}

const VALUE_MAXIMUM_LENGTH = 50_000;
const DENIED = 'The call was refused.';
const OPENING: ChatMessage = { role: 'user', content: '[The conversation begins.]', writtenBy: 'cadre' };
const NO_ANSWER: ChatMessage = { role: 'assistant', content: '[This message got no answer.]' };

/** Throws InputTooLarge. */
export async function toImportedTurns(
  given: readonly ImportedMessage[],
  { key, thread, isEmpty, trusted, asNew, upload }: Destination,
): Promise<ImportedTurn[]> {
  const groups: [ThreadMessage, ...ThreadMessage[]][] = [];
  for (const one of given) {
    const group = one.role === 'user' ? undefined : groups.at(-1);
    const message = await toThreadMessage(one, group?.[0].turn ?? turnId(key, one.id), upload);
    if (group) group.push(message);
    else groups.push([message]);
  }
  return groups.map((messages, index) => {
    const [{ turn, id, role, text, parts, ui }] = messages;
    const files = parts.filter((part) => part.type === 'file');
    const isUnprompted = asNew && role === 'user';
    const dataParts = isUnprompted ? (ui?.parts ?? []).filter(isDataPart) : [];
    const notes = describeLinkedFiles(ui?.parts);
    const unprompted = isUnprompted ? { turn, ...(notes.length > 0 && { notes }) } : undefined;
    const chat = messages.map((message) => toChatMessage(message, { trusted, asNew }));
    if (isEmpty && role === 'assistant') chat.unshift(OPENING);
    if (index === groups.length - 1 && chat.at(-1)?.role === 'user') chat.push(NO_ANSWER);
    return {
      turn,
      sent: {
        id,
        text,
        files,
        thread,
        imported: true,
        ...(dataParts.length > 0 && { ui: { parts: dataParts } }),
      },
      messages,
      exchange: [
        {
          agent: 'The assistant',
          messages: chat,
          imported: true,
          ...(asNew && { asNew }),
          ...omitUndefined({ unprompted }),
        },
      ],
      isUnprompted,
      isUntrusted: !trusted && messages.some((message) => message.parts.some(hasResult)),
    };
  });
}

async function toThreadMessage(
  { id, role, metadata, parts: given }: ImportedMessage,
  turn: string,
  upload: Upload,
): Promise<ThreadMessage> {
  const parts: MessagePart[] = [];
  const shown: PagePart[] = [];
  for (const part of given) {
    const file = role === 'user' && part.type === 'file' ? decodeFile(part) : undefined;
    const { url: _url, ...withoutUrl } = part;
    parts.push(...(file ? [await storeFile(upload, file)] : toMessageParts(part as UiPart)));
    shown.push(file ? withoutUrl : part);
  }
  const ui = { parts: shown, ...omitUndefined({ metadata }) };
  return { id, role, turn, text: joinTexts(parts), parts, ui, imported: true };
}

/** Returns undefined unless the part has a data URL. */
function decodeFile(part: PagePart): File | undefined {
  const url = String(part['url']);
  const [prefix] = /^data:[^,]*,/.exec(url) ?? [];
  if (prefix === undefined) return undefined;
  const data = url.slice(prefix.length);
  const content = prefix.endsWith(';base64,') ? Buffer.from(data, 'base64') : unescape(data);
  return new File([content], readFileName(part), { type: String(part['mediaType']) });
}

function readFileName({ filename }: PagePart): string {
  return typeof filename === 'string' ? filename : 'file';
}

function toMessageParts(part: UiPart): MessagePart[] {
  if (part.type === 'text') return part.text.trim() === '' ? [] : [{ type: 'text', text: part.text }];
  if (!isCall(part)) return [];
  const { toolCallId, state, input = {}, output = null, errorText = DENIED } = part;
  const outcome = state === 'output-available' ? { output } : { error: errorText };
  return [{ type: 'tool', toolCallId, tool: toolNameOf(part), input, ...outcome }];
}

function toChatMessage({ role, parts, ui }: ThreadMessage, options: ImportOptions): ChatMessage {
  const toText = (text: string): MessagePart => ({ type: 'text', text });
  const said = parts.map((part) => (part.type === 'tool' ? toText(describeCall(part, options)) : part));
  const notes = describeLinkedFiles(ui?.parts).map(toText);
  const byCadre: Authored = role === 'user' ? { writtenBy: 'cadre' } : {};
  if (said.length + notes.length === 0) return { role, content: '[A message without text]', ...byCadre };
  if (role !== 'user') return { role, content: joinTexts([...said, ...notes]) };
  return { role, content: [...said, ...notes.map((note) => ({ ...note, ...byCadre }))], writtenBy: 'user' };
}

function describeLinkedFiles(parts: readonly PagePart[] = []): string[] {
  return parts
    .filter(isLinkedFile)
    .map((part) => `[The content of the file ${oneLine(readFileName(part), 100)} is not available.]`);
}

function describeCall(call: ToolPart, { trusted, asNew }: ImportOptions): string {
  const format = (value: unknown): string =>
    truncate(typeof value === 'string' ? value : JSON.stringify(value), VALUE_MAXIMUM_LENGTH);
  const { tool, input, output, error } = call;
  const result = format(error ?? output);
  const marked = trusted || !hasResult(call) ? result : untrusted(`tool ${tool}`, result);
  return formatCallRecord({
    tool,
    input: format(input),
    result: asNew ? escapeResult(marked) : marked,
    isError: error !== undefined,
  });
}

function hasResult(part: MessagePart): boolean {
  return part.type === 'tool' && part.error !== UNFINISHED_TOOL && part.error !== DENIED;
}
