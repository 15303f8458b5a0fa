/** Keeps stubs from the code of tools, which may store its `messages` or send them to a model. */
import type { ModelMessage } from 'ai';
import { parseStub } from '../../storage/transcript/picture-stub';
import { describeOmission } from './picture-texts';
import { readPictureData } from './result-files';

/** Returns the options for a function of a tool, with a note in place of each stub in their `messages`. */
export function omitStubs<Options extends { readonly messages?: readonly ModelMessage[] }>(
  options: Options,
): Options {
  const { messages = [] } = options;
  return messages.some(hasStub) ? { ...options, messages: messages.map(withNotes) } : options;
}

function hasStub(message: ModelMessage): boolean {
  return withNotes(message) !== message;
}

/** A message without a stub stays the same object. */
function withNotes(message: ModelMessage): ModelMessage {
  if (message.role !== 'tool') return message;
  let isChanged = false;
  const content = message.content.map((result) => {
    if (result.type !== 'tool-result' || result.output.type !== 'content') return result;
    const value = result.output.value.map((part) => {
      const stub = parseStub(readPictureData(part) ?? '');
      if (stub === undefined) return part;
      isChanged = true;
      return { type: 'text', text: describeOmission(stub.header.mediaType, 'tooMany') } as const;
    });
    return { ...result, output: { ...result.output, value } };
  });
  return isChanged ? { ...message, content } : message;
}
