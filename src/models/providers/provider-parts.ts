/**
 * The parts of an answer that only version 4 of the model interface has, such as OpenAI's compaction item. They are
 * recorded and sent back unchanged. AI SDK 6 and its providers fail on them.
 */
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';

export function isProviderPart({ type }: { readonly type: string }): boolean {
  return type === 'custom' || type === 'reasoning-file';
}

/** Returns the field `citations` of a text, or of the event that ends it. */
export function pickCitations(part: object): object {
  return 'citations' in part && part.citations !== undefined ? { citations: part.citations } : {};
}

/** Returns the request for a model of AI SDK 6. */
export function withoutProviderParts(request: LanguageModelV3CallOptions): LanguageModelV3CallOptions {
  const prompt = request.prompt.flatMap((message) => {
    if (message.role !== 'assistant' || !message.content.some(isProviderPart)) return [message];
    const content = message.content.filter((part) => !isProviderPart(part));
    return content.length === 0 ? [] : [{ ...message, content }];
  });
  return { ...request, prompt };
}

/** Returns true if AI SDK 7 has made `request`. It passes the setting `reasoning` even if that has no value. */
export function readsProviderParts(request: LanguageModelV3CallOptions): boolean {
  return 'reasoning' in request;
}
