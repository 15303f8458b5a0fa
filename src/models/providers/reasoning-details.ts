/**
 * Sends a model's reasoning back with the results of its tool calls, as OpenRouter's `reasoning_details`.
 * Some models continue only if they get it. The AI SDK drops this field, so it is stored with the first tool
 * call until the next request.
 */
import type {
  LanguageModelV3GenerateResult,
  LanguageModelV3Message,
  SharedV3ProviderMetadata,
} from '@ai-sdk/provider';
import type { MetadataExtractor } from '@ai-sdk/openai-compatible';
import { isRecord } from '../../core/values/json';

type Detail = Readonly<Record<string, unknown>>;

/** Reads the reasoning details from whole answers and streams. */
export const reasoningExtractor: MetadataExtractor = {
  extractMetadata: ({ parsedBody }) => Promise.resolve(metadataOf(detailsIn(parsedBody, 'message'))),
  createStreamExtractor: () => {
    let details: readonly Detail[] = [];
    return {
      processChunk: (chunk) => {
        details = detailsIn(chunk, 'delta').reduce(joined, details);
      },
      buildMetadata: () => metadataOf(details),
    };
  },
};

/** Moves the reasoning details of `answer` to its first tool call. */
export function withDetails(answer: LanguageModelV3GenerateResult): LanguageModelV3GenerateResult {
  const { cadre, ...providerMetadata } = answer.providerMetadata ?? {};
  const first = answer.content.findIndex(({ type }) => type === 'tool-call');
  if (cadre?.['reasoningDetails'] === undefined) return answer;
  const content = answer.content.map((part, index) =>
    index === first ? { ...part, providerMetadata: { ...part.providerMetadata, cadre } } : part,
  );
  return { ...answer, content, providerMetadata };
}

/** Moves the reasoning details in a tool call back to `message`. */
export function restoreDetails(message: LanguageModelV3Message): LanguageModelV3Message {
  if (message.role !== 'assistant') return message;
  const carried = message.content.map(
    ({ providerOptions }) => providerOptions?.['cadre']?.['reasoningDetails'],
  );
  const details = carried.find((one) => one !== undefined);
  if (details === undefined) return message;
  const openaiCompatible = { reasoning_details: details };
  return { ...message, providerOptions: { ...message.providerOptions, openaiCompatible } };
}

function detailsIn(sent: unknown, of: 'message' | 'delta'): readonly Detail[] {
  const choices: unknown = isRecord(sent) ? sent['choices'] : undefined;
  const choice: unknown = Array.isArray(choices) ? choices[0] : undefined;
  const said = isRecord(choice) ? choice[of] : undefined;
  const details = isRecord(said) ? said['reasoning_details'] : undefined;
  return Array.isArray(details) ? details.filter(isRecord) : [];
}

/** Joins the parts of a streamed detail, which have the same index and type. */
function joined(details: readonly Detail[], piece: Detail): readonly Detail[] {
  const last = details.at(-1);
  if (last === undefined || last['index'] !== piece['index'] || last['type'] !== piece['type']) {
    return [...details, piece];
  }
  const whole: Record<string, unknown> = { ...last };
  for (const [field, value] of Object.entries(piece)) {
    if (value === null || value === undefined) continue;
    const before = last[field];
    const continues = PIECES.includes(field) && typeof before === 'string' && typeof value === 'string';
    whole[field] = continues ? before + value : value;
  }
  return [...details.slice(0, -1), whole];
}

const PIECES: readonly string[] = ['text', 'summary', 'data'];

function metadataOf(details: readonly Detail[]): SharedV3ProviderMetadata | undefined {
  if (details.length === 0) return undefined;
  return { cadre: { reasoningDetails: details } } as unknown as SharedV3ProviderMetadata;
}
