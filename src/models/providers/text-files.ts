/** Sends text files as text, because most providers refuse them as files. */
import type {
  LanguageModelV3CallOptions,
  LanguageModelV3FilePart,
  LanguageModelV3TextPart,
} from '@ai-sdk/provider';
import { decodeText } from '../../util/files/text-file';
import type { ModelFacts } from '../model-facts';

/** Providers that take `text/*` in UTF-8. */
const TAKES_TEXT = /^(amazon-bedrock|bedrock|compatible|google|llamacpp|lmstudio|ollama|openrouter|vllm)\b/;

/** Returns undefined for text and for types that no model reads. */
export function inputKindOf(mediaType: string): NonNullable<ModelFacts['inputs']>[number] | undefined {
  if (mediaType === 'application/pdf') return 'pdf';
  if (mediaType === 'image/svg+xml') return undefined;
  return (['image', 'audio', 'video'] as const).find((kind) => mediaType.startsWith(kind));
}

/** `provider`: that of the AI SDK's model. The content of a file decides whether it is text. */
export function withTextFiles(
  params: LanguageModelV3CallOptions,
  provider: string,
): LanguageModelV3CallOptions {
  const prompt = params.prompt.map((message) =>
    message.role === 'user' && message.content.some(({ type }) => type === 'file')
      ? {
          ...message,
          content: message.content.map((part) => (part.type === 'file' && asText(part, provider)) || part),
        }
      : message,
  );
  return { ...params, prompt };
}

function asText(
  { mediaType, data, filename = 'file', providerOptions }: LanguageModelV3FilePart,
  provider: string,
): LanguageModelV3TextPart | undefined {
  if (inputKindOf(mediaType) !== undefined || !(typeof data === 'string' || ArrayBuffer.isView(data)))
    return undefined;
  const decoded = decodeText(typeof data === 'string' ? Buffer.from(data, 'base64') : data);
  if (decoded.kind === 'binary') return undefined;
  const isTaken = TAKES_TEXT.test(provider)
    ? mediaType.startsWith('text/')
    : provider.includes('anthropic') && mediaType === 'text/plain';
  if (isTaken && decoded.encoding === 'UTF-8' && decoded.text !== '') return undefined;
  const text = `<file name=${JSON.stringify(filename)}>\n${decoded.text}\n</file>`;
  return { type: 'text', text, ...(providerOptions && { providerOptions }) };
}
