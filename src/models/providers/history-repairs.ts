/**
 * Changes to a conversation that a provider has refused because of its earlier answers. These may come from another
 * provider or account, or from before a summary.
 */
import type {
  LanguageModelV3Message,
  LanguageModelV3Prompt,
  LanguageModelV3ToolCallPart,
  SharedV3ProviderOptions,
} from '@ai-sdk/provider';
import { isRecord } from '../../core/values/json';
import { NO_SIGNATURE, withoutReasoning } from '../../storage/transcript/reasoning';
import { digest } from '../../util/digest';
import { OVERFLOW } from '../call/context-overflow';
import { hasDeliveredFiles, omitRefusedFiles } from '../pictures/deliver-files';

type Message = LanguageModelV3Message;

export interface Repair {
  /** Key that marks the answer to the repaired request. It is stored, so it must not change. */
  readonly mark: string;
  /** Matches the provider's error. */
  readonly refusal: RegExp;
  /** Returns false if the repair cannot help, although `refusal` matches. */
  readonly canHelp?: (prompt: LanguageModelV3Prompt, error: unknown) => boolean;
  /** `since`: index of the first message that was made after the last refusal. */
  readonly apply: (prompt: LanguageModelV3Prompt, since: number) => LanguageModelV3Prompt;
}

/** Claude binds reasoning to the start of the conversation. OpenAI and Gemini bind it to an account or host. */
export const DROP_REASONING: Repair = {
  mark: 'reasoningDropped',
  refusal:
    /invalid \W*signature\W* in \W*(redacted_)?thinking|bound to a different conversation|invalid_encrypted_content|encrypted content .*could not be|thought.signature is not valid|corrupted thought.signature/i,
  apply: changeEarlier((message) => withoutReasoning(message).map(withoutSignatures)),
};

/** OpenAI deletes stored answers after 30 days. */
export const DROP_STORED_ITEMS: Repair = {
  mark: 'itemsDropped',
  refusal: /item with id \S+ not found|without its required \W*reasoning/i,
  apply: changeEarlier((message) => withoutProviderTools(message).flatMap(withoutReasoning)),
};

/** DeepSeek and Kimi require reasoning with each tool call. */
export const ADD_REASONING: Repair = {
  mark: 'reasoningAdded',
  refusal: /reasoning.content.*(must be passed back|is missing)|missing \W*reasoning_content/i,
  apply: (prompt) => prompt.map(withSomeReasoning),
};

/** A picture may be damaged after its header, and a proxy may accept no pictures or only small requests. */
export const DROP_PICTURES: Repair = {
  mark: 'picturesDropped',
  refusal: new RegExp(`image|\\bpdf\\b|too.(?:large|big)|payload size|${OVERFLOW.source}`, 'i'),
  canHelp: (prompt, error) => hasDeliveredFiles(prompt) && isRefusedContent(error),
  apply: changeEarlier((message) => [omitRefusedFiles(message)]),
};

/** Repairs are applied in this order. The first one that matches an error is used. */
export const REPAIRS: readonly Repair[] = [
  DROP_REASONING,
  DROP_STORED_ITEMS,
  ADD_REASONING,
  // Gemini requires a signature with each tool call. OpenRouter reads it from its reasoning details.
  {
    mark: 'detailsAdded',
    refusal: /missing a \W*thought.signature.*provider_name|require OpenRouter reasoning details/i,
    apply: (prompt) => prompt.map(withSomeDetails),
  },
  {
    mark: 'signaturesAdded',
    refusal: /missing a \W*thought.signature/i,
    apply: (prompt) =>
      prompt.map((message) => replaceSignatures(message, (call) => signatureOf(call) === undefined)),
  },
  // Mistral accepts only nine letters or digits as the id of a tool call.
  {
    mark: 'idsShortened',
    refusal: /tool call id .*length of 9/i,
    apply: (prompt) => withIds(prompt, /^[a-z\d]{9}$/i),
  },
  // Mistral refuses a user's message after a tool's result, such as a note or a correction.
  {
    mark: 'answersAdded',
    refusal: /unexpected role \W*user\W* after role \W*tool/i,
    apply: withAnswersAfterTools,
  },
  // Claude refuses repeated ids and punctuation, and OpenAI refuses long ids.
  {
    mark: 'idsReplaced',
    refusal:
      /(tool_?use|call|calls\S*)\W?[._ ]?ids?\b.*(pattern|unique|too long|constraint)|duplicate.*(call|tool_?use).?id/i,
    apply: (prompt) => withIds(prompt, /^[\w-]{1,40}$/),
  },
  DROP_PICTURES,
];

/** Some servers quote the whole request in an error. */
const ERROR_MAXIMUM_LENGTH = 4000;

