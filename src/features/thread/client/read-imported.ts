/** Checks the UI messages of an import, and ends their unfinished parts. */
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { isRecord } from '../../../core/values/json';
import { hasEnded } from '../../../core/streams/ui-part';
import { UNFINISHED_TOOL } from '../../../core/thread/message';
import { hashOf } from '../../../core/thread/turn';
import { type PagePart, withoutReserved } from '../../../core/thread/user-message';
import { refuseVersion4, warnOfDropped } from './dropped-fields';
import { validId } from './thread-client';

export interface ImportedMessage {
  readonly id: string;
  readonly role: 'user' | 'assistant';
  readonly metadata: unknown;
  readonly parts: readonly PagePart[];
}

const MESSAGES_MAXIMUM = 10_000;
const BYTES_MAXIMUM = 64 * 1024 * 1024;

/** Throws InputInvalid and InputTooLarge. */
export function readImported(given: unknown): ImportedMessage[] {
  if (!Array.isArray(given)) throw inputInvalid('`messages`', 'a list of UI messages', given);
  const json = toJson(given);
  const bytes = Buffer.byteLength(json);
  if (given.length > MESSAGES_MAXIMUM || bytes > BYTES_MAXIMUM)
    throw new CadreError(
      'InputTooLarge',
      `Expected \`messages\` to have up to ${MESSAGES_MAXIMUM} messages and ${BYTES_MAXIMUM} bytes as JSON, got ${given.length} and ${bytes}. Append them in several calls`,
    );
  const ids = new Set<string>();
  let previous = '';
  const parsed = JSON.parse(json) as Record<string, unknown>[];
  const messages = parsed.map((one, index) => {
    const message = readMessage(one, `messages[${index}]`, previous);
    if (ids.has(message.id))
      throw inputInvalid(`\`messages[${index}].id\``, 'unique in the list', message.id);
    ids.add((previous = message.id));
    return message;
  });
  warnOfDropped(parsed);
  return messages;
}

function toJson(messages: unknown): string {
  try {
    return JSON.stringify(messages);
  } catch (cause) {
    throw new CadreError('InputInvalid', `Expected \`messages\` to be JSON: ${String(cause)}`, { cause });
  }
}

function readMessage(given: unknown, path: string, previous: string): ImportedMessage {
  if (!isRecord(given)) throw inputInvalid(`\`${path}\``, 'a UI message', given);
  const { id, role, parts, metadata } = given;
  if (role !== 'user' && role !== 'assistant')
    throw inputInvalid(
      `\`${path}.role\``,
      '"user" or "assistant" (move system messages to the `instructions` of the agent)',
      role,
    );
  refuseVersion4(given, path);
  if (!Array.isArray(parts))
    throw inputInvalid(`\`${path}.parts\``, 'a list, as in a UIMessage of the AI SDK', parts);
  // A route without `generateMessageId` saves its answers with an empty id.
  const lacksId = id === '' && role === 'assistant' && previous !== '';
  return {
    id: lacksId ? `answer-${hashOf([previous])}` : validId(`\`${path}.id\``, id),
    role,
    metadata: withoutReserved(metadata),
    parts: parts.map((part, index) => readPart(part, `${path}.parts[${index}]`, role)),
  };
}

function readPart(given: unknown, path: string, role: ImportedMessage['role']): PagePart {
  if (!isRecord(given)) throw inputInvalid(`\`${path}\``, 'an object', given);
  const requireText = (field: string): string => {
    const value = given[field];
    if (typeof value !== 'string') throw inputInvalid(`\`${path}.${field}\``, 'a string', value);
    return value;
  };
  const type = requireText('type');
  const part: PagePart = { ...given, type };
  if (role === 'user' && !/^(text$|file$|data-)/.test(type))
    throw inputInvalid(`\`${path}.type\``, "text, file or data-NAME in a user's message", type);
  if (type === 'file') for (const field of ['url', 'mediaType']) requireText(field);
  if (type === 'text' || type === 'reasoning') {
    requireText('text');
    return part['state'] === 'streaming' ? { ...part, state: 'done' } : part;
  }
  if (type === 'dynamic-tool') requireText('toolName');
  else if (!type.startsWith('tool-')) return part;
  requireText('toolCallId');
  const state = requireText('state');
  if (state === 'output-error') requireText('errorText');
  const { approval: _approval, output: _output, preliminary, ...call } = part;
  // JSON drops the output of a tool that returns nothing, and the AI SDK requires the field.
  if (hasEnded({ state, preliminary }))
    return state === 'output-available' ? { output: null, ...part } : part;
  return { input: {}, ...call, state: 'output-error', errorText: UNFINISHED_TOOL };
}
