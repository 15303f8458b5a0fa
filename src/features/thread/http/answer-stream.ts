/**
 * Streams the answer of a turn as one UI message.
 *
 * 1. The protocol cannot take text back, and only a resumed stream replaces a message. If text that was sent no
 *    longer counts, the stream ends with the status `outdated`.
 * 2. A resumed stream leaves out discarded text, so it is outdated only after another retry.
 * 3. The transcript decides the final text.
 * 4. A failed or stopped turn reports its undone calls before it ends, because its undo may wait for a person.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { TaskHandle } from '../../../assembly/task-handle';
import type { Thread } from '../client/thread';
import type { QuestionPart, TaskPart } from '../../../core/streams/part';
import type { ThreadMessage } from '../../../core/thread/message';
import { type ChatChunk, type ChatMetadata, metadataOf } from './chat-message';
import type { ApprovalResponse } from './chat-request';
import { MessageWriter } from './message-writer';
import { TurnView, approvalIdOf } from './turn-view';
import { UndoProgress } from './undo-progress';
import { type Approver, readApproval } from './approvals';

export interface OpenAnswer {
  readonly thread: Pick<Thread, 'messages' | 'readUndoneCalls'>;
  readonly turn: Pick<TaskHandle<unknown>, 'id' | 'parts' | 'question'>;
  /** Present if the user answers approvals. Otherwise the stream waits until another person does. */
  readonly approver: Approver | undefined;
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
  const { turn, approver, start } = answer;
  yield [beginning(turn.id)];
  const view = new TurnView(approver);
  /** Approval up to which the browser already has the message. */
  let skipUntil = typeof start === 'object' ? start.approvalId : undefined;
  const earlierIds = typeof start === 'object' ? start.earlierIds : [];
  let hasSent = false;
  const undo = new UndoProgress(answer.thread, turn.id);
  for await (const part of partsOf(answer, signal)) {
    if (part.type === 'reset') {
      if (view.reset(part) && hasSent) return yield ending({ status: 'outdated' });
    } else if (part.type !== 'caughtUp') {
      view.add(part);
      undo.add(part);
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
    } else if (part.type === 'question' && approver && (await ask(view, turn, part, approver))) {
      return yield skipUntil === undefined
        ? [...view.take(), ...ending({ status: 'waiting' })]
        : ending({ status: 'outdated' });
    }
    hasSent ||= start === 'resume' ? part.type === 'caughtUp' : skipUntil === undefined;
    if (hasSent) yield [...view.take(), ...(undo.isBehind ? await undo.read() : [])];
  }
  signal.throwIfAborted();
  if (skipUntil !== undefined) return yield ending({ status: 'outdated' });
  const recorded = yield* waitForAnswer(answer, undo, signal);
  // A turn that was cancelled before its start is not in the transcript.
  const metadata = recorded === undefined ? ({ status: 'cancelled' } as const) : metadataOf(recorded);
  if (recorded !== undefined && metadata.status === 'completed' && !view.complete(recorded)) {
    return yield ending({ status: 'outdated' });
  }
  view.end();
  return yield [...view.take(), ...ending(metadata)];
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
  return [beginning(message.id), ...writer.take(), ...ending(metadataOf(message))];
}

export function ending(messageMetadata: ChatMetadata): ChatChunk[] {
  const finish: ChatChunk = { type: 'finish', messageMetadata };
  const errorText = ERRORS[messageMetadata.status];
  // The browser reads nothing after an error, so it comes last.
  return errorText === undefined ? [finish] : [finish, { type: 'error', errorText }];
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

/** Adds an approval request to `view` if the question is an open approval of the user. Returns true if it did. */
async function ask(
  view: TurnView,
  turn: OpenAnswer['turn'],
  part: QuestionPart,
  approver: Approver,
): Promise<boolean> {
  const call =
    (part.toolCallId ?? part.caller) === undefined ? undefined : await readApproval(turn, part, approver);
  if (call !== undefined) view.ask(part, call);
  return call !== undefined;
}

/** Waits until the transcript has the answer. The parts of a cancelled turn end before its steps are undone. */
async function* waitForAnswer(
  { thread, turn }: OpenAnswer,
  undo: UndoProgress,
  signal: AbortSignal,
): AsyncGenerator<ChatChunk[], ThreadMessage | undefined> {
  for (let wait = POLL_MINIMUM; ; wait = Math.min(1.5 * wait, POLL_MAXIMUM)) {
    const last = await lastMessageOf(thread, turn.id);
    if (last?.role !== 'user') return last;
    if (undo.isCancelled) yield await undo.read();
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