/** Returns the text to search for a refusal. Gateways repeat it in the body, or in an error event of the stream. */
export function readErrorText(error: unknown): string {
  if (!isRecord(error)) return '';
  return JSON.stringify([error['message'], error['responseBody'], error['data']]).slice(
    0,
    ERROR_MAXIMUM_LENGTH,
  );
}

/** Returns false for an outage, for a rate limit, and for a cassette that lacks the request. */
function isRefusedContent(error: unknown): boolean {
  if (!isRecord(error) || String(error['responseBody']).includes('cassette_miss')) return false;
  return [400, 404, 413, 415, 422].includes(Number(error['statusCode']));
}

function changeEarlier(change: (message: Message) => Message[]): Repair['apply'] {
  return (prompt, since) => [...prompt.slice(0, since).flatMap(change), ...prompt.slice(since)];
}

/** Removes the calls, results and approvals of tools that the provider has run. */
function withoutProviderTools(message: Message): Message[] {
  if (message.role === 'tool') {
    const content = message.content.filter(({ type }) => type === 'tool-result');
    return content.length === 0 ? [] : [{ ...message, content }];
  }
  if (message.role !== 'assistant') return [message];
  const content = message.content.filter((part) =>
    part.type === 'tool-call' ? !part.providerExecuted : part.type !== 'tool-result',
  );
  return [{ ...message, content }];
}

function withAnswersAfterTools(prompt: LanguageModelV3Prompt): LanguageModelV3Prompt {
  const answer: Message = {
    role: 'assistant',
    content: [{ type: 'text', text: 'I have read the results.' }],
  };
  return prompt.flatMap((message, index) =>
    message.role === 'user' && prompt[index - 1]?.role === 'tool' ? [answer, message] : [message],
  );
}

/** Some of these models refuse empty reasoning, so the placeholder is a space. */
function withSomeReasoning(message: Message): Message {
  if (message.role !== 'assistant') return message;
  if (message.content.some((part) => part.type === 'reasoning' && part.text !== '')) return message;
  return { ...message, content: [{ type: 'reasoning', text: ' ' }, ...message.content] };
}

function withSomeDetails(message: Message): Message {
  if (message.role !== 'assistant' || JSON.stringify(message).includes('"reasoning.encrypted"'))
    return message;
  const first = message.content.find((part) => part.type === 'tool-call');
  const details = [
    {
      type: 'reasoning.encrypted',
      data: NO_SIGNATURE,
      id: first?.toolCallId,
      format: 'google-gemini-v1',
      index: 0,
    },
  ];
  // The second key is for OpenRouter's own package.
  const options = { cadre: { reasoningDetails: details }, openrouter: { reasoning_details: details } };
  return setCallOptions(message, (call) => call === first, options);
}

function withoutSignatures(message: Message): Message {
  return replaceSignatures(message, (call) => signatureOf(call) !== undefined);
}

function replaceSignatures(
  message: Message,
  isChosen: (call: LanguageModelV3ToolCallPart) => boolean,
): Message {
  const placeholder = { thoughtSignature: NO_SIGNATURE };
  return setCallOptions(message, isChosen, { google: placeholder, vertex: placeholder });
}

/** Returns Gemini's signature of a tool call. Its key depends on the provider. */
function signatureOf({ providerOptions = {} }: LanguageModelV3ToolCallPart): string | undefined {
  return Object.values(providerOptions)
    .map(({ thoughtSignature }) => thoughtSignature)
    .find((signature) => typeof signature === 'string');
}

function setCallOptions(
  message: Message,
  isChosen: (call: LanguageModelV3ToolCallPart) => boolean,
  providerOptions: SharedV3ProviderOptions,
): Message {
  if (message.role !== 'assistant') return message;
  const content = message.content.map((part) =>
    part.type === 'tool-call' && isChosen(part) ? { ...part, providerOptions } : part,
  );
  return { ...message, content };
}

/** Replaces the ids that are repeated or not `valid`. A call gets the same id in each request, so caches stay valid. */
function withIds(prompt: LanguageModelV3Prompt, valid: RegExp): LanguageModelV3Prompt {
  const counts = new Map<string, number>();
  const withId = <Part extends { readonly type: string }>(part: Part): Part => {
    if (!('toolCallId' in part)) return part;
    const id = String(part.toolCallId);
    const repeats = counts.get(`${part.type} ${id}`) ?? 0;
    counts.set(`${part.type} ${id}`, repeats + 1);
    return repeats === 0 && valid.test(id) ? part : { ...part, toolCallId: digest(`${repeats} ${id}`, 9) };
  };
  return prompt.map((message) =>
    message.role === 'system' ? message : ({ ...message, content: message.content.map(withId) } as Message),
  );
}
