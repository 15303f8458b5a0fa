import { Buffer } from 'node:buffer';
import type {
  LanguageModelV3Message,
  LanguageModelV3Prompt,
  LanguageModelV3ToolResultOutput,
} from '@ai-sdk/provider';
import { omitUndefined } from '../core/omit-undefined';
import type { PromptMessage, PromptPart } from '../core/prompt-message';

type Part = Exclude<LanguageModelV3Message['content'], string>[number];

/** Returns the messages of a prompt as the record of its call keeps them. */
export function promptMessages(prompt: LanguageModelV3Prompt): PromptMessage[] {
  return prompt.map(({ role, content }) => ({
    role,
    content: typeof content === 'string' ? [{ type: 'text', text: content }] : content.flatMap(partsOf),
  }));
}

function partsOf(part: Part): PromptPart[] {
  if (part.type === 'text' || part.type === 'reasoning') return [{ type: part.type, text: part.text }];
  if (part.type === 'file') return [filePart(part.mediaType, part.data, part.filename)];
  if (part.type !== 'tool-call' && part.type !== 'tool-result') return [];
  const call = { tool: part.toolName, id: part.toolCallId };
  if (part.type === 'tool-call') return [{ type: part.type, ...call, input: part.input }];
  const hasFailed = part.output.type === 'execution-denied' || part.output.type.startsWith('error');
  return [
    { type: part.type, ...call, output: outputOf(part.output), ...(hasFailed ? { failed: true } : {}) },
  ];
}

function outputOf(output: LanguageModelV3ToolResultOutput): unknown {
  if (output.type === 'execution-denied') return output.reason ?? 'Refused';
  if (output.type !== 'content') return output.value;
  return output.value.map((part) => {
    if (part.type === 'text') return part.text;
    if ('data' in part)
      return filePart(part.mediaType, part.data, 'filename' in part ? part.filename : undefined);
    return { type: part.type };
  });
}

function filePart(mediaType: string, data: Uint8Array | string | URL, name: string | undefined): PromptPart {
  const file = { type: 'file', mediaType, ...omitUndefined({ name }) } as const;
  if (typeof data === 'string') return { ...file, bytes: Buffer.byteLength(data, 'base64') };
  if (ArrayBuffer.isView(data)) return { ...file, bytes: data.byteLength };
  // The path of a data URL is the file, and the query of a signed URL is a secret.
  return data.protocol === 'data:'
    ? file
    : { ...file, url: `${data.protocol}//${data.host}${data.pathname}` };
}
