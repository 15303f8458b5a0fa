/** Passes the answers of a model to the readers of its task. */
import type { LanguageModelV3GenerateResult, LanguageModelV3Prompt } from '@ai-sdk/provider';
import type { AgentContext } from '../../activities/agent-context';
import { partWriterOf } from '../../activities/streams/part-writer';
import { type StreamMark, splitMark } from '../../core/streams/entry';
import { ChatPieces, type DescribeTool } from './chat-pieces';
import { HeldPieces } from './held-pieces';
import type { OnPiece } from './streamed';
import { withoutMarks } from '../../util/untrusted';

type Answer = LanguageModelV3GenerateResult;
type Marked = Answer & { readonly streamed?: StreamMark };
type Context = Pick<AgentContext, 'stream'> & { readonly signal?: AbortSignal };

/** Returns true if a chat must show an answer only when its step completes. */
export type HoldTest = (answer: Answer) => boolean;

/** Runs one request, and shows its pieces. Returns the answer to record. */
export async function showPieces(
  context: Context,
  request: (onPiece: OnPiece) => Promise<Answer>,
  describe?: DescribeTool,
  mustHold?: HoldTest,
): Promise<Marked> {
  const writer = partWriterOf(context);
  if (writer === undefined) return showText(context, request);
  const mark = writer.newAnswer();
  const chat = writer.isChat ? new ChatPieces(writer, mark.id, describe) : undefined;
  const held = chat && mustHold && new HeldPieces((part) => chat.add(part));
  try {
    const answer = await request((part) => {
      if (held !== undefined) held.add(part);
      else if (chat !== undefined) chat.add(part);
      else if (part.type === 'text-delta') writer.piece('text', mark.id, part.delta);
      else if (part.type === 'reasoning-delta') writer.piece('reasoning', mark.id, part.delta);
    });
    if (held?.hasText && mustHold?.(answer)) return withMark(answer, { ...mark, isHeld: true }, describe);
    held?.release();
    return withMark(answer, mark, chat && describe);
  } catch (error) {
    // A stopped answer stays visible. The next attempt, if there is one, replaces it.
    if (!context.signal?.aborted) writer.discard(mark.id);
    throw error;
  }
}

/** Marks an answer that was not streamed, so that a chat shows it. `isHeld`: only when its step completes. */
export function markWhole(context: Context, answer: Answer, describe: DescribeTool, isHeld: boolean): Marked {
  const writer = partWriterOf(context);
  return writer?.isChat
    ? withMark(answer, { ...writer.newAnswer(), ...(isHeld && { isHeld }) }, describe)
    : answer;
}

/** Names of the agents that this process has warned of. */
const warned = new Set<string>();

/** Warns once that the model object of a chat's agent does not stream. */
export function warnOfWholeAnswers({ log }: Pick<AgentContext, 'log'>, agent: string): void {
  if (warned.has(agent)) return;
  warned.add(agent);
  log.warn(
    `The chat shows the answers of "${agent}" only when they are complete, because a model object does not stream by default. Set \`stream: true\` on the agent, or \`stream: false\` if that is intended`,
  );
}

function withMark(answer: Answer, mark: StreamMark, describe: DescribeTool | undefined): Marked {
  const tools = answer.content.flatMap((part) =>
    describe && part.type === 'tool-call' ? [[part.toolName, describe(part.toolName)] as const] : [],
  );
  return { ...answer, streamed: tools.length === 0 ? mark : { ...mark, tools: Object.fromEntries(tools) } };
}

/** Passes the text to a context that no worker has made, and ends its line. */
async function showText(context: Context, request: (onPiece: OnPiece) => Promise<Answer>): Promise<Answer> {
  let last = '';
  try {
    return await request((part) =>
      part.type === 'text-delta' ? context.stream((last = part.delta)) : undefined,
    );
  } finally {
    if (last !== '' && !last.endsWith('\n')) context.stream('\n');
  }
}

/** Shows a recorded answer if it was streamed. Returns it without its mark. */
export function showAnswer(context: Context, recorded: Answer): Answer {
  const { result, mark } = splitMark(recorded);
  if (mark !== undefined) partWriterOf(context)?.answer(mark, result.content);
  return result;
}

/** Takes back the text of a whole answer, because the next answer replaces it. */
export function withdrawAnswer(context: Context, id: string | undefined): void {
  if (id !== undefined) partWriterOf(context)?.withdraw(id);
}

/**
 * Shows the results in a prompt that no tool has reported: those of delegates, invalid calls, and tools of other
 * frameworks.
 */
export function showToolResults(context: Context, prompt: LanguageModelV3Prompt): void {
  const writer = partWriterOf(context);
  const last = prompt.findLast(({ role }) => role === 'tool' || role === 'assistant');
  if (writer === undefined || last?.role !== 'tool') return;
  for (const part of last.content) {
    if (part.type !== 'tool-result' || writer.markOf(part.toolCallId) === undefined) continue;
    const { output } = part;
    const value =
      output.type === 'execution-denied' ? (output.reason ?? 'Refused') : withoutMarks(output.value);
    const hasFailed = output.type === 'execution-denied' || output.type.startsWith('error');
    const error = typeof value === 'string' ? value : JSON.stringify(value);
    writer.toolResult(part.toolCallId, hasFailed ? { error } : { output: value });
  }
}
