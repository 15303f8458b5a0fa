/** Requests to a model as scripts see them, independent of the provider's format. */
import { isRecord } from '../../core/values/json';

export type WireFormat = 'openai' | 'anthropic';

export interface ScriptedToolCall {
  /** Default in a reply: `call_<call>_<position>`. */
  readonly id?: string;
  readonly name: string;
  /** Input of the tool as JSON value. With `undefined`, a reply of Chat Completions has no `arguments`. */
  readonly input: unknown;
}

/** An image or a document in a message. */
export interface ScriptedFile {
  /** `image/*` for an image that is given by URL. */
  readonly mediaType: string;
  /** Content of the file. Absent if it is given by URL. */
  readonly data?: Uint8Array;
  readonly url?: string;
  /** File name or title. Providers get none for images. */
  readonly name?: string;
}

export interface ScriptedMessage {
  readonly role: 'user' | 'assistant' | 'tool';
  /** Text of the message. For a tool result, the content as it was sent. */
  readonly text: string;
  /** Images and documents, in order. Absent if there are none. */
  readonly files?: readonly ScriptedFile[];
  /** Tool calls of an assistant message, in order. */
  readonly toolCalls: readonly ScriptedToolCall[];
  /** Id of the tool call that a tool result belongs to. */
  readonly answers?: string;
}

export interface ScriptedRequest {
  /** Number of the call on this server, starting at 1. */
  readonly call: number;
  /** Number of the requested answer in its conversation, starting at 1. */
  readonly turn: number;
  readonly format: WireFormat;
  readonly model: string;
  readonly stream: boolean;
  /** All system messages, separated by empty lines. Empty if there are none. */
  readonly system: string;
  readonly messages: readonly ScriptedMessage[];
  /** Tools that the model can call. */
  readonly tools: readonly { readonly name: string; readonly description: string; readonly input: unknown }[];
  /** JSON schema of the requested output. Absent if the request asks for text. */
  readonly outputSchema?: unknown;
  /** Name of the tool that must be called. Absent if the model can choose. */
  readonly mustCall?: string;
  readonly maxOutputTokens?: number;
  readonly temperature?: number;
  /** Size of the request in bytes. */
  readonly bytes: number;
  /** The request as it was sent. */
  readonly body: Readonly<Record<string, unknown>>;
}

/** The part of a request that is parsed from its body. */
export type ParsedRequest = Omit<ScriptedRequest, 'call' | 'turn' | 'format' | 'bytes' | 'body'>;

/** A request that the provider would refuse. */
export class BadRequest extends Error {
  constructor(
    message: string,
    /** Default: status 400, and the message in the usual error body of the API. */
    readonly response: { readonly status?: number; readonly body?: unknown } = {},
  ) {
    super(message);
    this.name = 'BadRequest';
  }
}

/** Tool calls that their results do not follow directly, or a result without a call. */
export interface UnpairedTools {
  readonly kind: 'calls' | 'results';
  readonly ids: readonly string[];
}

export function unpairedTools(messages: readonly ScriptedMessage[]): UnpairedTools | undefined {
  let open = new Set<string>();
  for (const { role, toolCalls, answers = '' } of messages) {
    if (role === 'tool') {
      if (!open.delete(answers)) return { kind: 'results', ids: [answers] };
      continue;
    }
    if (open.size > 0) break;
    open = new Set(toolCalls.map(({ id = '' }) => id));
  }
  return open.size === 0 ? undefined : { kind: 'calls', ids: [...open] };
}

/** Throws BadRequest unless the results of all tool calls follow directly, without any others. */
export function checkToolResults(messages: readonly ScriptedMessage[]): void {
  const { kind, ids = [] } = unpairedTools(messages) ?? {};
  if (kind === 'results') throw new BadRequest(`Tool result "${ids[0]}" answers no call`);
  if (kind === 'calls') throw new BadRequest(`Tool calls without a result: ${ids.join(', ')}`);
}

/** Returns the content parts of all messages and tool results in a request to one of OpenAI's APIs. */
export function partsOf({ input, messages }: ScriptedRequest['body']): Record<string, unknown>[] {
  return listOf(input ?? messages)
    .filter(isRecord)
    .flatMap(({ content, output }) => listOf(content ?? output))
    .filter(isRecord);
}

export function partTypesOf(body: ScriptedRequest['body']): string[] {
  return partsOf(body).map(({ type }) => textOf(type));
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

export function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Returns `{ [name]: value }`, or an empty object if the value is null or undefined. */
export function given<Name extends string, Value>(
  name: Name,
  value: Value | null | undefined,
): { [_ in Name]?: Value } {
  return value === undefined || value === null ? {} : ({ [name]: value } as { [_ in Name]: Value });
}
