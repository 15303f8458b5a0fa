/**
 * Streams the answer of a turn as one UI message.
 *
 * 1. The protocol cannot take text back, and only a resumed stream replaces a message. If text that was sent no
 *    longer counts, the stream ends with the status `outdated`.
 * 2. A resumed stream leaves out discarded text, so it is outdated only after another retry.
 * 3. The transcript decides the final text.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { TaskHandle } from '../../../assembly/task-handle';
import type { Thread } from '../client/thread';
import { isCadreError } from '../../../core/failures';
import type { QuestionPart, TaskPart } from '../../../core/streams/part';
import type { ThreadMessage } from '../../../core/thread/message';
import { type ChatChunk, type ChatMetadata, statusOf } from './chat-message';
import type { ApprovalResponse } from './chat-request';
import { MessageWriter } from './message-writer';
import { TurnView, approvalIdOf } from './turn-view';

export interface OpenAnswer {
  readonly thread: Pick<Thread, 'messages'>;
  readonly turn: Pick<TaskHandle<unknown>, 'id' | 'parts' | 'question'>;
  /** True if the user answers approvals. Otherwise the stream waits until another person does. */
  readonly approves: boolean;
  /** State of the browser: it has no answer, replaces its answer, or shows the answer up to an approval. */
  readonly start: 'new' | 'resume' | Pick<ApprovalResponse, 'approvalId' | 'earlierIds'>;
}

const ERRORS: Partial<Record<ChatMetadata['status'], string>> = {
  outdated: 'The answer has changed. Reload the page to see it.',
  failed: 'The answer failed.',
};

/** Numbers of messages in which to look for an answer. Other turns may have been queued after it. */
const SEARCH_LIMITS = [2, 200, Infinity];
/** Range of the interval in ms between reads of the transcript. */
const POLL_MINIMUM = 50;
const POLL_MAXIMUM = 2000;

export async function* streamAnswer(answer: OpenAnswer, signal: AbortSignal): AsyncGenerator<ChatChunk[]> {
  const { turn, approves, start } = answer;
  yield [beginning(turn.id)];
  const view = new TurnView(approves);
  /** Approval up to which the browser already has the message. */
  let skipUntil = typeof start === 'object' ? start.approvalId : undefined;
  const earlierIds = typeof start === 'object' ? start.earlierIds : [];
  let hasSent = false;
  for await (const part of partsOf(answer, signal)) {
    if (part.type === 'reset') {
      if (view.reset(part) && hasSent) return yield ending('outdated');
    } else if (part.type !== 'caughtUp') {
      view.add(part);
    }
    if (part.type === 'question' && approvalIdOf(part) === skipUntil) {
      view.ask(part, undefined);
      view.take();
      skipUntil = undefined;
    } else if (
      part.type === 'question' &&
      skipUntil !== undefined &&
      earlierIds.includes(approvalIdOf(part))
    ) {
      // An agent that does not stream has no other part for this call, and the call still needs its result.
      view.ask(part, undefined);
    } else if (part.type === 'question' && approves && (await ask(view, turn, part))) {
      return yield skipUntil === undefined ? [...view.take(), ...ending('waiting')] : ending('outdated');
    }
    hasSent ||= start === 'resume' ? part.type === 'caughtUp' : skipUntil === undefined;
    if (hasSent) yield view.take();
  }
  signal.throwIfAborted();
  if (skipUntil !== undefined) return yield ending('outdated');
  const recorded = await waitForAnswer(answer, signal);
  // A turn that was cancelled before its start is not in the transcript.
  const status = recorded === undefined ? 'cancelled' : statusOf(recorded);
  if (recorded !== undefined && status === 'completed' && !view.complete(recorded)) {
    return yield ending('outdated');
  }
  view.end();
  return yield [...view.take(), ...ending(status)];
}

/** Returns the chunks of an answer from the transcript. */
export function recordedAnswer(message: ThreadMessage): ChatChunk[] {
  const writer = new MessageWriter();
  for (const [index, part] of message.parts.entries()) {
    const key = String(index);
    if (part.type === 'text') writer.write('text', key, part.text);
    if (part.type !== 'tool') continue;
    writer.call(key, part);
    writer.resolve(key, part);
  }
  writer.end();
  return [beginning(message.id), ...writer.take(), ...ending(statusOf(message))];
}

export function ending(status: ChatMetadata['status']): ChatChunk[] {
  const finish: ChatChunk = { type: 'finish', messageMetadata: { status } };
  const errorText = ERRORS[status];
  // The browser reads nothing after an error, so it comes last.
  return errorText === undefined ? [finish] : [finish, { type: 'error', errorText }];
}

/** Returns the question of `step` if it is the open approval of a tool call with this hash. */
export async function openApproval(
  turn: OpenAnswer['turn'],
  { step, hash }: Pick<QuestionPart, 'step' | 'hash'>,
): Promise<{ readonly about?: unknown } | undefined> {
  const question = await turn.question(step).catch(unlessNotAsked);
  // A tool may give its own question the same name, and that question is not for the user.
  const isApproval =
    question?.kind === 'question' &&
    question.name.endsWith('.approval') &&
    question.question.startsWith('May the tool ');
  return isApproval && question.hash === hash ? question : undefined;
}

export function unlessNotAsked(error: unknown): undefined {
  if (isCadreError(error) && error.type === 'NotAsked') return undefined;
  throw error;
}

function beginning(messageId: string): ChatChunk {
  return { type: 'start', messageId, messageMetadata: { status: 'running' } };
}

/** Yields all parts. For a resumed stream, `caughtUp` follows the parts that already exist. */
async function* partsOf(
  { turn, start }: OpenAnswer,
  signal: AbortSignal,
): AsyncGenerator<TaskPart | { readonly type: 'caughtUp' }> {
  let from: string | undefined;
  if (start === 'resume') {
    for await (const part of turn.parts({ follow: false, signal })) {
      from = part.cursor;
      yield part;
    }
    yield { type: 'caughtUp' };
  }
  yield* turn.parts({ from, signal });
}

/** Adds an approval request to `view` if the question is an open approval. Returns true if it did. */
async function ask(view: TurnView, turn: OpenAnswer['turn'], part: QuestionPart): Promise<boolean> {
  const approval = part.toolCallId === undefined ? undefined : await openApproval(turn, part);
  if (approval !== undefined) view.ask(part, approval.about);
  return approval !== undefined;
}

/** Waits until the transcript has the answer. The parts of a cancelled turn end before its steps are undone. */
async function waitForAnswer(
  { thread, turn }: OpenAnswer,
  signal: AbortSignal,
): Promise<ThreadMessage | undefined> {
  for (let wait = POLL_MINIMUM; ; wait = Math.min(1.5 * wait, POLL_MAXIMUM)) {
    const last = await lastMessageOf(thread, turn.id);
    if (last?.role !== 'user') return last;
    await delay(wait, undefined, { signal });
  }
}

async function lastMessageOf(thread: OpenAnswer['thread'], turn: string): Promise<ThreadMessage | undefined> {
  for (const limit of SEARCH_LIMITS) {
    const messages = await thread.messages({ limit });
    const found = messages.findLast((message) => message.turn === turn);
    if (found !== undefined || messages.length < limit) return found;
  }
  return undefined;
}
