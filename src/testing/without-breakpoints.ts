/** Restores the body that a request would have without prompt caching. */
import { isRecord } from '../core/values/json';

type Fields = Readonly<Record<string, unknown>>;

/**
 * Removes the cache fields of the request and of its blocks, and joins the instructions that were split at a breakpoint.
 * The fields of tools remain, because only users set them.
 */
export function withoutBreakpoints(body: Fields): Fields {
  const { cache_control: _control, prompt_cache_options: options, ...rest } = body;
  const { mode: _mode, ...otherOptions } = isRecord(options) ? options : {};
  const restored: Record<string, unknown> = rest;
  if (Object.keys(otherOptions).length > 0) restored['prompt_cache_options'] = otherOptions;
  if (Array.isArray(body['system'])) restored['system'] = joinSplit(body['system'], 'text').map(unmark);
  for (const field of ['messages', 'input']) {
    const messages = body[field];
    if (Array.isArray(messages))
      restored[field] = joinSplit(messages, 'content').map(unmark).map(restoreMessage);
  }
  return restored;
}

/** Joins marked instructions with the next ones, if those start with the empty line at which they were split. */
function joinSplit(items: readonly unknown[], field: 'text' | 'content'): readonly unknown[] {
  const index = items.findIndex((item, at) => {
    const next = items[at + 1];
    return isMarkedInstruction(item) && isInstruction(next) && readText(next).startsWith('\n\n');
  });
  if (index < 0) return items;
  const text = readText(items[index]) + readText(items[index + 1]);
  return items.toSpliced(index, 2, { ...(items[index] as Fields), [field]: text });
}

function restoreMessage(message: unknown): unknown {
  if (!isRecord(message) || !Array.isArray(message['content'])) return message;
  const parts: readonly unknown[] = message['content'];
  if (!parts.some(isMarked)) return message;
  // These roles have a string unless a breakpoint needs a list.
  const isString = parts.length === 1 && (isInstruction(message) || message['role'] === 'tool');
  return { ...message, content: isString ? readText(message) : parts.map(unmark) };
}

/** Returns true for a block of Anthropic's `system`, and for a system message of OpenAI's APIs. */
function isInstruction(item: unknown): item is Fields {
  return (
    isRecord(item) && (item['role'] === 'system' || item['role'] === 'developer' || item['type'] === 'text')
  );
}

function isMarkedInstruction(item: unknown): boolean {
  return isInstruction(item) && [item, item['content']].flat().some(isMarked);
}

function isMarked(block: unknown): boolean {
  return isRecord(block) && ('cache_control' in block || 'prompt_cache_breakpoint' in block);
}

function unmark(block: unknown): unknown {
  if (!isRecord(block)) return block;
  const { cache_control: _control, prompt_cache_breakpoint: _breakpoint, ...rest } = block;
  return rest;
}

function readText(item: unknown): string {
  if (Array.isArray(item)) return item.map(readText).join('');
  if (isRecord(item)) return readText(item['text'] ?? item['content']);
  return typeof item === 'string' ? item : '';
}
