/** Passes the answers of a model to the readers of its task. */
import type { LanguageModelV3GenerateResult, LanguageModelV3Prompt } from '@ai-sdk/provider';
import type { AgentContext } from '../activities/agent-context';
import { partWriterOf } from '../activities/part-writer';
import { type StreamMark, splitMark } from '../core/streams/entry';
import type { OnPiece } from './streamed';
import { withoutMarks } from '../util/untrusted';

type Answer = LanguageModelV3GenerateResult;
type Context = Pick<AgentContext, 'stream'> & { readonly signal?: AbortSignal };

/** Runs one request, and shows its pieces. Returns the answer to record. */
export async function showPieces(
  context: Context,
  request: (onPiece: OnPiece) => Promise<Answer>,
): Promise<Answer & { readonly streamed?: StreamMark }> {
  const writer = partWriterOf(context);
  if (writer === undefined) return showText(context, request);
  const mark = writer.newAnswer();
  try {
    return { ...(await request((text, kind) => writer.piece(kind, mark.id, text))), streamed: mark };
  } catch (error) {
    // A stopped answer stays visible. The next attempt, if there is one, replaces it.
    if (!context.signal?.aborted) writer.discard(mark.id);
    throw error;
  }
}

/** Passes the text to a context that no worker has made, and ends its line. */
async function showText(context: Context, request: (onPiece: OnPiece) => Promise<Answer>): Promise<Answer> {
  let last = '';
  try {
    return await request((text, kind) => (kind === 'text' ? context.stream((last = text)) : undefined));
  } finally {
    if (last !== '' && !last.endsWith('\n')) context.stream('\n');
  }
}

/** Shows a recorded answer if it was streamed. Returns it without its mark. */
export function showAnswer(context: Context, recorded: Answer): Answer {
  const { result, mark } = splitMark(recorded);
  if (mark !== undefined) partWriterOf(context)?.answer(mark.id, result.content);
  return result;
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
