/** Splits the prompt of a request into blocks, and identifies the prefix that ends at each block. */
import { createHash } from 'node:crypto';
import { isRecord } from '../../../core/values/json';
import { filesIn, inputTokensOf } from '../files';
import { listOf, textOf } from '../request';

export type Fields = Readonly<Record<string, unknown>>;

export const LIFETIME_MINUTES = { '5m': 5, '30m': 30, '1h': 60, '12h': 720 } as const;
export type Lifetime = keyof typeof LIFETIME_MINUTES;

/** A tool, a content part, or an item without parts. */
export interface Block {
  readonly fields: Fields;
  /** `tools`, `system`, or the role of the message. Tool results of OpenAI's APIs have the role `tool`. */
  readonly role: string;
  readonly endsMessage: boolean;
}

/** The prompt up to the end of a block. */
export interface Prefix {
  readonly hash: string;
  readonly tokens: number;
}

/** The prefixes that a request looks up and writes, from the shortest to the longest. */
export interface CachePlan {
  readonly lookups: readonly Prefix[];
  readonly writes: readonly (Prefix & { readonly lifetime: Lifetime })[];
  readonly hasFreeWrites?: true;
}

/** Returns the blocks of a request to any of the APIs, in the order of the cache. */
export function listBlocks(body: Fields): Block[] {
  const { tools, system, instructions, messages, input } = body;
  const items = typeof input === 'string' ? [{ role: 'user', content: input }] : listOf(messages ?? input);
  return [
    ...toBlocks(listParts(tools), 'tools'),
    ...toBlocks(listParts(system ?? instructions), 'system'),
    ...items.filter(isRecord).flatMap(listBlocksOfMessage),
  ];
}

/** Returns the prefix of each block. A block matches only if the settings from `listSettings` are also the same. */
export function listPrefixes(
  body: Fields,
  blocks: readonly Block[],
  listSettings: (block: Block) => readonly unknown[],
): Prefix[] {
  const hash = createHash('sha256').update(textOf(body['model']));
  let tokens = 0;
  return blocks.map((block) => {
    const { cache_control: _control, prompt_cache_breakpoint: _breakpoint, ...content } = block.fields;
    const isText = /^(?:input_|output_)?text$/.test(textOf(content['type']));
    const json = JSON.stringify(isText ? { text: content['text'] } : content);
    const { files = [] } = filesIn([content, ...listOf(content['content'])]);
    tokens += inputTokensOf(Buffer.byteLength(json), files);
    hash.update(JSON.stringify([block.role, ...listSettings(block)])).update(json);
    return { hash: hash.copy().digest('hex'), tokens };
  });
}

function listBlocksOfMessage(message: Fields): Block[] {
  const { role, type, content, output, tool_calls: calls } = message;
  if (type === 'function_call_output') return toBlocks(listParts(output), 'tool');
  if (role === undefined) return toBlocks([message], 'assistant');
  return toBlocks(
    [...listParts(content), ...listParts(calls)],
    role === 'developer' ? 'system' : textOf(role),
  );
}

function listParts(content: unknown): Fields[] {
  return typeof content === 'string' ? [{ type: 'text', text: content }] : listOf(content).filter(isRecord);
}

function toBlocks(parts: readonly Fields[], role: string): Block[] {
  return parts.map((fields, index) => ({ fields, role, endsMessage: index === parts.length - 1 }));
}
