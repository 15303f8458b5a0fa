/**
 * Keeps the notes that follow a tool's result from a `prepareStep` hook. A hook such as `pruneMessages` keeps tool
 * results only in the last message, so it would remove a result that the model has yet to read.
 */
import type { ModelMessage } from 'ai';
import { NEW_NOTES, WITHDRAWN_NOTES } from '../../core/prompts/board-texts';

/** Calls `hook` without these notes, and appends them to the messages that it returns. */
export async function hideLatestNotes<
  Options extends { readonly messages: ModelMessage[] },
  Result extends { readonly messages?: ModelMessage[] | undefined },
>(options: Options, hook: (options: Options) => Promise<Result>): Promise<Result> {
  const [before, last] = options.messages.slice(-2);
  if (before?.role !== 'tool' || last === undefined || !hasOnlyNotes(last)) return hook(options);
  const result = await hook({ ...options, messages: options.messages.slice(0, -1) });
  return result.messages === undefined ? result : { ...result, messages: [...result.messages, last] };
}

function hasOnlyNotes({ role, content }: ModelMessage): boolean {
  if (role !== 'user' || typeof content !== 'string') return false;
  return [NEW_NOTES, WITHDRAWN_NOTES].some((heading) => content.startsWith(heading));
}
