/**
 * A call without a place in a transcript is found by the hash of its request. AI SDK 6 and 7 make different requests
 * from the same program, so this file converts those of version 7.
 */
import type { LanguageModelV3CallOptions, LanguageModelV3Message } from '@ai-sdk/provider';
import type { PromptMessage } from '../../core/prompts/prompt-message';
import { removeErrorNames } from '../../core/text/error-names';
import { valueAt } from '../../core/values/json';
import { convertMessageFiles } from './convert-files';

type Request = LanguageModelV3CallOptions;

/** Returns a request of Cadre's own loop in the form in which it is recorded. */
export function toRecordedForm({ toolChoice, ...request }: Request): Request {
  const prompt = request.prompt.map(convertMessageFiles) as Request['prompt'];
  // AI SDK 7 also sends a choice if there are no tools.
  return { ...request, prompt, ...(request.tools && toolChoice && { toolChoice }) };
}

/**
 * Returns the requests that a user's loop may have made on AI SDK 6. In that version, a tool could return a picture in a
 * part for pictures or in one for files. `sent`: the stored prompt of a call that may be this one.
 */
export function listVersion6Requests(request: Request, sent: readonly PromptMessage[] = []): Request[] {
  const converted = toRecordedForm(request);
  const withFileParts = converted.prompt.map((message, index) =>
    message.role === 'tool' ? (request.prompt[index] ?? message) : message,
  );
  return [converted.prompt, withFileParts].map((prompt) => ({
    ...converted,
    prompt: prompt.map((message, index) => withEarlierErrors(message, sent[index])),
  }));
}

/** Returns the stored prompts that can make a difference for {@link listVersion6Requests}. */
export function selectPrompts(
  request: Request,
  prompts: readonly (readonly PromptMessage[])[],
): (readonly PromptMessage[])[] {
  const hasError = ({ content }: PromptMessage): boolean => content.some((part) => 'failed' in part);
  return prompts.filter((prompt) => prompt.length === request.prompt.length && prompt.some(hasError));
}

function withEarlierErrors(
  message: LanguageModelV3Message,
  sent: PromptMessage | undefined,
): LanguageModelV3Message {
  if (message.role !== 'tool') return message;
  const content = message.content.map((part) => {
    if (part.type !== 'tool-result' || part.output.type !== 'error-text') return part;
    const { value } = part.output;
    const stored = sent?.content.find((one) => one.type === 'tool-result' && one.id === part.toolCallId);
    const earlier = valueAt(stored, ['output']);
    // Version 7 adds the name of the error's class. It also shortens the text of its own errors.
    const isSameError = typeof earlier === 'string' && (value.includes(earlier) || value.startsWith('AI_'));
    return { ...part, output: { ...part.output, value: isSameError ? earlier : removeErrorNames(value) } };
  });
  return { ...message, content };
}
