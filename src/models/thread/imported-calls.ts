/**
 * Shows the imported tool calls of a thread to `prepareStep` as calls and results, so that it treats them like new ones.
 * The calls that it keeps become call records again, so no provider gets them as tool calls.
 */
import { isDeepStrictEqual } from 'node:util';
import type { AssistantModelMessage, ModelMessage, ToolCallPart, ToolResultPart } from 'ai';
import { isRecord, parseJson } from '../../core/values/json';
import {
  type CallAsText,
  escapeResult,
  findCallRecords,
  formatCallRecord,
} from '../../core/thread/call-record';
import type { Exchange } from '../../core/thread/records';
import { partsOf } from '../../storage/thread/earlier-turns';

type AnswerPart = Exclude<AssistantModelMessage['content'], string>[number];
type Output = ToolResultPart['output'];

interface HookOptions {
  readonly messages: ModelMessage[];
  readonly initialMessages?: readonly ModelMessage[];
}

/** The original ids may repeat, also in new calls, and `pruneMessages` matches calls by their ids. */
const ID_PREFIX = 'cadre-imported-';
const SEPARATOR = '\n\n';
const LEFT_OUT: Output = { type: 'text', value: '(left out)' };

export class ImportedCalls {
  /** A new answer may imitate a record. Only these count as calls. */
  private readonly records: Set<string>;
  private calls = 0;

  constructor(exchanges: readonly Exchange[]) {
    const messages = exchanges.flat().flatMap((passage) => (passage.asNew ? passage.messages : []));
    const records = messages.flatMap(({ role, content }) =>
      role === 'assistant' && typeof content === 'string' ? findCallRecords(content) : [],
    );
    this.records = new Set(records.map(({ text }) => text));
  }

  async runHook<
    Options extends HookOptions,
    Result extends { readonly messages?: ModelMessage[] | undefined },
  >(hook: (options: Options) => Promise<Result>, options: Options): Promise<Result> {
    if (this.records.size === 0) return hook(options);
    this.calls = 0;
    const messages = this.expand(options.messages);
    const initial = options.initialMessages && { initialMessages: this.expand(options.initialMessages) };
    // The hook may change its messages in place.
    const unchanged = this.collapse(messages);
    const result = await hook({ ...options, ...initial, messages });
    const kept = this.collapse(result.messages ?? messages);
    // If the hook has changed nothing, the request is the same as without a hook.
    return { ...result, messages: isDeepStrictEqual(kept, unchanged) ? options.messages : kept };
  }

  private expand(messages: readonly ModelMessage[]): ModelMessage[] {
    return messages.flatMap((message) =>
      message.role === 'assistant' ? this.expandAnswer(message) : message,
    );
  }

  /** Returns an answer and a tool message per call, and then the rest of the answer. */
  private expandAnswer(answer: AssistantModelMessage): ModelMessage[] {
    const messages: ModelMessage[] = [];
    let content: AnswerPart[] = [];
    for (const piece of listParts(answer).flatMap((part) => this.split(part))) {
      if ('type' in piece) {
        content.push(piece);
        continue;
      }
      this.calls += 1;
      const [call, result] = toToolParts(piece, `${ID_PREFIX}${this.calls}`);
      messages.push({ role: 'assistant', content: [...content, call] }, { role: 'tool', content: [result] });
      content = [];
    }
    if (messages.length === 0) return [answer];
    return content.length === 0 ? messages : [...messages, { ...answer, content }];
  }

  private split(part: AnswerPart): (AnswerPart | CallAsText)[] {
    if (part.type !== 'text') return [part];
    const pieces: (AnswerPart | CallAsText)[] = [];
    let start = 0;
    for (const record of findCallRecords(part.text).filter(({ text }) => this.records.has(text))) {
      const end = record.index - SEPARATOR.length;
      if (end > start) pieces.push({ type: 'text', text: part.text.slice(start, end) });
      pieces.push(record);
      start = record.index + record.text.length + SEPARATOR.length;
    }
    if (start < part.text.length) pieces.push({ ...part, text: part.text.slice(start) });
    return pieces;
  }

  private collapse(messages: readonly ModelMessage[]): ModelMessage[] {
    const results = messages.flatMap((message) => (message.role === 'tool' ? message.content : []));
    const outputs = new Map(results.filter(isImportedResult).map((part) => [part.toolCallId, part.output]));
    const collapsed: ModelMessage[] = [];
    for (const message of messages) {
      if (message.role === 'tool') {
        const content = message.content.filter((part) => !isImportedResult(part));
        if (content.length === message.content.length) collapsed.push(message);
        else if (content.length > 0) collapsed.push({ ...message, content });
        continue;
      }
      if (message.role !== 'assistant') {
        collapsed.push(message);
        continue;
      }
      const hasCalls = listParts(message).some(isImportedCall);
      const parts = listParts(message).map((part) =>
        isImportedCall(part) ? this.toRecord(part, outputs.get(part.toolCallId)) : part,
      );
      const last = collapsed.at(-1);
      // The chat templates of some models refuse two answers in a row.
      if (last?.role === 'assistant' && listParts(last).at(-1)?.type === 'text')
        collapsed.splice(-1, 1, {
          ...last,
          ...message,
          content: joinPlainTexts([...listParts(last), ...parts]),
        });
      else collapsed.push(hasCalls ? { ...message, content: joinPlainTexts(parts) } : message);
    }
    return collapsed;
  }

  private toRecord({ toolName, input }: ToolCallPart, output: Output = LEFT_OUT): AnswerPart {
    const text = formatCallRecord({
      tool: toolName,
      input: toText(input),
      result: escapeResult(toText('value' in output ? output.value : output)),
      isError: output.type.startsWith('error'),
    });
    // The AI SDK passes the changed messages to the hook of the next step.
    this.records.add(text);
    return { type: 'text', text };
  }
}

function toToolParts(record: CallAsText, toolCallId: string): [ToolCallPart, ToolResultPart] {
  const call = { toolCallId, toolName: record.tool };
  // A long input was truncated, and is no longer JSON.
  const parsed = parseJson(record.input, record.input);
  const output: Output = { type: record.isError ? 'error-text' : 'text', value: record.result };
  return [
    { type: 'tool-call', ...call, input: isRecord(parsed) ? parsed : record.input },
    { type: 'tool-result', ...call, output },
  ];
}

function joinPlainTexts(parts: readonly AnswerPart[]): AnswerPart[] {
  const joined: AnswerPart[] = [];
  for (const part of parts) {
    const last = joined.at(-1);
    if (last?.type === 'text' && part.type === 'text' && isPlainText(last) && isPlainText(part))
      joined.splice(-1, 1, { type: 'text', text: `${last.text}${SEPARATOR}${part.text}` });
    else joined.push(part);
  }
  return joined;
}

function isPlainText(part: AnswerPart): boolean {
  return part.type === 'text' && part.providerOptions === undefined;
}

function isImportedCall(part: AnswerPart): part is ToolCallPart {
  return part.type === 'tool-call' && part.toolCallId.startsWith(ID_PREFIX);
}

function isImportedResult(part: {
  readonly type: string;
  readonly toolCallId?: string;
}): part is ToolResultPart {
  return part.type === 'tool-result' && part.toolCallId?.startsWith(ID_PREFIX) === true;
}

function listParts(answer: AssistantModelMessage): readonly AnswerPart[] {
  return partsOf(answer) as readonly AnswerPart[];
}

function toText(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value ?? null);
}
