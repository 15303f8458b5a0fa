/** Sends text files as text, because most providers refuse them as files. */
import type {
  LanguageModelV3CallOptions,
  LanguageModelV3FilePart,
  LanguageModelV3TextPart,
} from '@ai-sdk/provider';
import { START_BYTES, UTF_8, decodeText } from '../../util/files/decode-text';
import { wording } from '../../util/wording';
import type { ModelFacts } from '../model-facts';

/** Providers that take `text/*` in UTF-8. */
const TAKES_TEXT = /^(amazon-bedrock|bedrock|compatible|google|llamacpp|lmstudio|ollama|openrouter|vllm)\b/;

const TEXT_TYPE = /^(text\/|application\/(json|xml)\b)/;

/** Returns undefined for text and for types that no model reads. */
export function inputKindOf(mediaType: string): NonNullable<ModelFacts['inputs']>[number] | undefined {
  if (mediaType === 'application/pdf') return 'pdf';
  if (mediaType === 'image/svg+xml') return undefined;
  return (['image', 'audio', 'video'] as const).find((kind) => mediaType.startsWith(kind));
}

/**
 * `provider`: that of the AI SDK's model. The content of a file decides whether it is text. A text that
 * cannot be decoded becomes a note, because a failure would repeat in each later turn of a chat.
 */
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
  const bytes = typeof data === 'string' ? Buffer.from(data, 'base64') : data;
  const decoded = decodeText(bytes, { contentType: mediaType });
  const makePart = (text: string): LanguageModelV3TextPart => ({
    type: 'text',
    text,
    ...(providerOptions && { providerOptions }),
  });
  if (decoded.kind === 'binary' && !TEXT_TYPE.test(mediaType) && !mayBeUtf16(bytes)) return undefined;
  if (decoded.kind !== 'text') {
    const note = `[The file ${JSON.stringify(filename)} ${decoded.problem}, so you cannot read it. Ask for a copy that is saved as UTF-8.]`;
    return makePart(wording(note, { undecodable: filename }));
  }
  const isTaken = TAKES_TEXT.test(provider)
    ? mediaType.startsWith('text/')
    : provider.includes('anthropic') && mediaType === 'text/plain';
  if (isTaken && decoded.encoding === UTF_8 && decoded.text !== '') return undefined;
  return makePart(`<file name=${JSON.stringify(filename)}>\n${decoded.text}\n</file>`);
}

/** UTF-16 without a byte-order mark looks binary. Earlier chats have such files, and providers refuse them. */
function mayBeUtf16(bytes: Uint8Array): boolean {
  const [start, isCut] = [bytes.subarray(0, START_BYTES), bytes.length > START_BYTES];
  return ['utf-16le', 'utf-16be'].some((encoding) => decodeText(start, { encoding, isCut }).kind === 'text');
}
