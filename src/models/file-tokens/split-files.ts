import type { LanguageModelV3Prompt, LanguageModelV3ToolResultPart } from '@ai-sdk/provider';

/** A file in a prompt. */
export interface PromptFile {
  readonly mediaType: string;
  /** Bytes or base64. Absent if the prompt has only a URL or a file id. */
  readonly data?: Uint8Array | string;
  readonly inToolResult: boolean;
}

export interface SplitPrompt {
  /** The prompt without the data of its files. */
  readonly text: LanguageModelV3Prompt;
  readonly files: readonly PromptFile[];
}

/** Separates the files of a prompt from its text. */
export function splitFiles(prompt: LanguageModelV3Prompt): SplitPrompt {
  const files: PromptFile[] = [];
  const text = prompt.map((message) => {
    if (message.role === 'system') return message;
    const content = message.content.map((part) => {
      if (part.type === 'tool-result') return { ...part, output: splitOutput(part.output, files) };
      if (part.type !== 'file') return part;
      const { mediaType, data } = part;
      const isInline = typeof data === 'string' || ArrayBuffer.isView(data);
      files.push({ mediaType, ...(isInline ? { data } : {}), inToolResult: false });
      return { ...part, data: '' };
    });
    return { ...message, content } as typeof message;
  });
  return { text, files };
}

type Output = LanguageModelV3ToolResultPart['output'];

function splitOutput(output: Output, files: PromptFile[]): Output {
  if (output.type !== 'content') return output;
  const value = output.value.map((part) => {
    if (part.type === 'text' || part.type === 'custom') return part;
    if ('data' in part) {
      files.push({ mediaType: part.mediaType, data: part.data, inToolResult: true });
      return { ...part, data: '' };
    }
    files.push({ mediaType: part.type.startsWith('image') ? 'image/*' : '*/*', inToolResult: true });
    return part;
  });
  return { ...output, value };
}
