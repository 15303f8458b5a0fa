/** Removes from a request what the providers of AI SDK 6 cannot send. */
import type { LanguageModelV3, LanguageModelV3FilePart } from '@ai-sdk/provider';
import { isRecord, valueAt } from '../../core/values/json';
import { aiSdk } from '../ai-sdk';
import { withRequests } from './openai-model';
import { withoutProviderParts } from './provider-parts';

/** The calls of the result throw if a request has a reference that the provider's package cannot send. */
export function forVersion6(model: LanguageModelV3): LanguageModelV3 {
  return withRequests(model, (given) => {
    const request = withoutProviderParts(given);
    const prompt = request.prompt.map((message) => {
      if (message.role === 'system' || !message.content.some(({ type }) => type === 'file')) return message;
      const content = message.content.map((part) =>
        part.type === 'file' ? resolveReference(part, model.provider) : part,
      );
      return { ...message, content } as typeof message;
    });
    return { ...request, prompt };
  });
}

/** Only OpenAI's package sends an uploaded picture or PDF. It takes the id in place of the data. */
function resolveReference(part: LanguageModelV3FilePart, provider: string): LanguageModelV3FilePart {
  const reference = valueAt(part.data, ['reference']);
  if (!isRecord(reference)) return part;
  const [name = ''] = provider.split('.');
  const id = reference[name];
  const isSupported = /^(?:image\/|application\/pdf$)/.test(part.mediaType);
  if (typeof id === 'string' && isSupported && /^(?:openai|azure)\.responses$/.test(provider))
    return { ...part, data: id };
  throw new (aiSdk().UnsupportedFunctionalityError)({
    functionality: 'file references',
    message: `Expected the data or URL of a file, got a reference to an upload at ${Object.keys(reference).join(', ')}. Send the data, or use a model object of AI SDK 7`,
  });
}
