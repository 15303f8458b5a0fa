/** Removes reasoning from messages. It is valid only for the provider that made it, and after the same messages. */
import type { SharedV3ProviderOptions } from '@ai-sdk/provider';

interface Holder {
  readonly providerOptions?: SharedV3ProviderOptions | undefined;
}
interface Part extends Holder {
  readonly type: string;
  readonly providerExecuted?: boolean | undefined;
}
/** A message for the AI SDK, or for a provider. */
interface Message extends Holder {
  readonly role: string;
  readonly content: string | readonly Part[];
}

/** Gemini refuses a tool call without a signature. Its documentation names this one for calls of other models. */
export const NO_SIGNATURE = 'skip_thought_signature_validator';

const OF_ONE_PROVIDER: readonly string[] = ['reasoning', 'reasoning-file', 'custom', 'tool-result'];

/** Returns the name without the model: `openai`, or `openrouter/anthropic`. */
export function providerOf(model: string): string {
  return model.slice(0, model.lastIndexOf('/'));
}

/** Returns the message without its reasoning, or nothing if it has no other content. */
export function withoutReasoning<Given extends Message>(message: Given): Given[] {
  if (message.role !== 'assistant' || typeof message.content === 'string') return [message];
  const content = message.content.filter(({ type }) => !type.startsWith('reasoning')).map(withoutDetails);
  return content.length === 0 ? [] : [withoutDetails({ ...message, content })];
}

/**
 * Returns a message for use after a summary. Claude and OpenAI must not get their earlier reasoning there. Others,
 * such as DeepSeek and Gemini, require the reasoning of their tool calls.
 */
export function afterSummary<Given extends Message>(message: Given): Given[] {
  const parts = typeof message.content === 'string' ? [] : message.content;
  const isNeeded = parts.some(({ type }) => type === 'tool-call') && ![message, ...parts].some(isBound);
  return isNeeded ? [message] : withoutReasoning(message);
}

/** Returns true for reasoning of Claude or OpenAI, also through OpenRouter. */
function isBound({ providerOptions = {} }: Holder): boolean {
  return Object.values(providerOptions).some(
    ({ signature, redactedData, itemId, reasoningDetails, reasoning_details }) =>
      (signature ?? redactedData ?? itemId) !== undefined ||
      /"format":"(?:anthropic|openai|azure)/.test(JSON.stringify([reasoningDetails, reasoning_details])),
  );
}

/** Removes OpenRouter's reasoning details, and the ids with which OpenAI looks for the reasoning before an item. */
function withoutDetails<Given extends Holder & { readonly providerExecuted?: boolean | undefined }>(
  holder: Given,
): Given {
  if (holder.providerOptions === undefined) return holder;
  const entries = Object.entries(holder.providerOptions).map(
    ([provider, { reasoningDetails: _ours, reasoning_details: _theirs, itemId, ...rest }]) => [
      provider,
      holder.providerExecuted && itemId !== undefined ? { ...rest, itemId } : rest,
    ],
  );
  return { ...holder, providerOptions: Object.fromEntries(entries) as SharedV3ProviderOptions };
}

/** Returns the messages for `model`. Answers of other providers keep only text, files and our tool calls. */
export function forProviderOf<Given extends Message>(model: string, messages: readonly Given[]): Given[] {
  const provider = providerOf(model);
  const isForeign = ({ providerOptions }: Part): boolean =>
    (providerOptions?.['cadre']?.['by'] ?? provider) !== provider;
  return messages.flatMap((message) => {
    const { role, content } = message;
    if (role !== 'assistant' || typeof content === 'string' || !content.some(isForeign)) return [message];
    const kept = content
      .filter(({ type, providerExecuted }) => !providerExecuted && !OF_ONE_PROVIDER.includes(type))
      .map(({ providerOptions: _foreign, ...part }) =>
        part.type === 'tool-call' && provider === 'google'
          ? { ...part, providerOptions: { google: { thoughtSignature: NO_SIGNATURE } } }
          : part,
      );
    return kept.length === 0 ? [] : [{ role, content: kept } as unknown as Given];
  });
}
