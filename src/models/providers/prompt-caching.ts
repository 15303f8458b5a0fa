/**
 * Decides which prefixes of a prompt the provider caches. Claude, and GPT from 5.6 on, reuse only a prefix that has
 * ended at a breakpoint, and charge extra for writing it. The request is changed only when it is sent, so caching is
 * not part of a record's key.
 *
 * 1. Fixed instructions always get a breakpoint. Computed ones get it if they are likely to be sent again.
 * 2. The conversation gets breakpoints only if a later call is likely to continue it.
 * 3. A request with the user's own breakpoints stays as it is.
 */
import type { LanguageModelV3, LanguageModelV3CallOptions, LanguageModelV3Prompt } from '@ai-sdk/provider';
import { valueAt } from '../../core/values/json';
import { digest } from '../../util/digest';
import { LAST_CALL_RULE } from '../loop/instructions';
import type { Ask } from '../output/answer-tool';
import { addOptions, findCacheFormat, withoutCacheControl } from './cache-breakpoints';
import { readErrorText } from './history-repairs';
import { splitInstructions } from './split-instructions';

type Request = LanguageModelV3CallOptions;

/** Facts about the reuse of a prompt that the request does not show. */
export interface PromptReuse {
  /** The agent's instructions, if no function has made them. */
  readonly fixedInstructions?: string | undefined;
  /** True in a chat, whose next turn continues this request. */
  readonly isChat?: boolean;
  /** True if middleware gets the prompt. It may expect the instructions in one message. */
  readonly hasMiddleware?: boolean | undefined;
}

/** Models whose server has refused the cache fields, as some proxies do. */
const refusing = new WeakSet<LanguageModelV3>();
/** Matches refusals of the breakpoints in one request, by a server that accepts them in others. */
const MISPLACED = /maximum of \d+ blocks|cannot be (?:set for|combined)|must not come after|same ttl/i;

/** Wraps `ask`: adds breakpoints, unless the server of `model` refuses them. `name` is its `provider/model`. */
export function withPromptCaching(model: LanguageModelV3, name: string, ask: Ask, reuse?: PromptReuse): Ask {
  return async (given) => {
    const isOff = given.providerOptions?.['anthropic']?.['cacheControl'] === false;
    // Anthropic's package accepts only an object.
    const request = isOff ? withoutCacheControl(given) : given;
    const marked =
      isOff || refusing.has(model) ? request : addBreakpoints(request, model.provider, name, reuse);
    try {
      return await ask(marked);
    } catch (error) {
      if (marked === request || !refusesCaching(error)) throw error;
      const answer = await ask(request);
      if (!MISPLACED.test(readErrorText(error))) refusing.add(model);
      return answer;
    }
  };
}

function addBreakpoints(given: Request, provider: string, name: string, reuse: PromptReuse = {}): Request {
  const format = findCacheFormat(given, provider, name);
  if (format === undefined) return given;
  const isContinued = willBeContinued(given, reuse);
  const request = addOptions(format.request, isContinued ? format.continuedOptions : format.finalOptions);
  const { prompt, shared } = splitInstructions(request.prompt, reuse.hasMiddleware);
  const cached = isContinued || format.isRequested ? shared.length : countRepeated(shared, reuse);
  if (!isContinued && cached === 0) return request;
  const ends = isContinued ? listConversationEnds(prompt) : [];
  const marked = prompt.map((message, index) => {
    if (message.role === 'assistant' || message.content === '') return message;
    // The first system message is the most likely to stay the same.
    if (message.role === 'system' && index < cached && (index === 0 || index === cached - 1))
      return addOptions(message, format.instructionOptions);
    return ends.includes(index) ? addOptions(message, format.messageOptions) : message;
  });
  return { ...request, prompt: marked };
}

/** Returns true in a tool loop or a conversation. The last call of a tool loop has no tools, so no other call shares its prefix. */
function willBeContinued(
  { tools = [], prompt, providerOptions = {} }: Request,
  { isChat }: PromptReuse,
): boolean {
  if (tools.length > 0) return true;
  if (prompt.some(({ role, content }) => role === 'system' && content.includes(LAST_CALL_RULE))) return false;
  if (prompt.at(-1)?.role === 'tool') return false;
  const hasStoredHistory = Object.values(providerOptions).some(
    (options) => options?.['previousResponseId'] ?? options?.['conversation'],
  );
  return isChat === true || hasStoredHistory || prompt.some(({ role }) => role === 'assistant');
}

/**
 * Returns the indexes of the messages that end the previous request and this one. Anthropic searches only 20 blocks
 * before a breakpoint, so it could miss the previous request after many parallel tool calls.
 */
function listConversationEnds(prompt: LanguageModelV3Prompt): number[] {
  return [prompt.findLastIndex(({ role }) => role === 'assistant') - 1, prompt.length - 1];
}

/** Hashes of the computed instructions that this process has sent. */
const sentInstructions = new Set<string>();
const SENT_INSTRUCTIONS_KEPT = 10_000;

/**
 * Counts the first messages of the instructions that are likely to be sent again: fixed ones, and computed ones from
 * their second use. Those may differ in each call.
 */
function countRepeated(shared: readonly string[], { fixedInstructions }: PromptReuse): number {
  const isFixed = fixedInstructions !== undefined && shared[0]?.startsWith(fixedInstructions) === true;
  const repeated = shared.map(
    (_text, index) => (index === 0 && isFixed) || noteSent(shared.slice(0, index + 1).join('\0')),
  );
  return repeated.lastIndexOf(true) + 1;
}

/** Returns true if this process has sent these instructions before. */
function noteSent(instructions: string): boolean {
  const hash = digest(instructions);
  if (sentInstructions.has(hash)) return true;
  if (sentInstructions.size >= SENT_INSTRUCTIONS_KEPT) sentInstructions.clear();
  sentInstructions.add(hash);
  return false;
}

function refusesCaching(error: unknown): boolean {
  const status = valueAt(error, ['statusCode']);
  const text = readErrorText(error);
  if ((status !== 400 && status !== 422) || text.includes('cassette_miss')) return false;
  return /prompt.?cach|cache.?(?:control|point)/i.test(text);
}
