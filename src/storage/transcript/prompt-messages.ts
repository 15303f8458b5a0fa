/** Converts messages to the form that clients show. */
import { Buffer } from 'node:buffer';
import type { LanguageModelV3Message } from '@ai-sdk/provider';
import type { ModelMessage, ToolResultPart } from 'ai';
import { isRecord } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { PromptMessage, PromptPart } from '../../core/prompts/prompt-message';
import { isStoredFile } from '../../core/values/stored-file';
import { parseStub } from './picture-stub';

type Message = LanguageModelV3Message | ModelMessage;
type Part = Exclude<Message['content'], string>[number];

/** The prompts of a conversation share most of their messages. */
const converted = new WeakMap<Message, PromptMessage>();

/** Accepts a message for the AI SDK, or for a provider. */
export function promptMessage(message: Message): PromptMessage {
  const { role, content } = message;
  const shown = converted.get(message) ?? {
    role,
    content: typeof content === 'string' ? [{ type: 'text', text: content }] : content.flatMap(partsOf),
  };
  converted.set(message, shown);
  return shown;
}

function partsOf(part: Part): PromptPart[] {
  if (isStoredFile(part))
    return [{ type: 'file', mediaType: part.mediaType, name: part.name, bytes: part.bytes }];
  if (part.type === 'text' || part.type === 'reasoning') return [{ type: part.type, text: part.text }];
  if (part.type === 'file') return [filePart(part.mediaType, part.data, part.filename)];
  if (part.type === 'image') return [filePart(part.mediaType ?? 'image/*', part.image, undefined)];
  if (part.type !== 'tool-call' && part.type !== 'tool-result') return [];
  const call = { tool: part.toolName, id: part.toolCallId };
  if (part.type === 'tool-call') return [{ type: part.type, ...call, input: part.input }];
  const hasFailed = part.output.type === 'execution-denied' || part.output.type.startsWith('error');
  return [
    { type: part.type, ...call, output: outputOf(part.output), ...(hasFailed ? { failed: true } : {}) },
  ];
}

function outputOf(output: ToolResultPart['output']): unknown {
  if (output.type === 'execution-denied') return output.reason ?? 'Refused';
  if (output.type !== 'content') return output.value;
  return output.value.map((part) => {
    if (part.type === 'text') return part.text;
    if ('data' in part)
      return filePart(part.mediaType, part.data, 'filename' in part ? part.filename : undefined);
    return { type: part.type };
  });
}

function filePart(mediaType: string, given: unknown, name: string | undefined): PromptPart {
  const file = { type: 'file', mediaType, ...omitUndefined({ name }) } as const;
  // AI SDK 7 wraps the data in an object with its type.
  const data = isRecord(given) && 'type' in given ? (given['data'] ?? given['url']) : given;
  if (ArrayBuffer.isView(data)) return { ...file, bytes: data.byteLength };
  const text = typeof data === 'string' ? data : data instanceof URL ? data.href : '';
  const stub = parseStub(text);
  if (stub !== undefined) return { ...file, bytes: stub.reference.bytes };
  // The path of a data URL is the file, and the query of a signed URL is a secret.
  if (text.startsWith('data:')) return file;
  if (!URL.canParse(text)) return { ...file, bytes: Buffer.byteLength(text, 'base64') };
  const { protocol, host, pathname } = new URL(text);
  return { ...file, url: `${protocol}//${host}${pathname}` };
}
