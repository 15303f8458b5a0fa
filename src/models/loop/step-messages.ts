/**
 * Words the errors of tool calls in Cadre's own loop. The AI SDK would put the names of their classes first, and shorten
 * an invalid input. Transcripts, keys of calls and cassettes contain these texts, so they must not follow the SDK.
 */
import type { ModelMessage } from 'ai';
import { aiSdk } from '../ai-sdk';
import type { Answer } from './conversation-options';

/** Returns the messages that `step` has added. Returns the SDK's own list if no call has failed. */
export function listStepMessages({ content, response }: Answer): ModelMessage[] {
  const failed = content
    .filter((part) => part.type === 'tool-error')
    .filter((part) => !part.providerExecuted);
  if (failed.length === 0) return response.messages;
  const invalid = content.flatMap((part) => (part.type === 'tool-call' && part.invalid ? [part.error] : []));
  // Some servers give several calls one id, so the SDK's text identifies an error.
  const errors = [...invalid, ...failed.map(({ error }) => error)].filter((error) => Error.isError(error));
  const texts = new Map(errors.map((error) => [String(error), describeError(error)]));
  return response.messages.map((message) => {
    if (message.role !== 'tool') return message;
    const parts = message.content.map((part) => {
      if (part.type !== 'tool-result' || part.output.type !== 'error-text') return part;
      const { output } = part;
      const hasFailed = failed.some(({ toolCallId }) => toolCallId === part.toolCallId);
      return hasFailed
        ? { ...part, output: { ...output, value: texts.get(output.value) ?? output.value } }
        : part;
    });
    return { ...message, content: parts };
  });
}

function describeError(error: unknown): string {
  const { InvalidToolInputError, JSONParseError, TypeValidationError } = aiSdk();
  if (InvalidToolInputError.isInstance(error))
    return `Invalid input for tool ${error.toolName}: ${describeError(error.cause)}`;
  if (TypeValidationError.isInstance(error))
    return `Type validation failed: Value: ${JSON.stringify(error.value)}.\nError message: ${describeError(error.cause)}`;
  if (JSONParseError.isInstance(error))
    return `JSON parsing failed: Text: ${error.text}.\nError message: ${describeError(error.cause)}`;
  if (Error.isError(error)) return error.message;
  return typeof error === 'string' ? error : JSON.stringify(error);
}
