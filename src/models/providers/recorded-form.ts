/**
 * A call without a place in a transcript is found by the hash of its request. AI SDK 6 and 7 make different requests
 * from the same program, so this file converts those of version 7.
 */
import type { LanguageModelV3CallOptions, LanguageModelV3Message } from '@ai-sdk/provider';
import { removeErrorNames } from '../../core/text/error-names';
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
 * part for pictures or in one for files.
 */
export function listVersion6Requests(request: Request): Request[] {
  const converted = toRecordedForm(request);
  const withFileParts = converted.prompt.map((message, index) =>
    message.role === 'tool' ? (request.prompt[index] ?? message) : message,
  );
  return [converted.prompt, withFileParts].map((prompt) => ({
    ...converted,
    prompt: prompt.map(withoutErrorNames),
  }));
}

function withoutErrorNames(message: LanguageModelV3Message): LanguageModelV3Message {
  if (message.role !== 'tool') return message;
  const content = message.content.map((part) =>
    part.type === 'tool-result' && part.output.type === 'error-text'
      ? { ...part, output: { ...part.output, value: removeErrorNames(part.output.value) } }
      : part,
  );
  return { ...message, content };
}
