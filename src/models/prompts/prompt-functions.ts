/**
 * Runs the functions `instructions` and `prompt` of a model agent.
 *
 * 1. A function runs in every attempt, so that its own recorded calls keep their order.
 * 2. Its first result is recorded, and later attempts use that one until its code changes. Otherwise a timestamp
 *    in the instructions would make each attempt lose the provider's cache.
 */
import { isArrayBuffer, isUint8Array } from 'node:util/types';
import type { FilePart, ImagePart, ModelMessage, TextPart } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import { readAttemptState } from '../../activities/attempt/attempt-state';
import { CadreError } from '../../core/errors/failures';
import type { StoredFile } from '../../core/values/stored-file';
import { isRecord, shownJson } from '../../core/values/json';
import { aiSdk } from '../ai-sdk';
import { type MessageWithFiles, withEmptyFiles } from './file-parts';
import { convertMessageFiles, convertPart } from '../providers/convert-files';

/** Context of the functions `instructions` and `prompt`. They cannot call other agents. */
export type PromptContext = Omit<AgentContext, 'call'>;

/** Text, the parts of one user message, or messages with roles, in the formats of the AI SDK. A `file()` is a part. */
export type Prompt =
  | string
  | readonly (TextPart | ImagePart | FilePart | StoredFile)[]
  | readonly (ModelMessage | MessageWithFiles)[];

/** The results of `prompt` that `modelAgent` accepts. Programs also read the exported options, so those keep {@link Prompt}. */
export type AcceptedPrompt = Prompt | OtherSdkPrompt;

/** A prompt that has the types of another version of the AI SDK than Cadre's. */
type OtherSdkPrompt =
  | readonly (OtherSdkUserPart | StoredFile)[]
  | readonly {
      readonly role: 'system' | 'user' | 'assistant' | 'tool';
      readonly content: string | readonly (OtherSdkUserPart | OtherSdkAnswerPart | StoredFile)[];
    }[];

type OtherSdkUserPart =
  | { readonly type: 'text'; readonly text: string }
  | { readonly type: 'image'; readonly image: string | object }
  | { readonly type: 'file'; readonly mediaType: string; readonly data: string | object };

type OtherSdkAnswerPart =
  | { readonly type: 'reasoning'; readonly text: string }
  | { readonly type: 'tool-call' | 'tool-result'; readonly toolCallId: string; readonly toolName: string }
  | { readonly type: 'custom' | 'reasoning-file' | 'tool-approval-request' | 'tool-approval-response' };

/** Makes a prompt from the input of a step. */
export type PromptFunction<Input, Result = Prompt, Added = unknown> = (
  input: Input,
  context: PromptContext & Added,
) => Result | Promise<Result>;

/** A data part of a user's message, in the format of the AI SDK's UI messages. */
export interface DataPart {
  readonly type: `data-${string}`;
  readonly id?: string;
  readonly data: unknown;
}

/** The function `prompt` of a model agent. */
export type MessageFunction<Input, Result = AcceptedPrompt, Added = unknown> = (
  input: Input,
  context: PromptContext &
    Added & {
      /**
       * The data parts of the user's message, in their order. Empty outside a thread. They come from the browser, so
       * check them with a schema, and never take a right or an identity from them.
       */
      readonly dataParts?: readonly DataPart[];
    },
) => Result | Promise<Result>;

const ALLOWS_SYSTEM = Symbol.for('cadre.allowsSystem');

/** Returns a copy of `make` that may return system messages. It has the same source, which identifies its record. */
export function allowSystemMessages<Input>(make: MessageFunction<Input>): MessageFunction<Input> {
  return Object.assign(make.bind(undefined), { [ALLOWS_SYSTEM]: true, toString: () => String(make) });
}

/** Returns the fields that identify the recorded result of the function `field`. */
export function identifyResult(
  agent: string,
  field: string,
  make: (...given: never[]) => unknown,
  input: unknown,
): { readonly kind: 'tool'; readonly name: string; readonly request: unknown } {
  const request = { source: String(make), input: JSON.stringify(input, asJson) ?? null };
  return { kind: 'tool', name: `${agent}: ${field}`, request };
}

export class PromptFunctions<Input> {
  constructor(
    private readonly agent: string,
    private readonly input: Input,
    private readonly context: AgentContext,
  ) {}

  /** Returns the system prompt. Throws ConfigInvalid if the function returns no text. */
  instructions(make: PromptFunction<Input, string>): Promise<string> {
    return this.firstResult('instructions', make, {}, (result) => {
      if (typeof result === 'string' && result.trim() !== '') return result;
      throw this.invalid('instructions', 'a non-empty string', result);
    });
  }

