/** Decides how a model gets one file of a tool's result. */
import { measureBase64 } from '../../storage/transcript/picture-stub';
import { type ImageHeader, base64ImageHeader } from '../file-tokens/image-header';
import { modelFacts } from '../model-facts';
import { baseModel } from '../providers/base-model';
import { inputKindOf } from '../providers/text-files';
import type { Omission } from './picture-texts';

export interface Reader {
  /** `provider/model`. */
  readonly name: string;
  /** The provider id of the AI SDK's model, such as `openai.responses`. */
  readonly provider: string;
}

export interface ResultFile {
  readonly mediaType: string;
  /** Base64, or the stub of a picture. */
  readonly data: string;
  readonly isFromMcp: boolean;
}

/** `mediaType`: that of the content. Claude refuses a picture whose declared type differs. */
export type Delivery =
  | { readonly kind: 'inResult' | 'inMessage'; readonly mediaType: string }
  | { readonly kind: 'note'; readonly omission: Omission };

const MIB = 1024 * 1024;
/** Maximum base64 of all files in a request. Gemini accepts requests of 20 MB. */
export const FILES_MAXIMUM_LENGTH = 16 * MIB;
const CLAUDE_MAXIMUM_SIDE = 8000;
/** OpenAI's limit of 30,000 patches. */
const MAXIMUM_PIXELS = 30_000 * 32 * 32;
/** Providers whose results are only text, as in Chat Completions. Gemini's own API on Vertex also has the suffix `.chat`. */
const TEXT_RESULTS = /^(?!google\.vertex).*\.chat$|^(?:openrouter|ollama)\b/;

export function chooseDelivery({ name, provider }: Reader, file: ResultFile): Delivery {
  const kind = TEXT_RESULTS.test(provider) ? 'inMessage' : 'inResult';
  const asGiven: Delivery = { kind, mediaType: file.mediaType };
  const input = inputKindOf(file.mediaType);
  const inputs = modelFacts(name)?.inputs;
  if (kind === 'inResult' && !file.mediaType.startsWith('image')) return asGiven;
  // The author of a tool has chosen to send this picture, and the model may be newer than our table.
  if (kind === 'inResult' && inputs === undefined && !file.isFromMcp) return asGiven;
  if ((input !== 'image' && input !== 'pdf') || !inputs?.includes(input)) return omit('unreadable');
  if (measureBase64(file.data) > findMaximumLength(name)) return omit('tooLarge');
  if (input === 'pdf') return asGiven;
  if (isMadeBy('google', name) && /^image\/hei[cf]$/.test(file.mediaType)) return asGiven;
  const header = base64ImageHeader(file.data);
  if (header === undefined) return omit('damaged');
  if (isMadeBy('google', name) && header.mediaType === 'image/gif') return omit('unreadable');
  return hasTooManyPixels(name, header) ? omit('tooLarge') : { kind, mediaType: header.mediaType };
}

function omit(omission: Omission): Delivery {
  return { kind: 'note', omission };
}

/** Other hosts of Claude accept less than Anthropic does. */
function findMaximumLength(name: string): number {
  if (name.startsWith('anthropic/')) return 10 * MIB;
  return isMadeBy('anthropic', name) ? 5 * MIB : FILES_MAXIMUM_LENGTH;
}

function hasTooManyPixels(name: string, { width, height }: ImageHeader): boolean {
  if (isMadeBy('anthropic', name)) return Math.max(width, height) > CLAUDE_MAXIMUM_SIDE;
  return width * height > MAXIMUM_PIXELS;
}

function isMadeBy(maker: string, name: string): boolean {
  return baseModel(name).name.startsWith(`${maker}/`);
}