  /**
   * Returns the first messages of the conversation. Throws ConfigInvalid for an invalid result.
   * `mayBeEmpty`: true if the user's message has no text. An empty result then gives no messages.
   */
  messages(
    make: MessageFunction<Input>,
    dataParts: readonly DataPart[] = [],
    { mayBeEmpty = false } = {},
  ): Promise<ModelMessage[]> {
    return this.firstResult('prompt', make, { dataParts }, (result) =>
      mayBeEmpty && isEmpty(result) ? [] : this.readMessages(result, ALLOWS_SYSTEM in make),
    );
  }

  /** Like {@link messages}, but not recorded as a call: an import has thousands, and the thread's blocks keep them. */
  async importedMessages(
    make: MessageFunction<Input>,
    dataParts: readonly DataPart[],
    { mayBeEmpty }: { readonly mayBeEmpty: boolean },
  ): Promise<ModelMessage[]> {
    const { call: _call, ...context } = this.context;
    const result = await make(this.input, { ...context, dataParts });
    if (mayBeEmpty && isEmpty(result)) return [];
    return JSON.parse(
      JSON.stringify(this.readMessages(result, ALLOWS_SYSTEM in make), asJson),
    ) as ModelMessage[];
  }

  /** Notes if a function uses knowledge or the board. The function runs in every attempt, so each one knows that. */
  private watchSharedData<Context extends object>(context: Context): Context {
    const attempt = readAttemptState(this.context);
    return new Proxy(context, {
      get(target, field): unknown {
        if (field === 'knowledge' || field === 'board') attempt.hasPromptedSharedData = true;
        return Reflect.get(target, field);
      },
    });
  }

  private async firstResult<Result, Added extends object>(
    field: string,
    make: (input: Input, context: PromptContext & NoInfer<Added>) => unknown,
    added: Added,
    read: (result: unknown) => Result,
  ): Promise<Result> {
    const { call: _call, ...context } = this.context;
    const result = read(await make(this.input, this.watchSharedData({ ...context, ...added })));
    return context.calls.run({
      ...identifyResult(this.agent, field, make, this.input),
      run: async () => JSON.parse(JSON.stringify(result, asJson)) as Result,
      unpaid: () => true,
      trace: false,
    });
  }

  private readMessages(result: unknown, allowsSystem: boolean): ModelMessage[] {
    if (typeof result === 'string' && result.trim() !== '') return [{ role: 'user', content: result }];
    if (!Array.isArray(result) || result.length === 0)
      throw this.invalid('prompt', 'a non-empty string, list of parts or list of messages', result);
    const hasRoles = result.some((one) => isRecord(one) && 'role' in one);
    const items: unknown[] = result.map(hasRoles ? convertMessageFiles : convertPart);
    for (const [index, one] of items.entries()) {
      const expected = hasRoles ? expectedMessage(one, allowsSystem) : expectedPart(one);
      if (expected !== undefined) throw this.invalid('prompt', `${expected} at index ${index}`, one);
    }
    return (hasRoles ? items : [{ role: 'user', content: items }]) as ModelMessage[];
  }

  private invalid(field: string, expected: string, got: unknown): CadreError {
    return new CadreError(
      'ConfigInvalid',
      `Expected \`${field}\` of agent "${this.agent}" to return ${expected}, got ${shownJson(got)}`,
    );
  }
}

function isEmpty(result: unknown): boolean {
  return typeof result === 'string' ? result.trim() === '' : Array.isArray(result) && result.length === 0;
}

/** Returns a description of a valid part, or undefined if `part` is one. */
function expectedPart(part: unknown): string | undefined {
  const isValid = parseMessage({ role: 'user', content: [part] }) !== undefined;
  return isValid ? undefined : "a text, image or file part, such as { type: 'text', text },";
}

/** Returns a description of a valid message, or undefined if `message` is one. */
function expectedMessage(message: unknown, allowsSystem: boolean): string | undefined {
  const data = parseMessage(message);
  if (data === undefined) return "a message of the AI SDK, such as { role: 'user', content },";
  if (data.role === 'system' && !allowsSystem) return 'no system message (use `instructions`)';
  // The AI SDK would run the approved tools before the first model call, without the rule on untrusted text.
  const approves = Array.isArray(data.content) && data.content.some(({ type }) => APPROVALS.includes(type));
  return approves ? 'no tool approval (a person answers it in the inbox)' : undefined;
}

function parseMessage(message: unknown): ModelMessage | undefined {
  return aiSdk().modelMessageSchema.safeParse(withEmptyFiles(message)).data;
}

const APPROVALS: readonly string[] = ['tool-approval-request', 'tool-approval-response'];

/** Replacer for `JSON.stringify`. It reads the holder, because `value` of a Buffer is already converted. */
export function asJson(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = this[key];
  if (isArrayBuffer(original)) return Buffer.from(original).toString('base64');
  if (isUint8Array(original)) return Buffer.from(original).toString('base64');
  return typeof value === 'bigint' ? String(value) : value;
}
