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
import { readNewAnswer } from '../client/read-answer';
import type { Thread } from '../client/thread';
import type { PlacedChatEvent } from '../../../client/streams/chat-events';
import { isCadreError } from '../../../core/errors/failures';
import type { UiPart } from '../../../core/streams/ui-part';
import { AnswerView, type AskedEvent } from '../../../core/thread/answer-view';
import type { ThreadMessage } from '../../../core/thread/message';
import type { TurnStart } from '../../../core/thread/records';
import { ANSWER_STEP } from '../../../core/thread/turn';
import { TurnRecords } from '../../../storage/thread/thread-store';
import type { PageState } from '../transport/protocol';
import type { WaitReason } from '../../../core/thread/wait-reason';
import { type AnswerMessages, listParts, showNotice } from './answer-message';
import type { Approver } from './approvals';
import { askPage } from './ask-page';
import type { ChatChunk, ChatMessage, ChatMetadata } from './chat-message';
import { readEarlierCalls } from './earlier-calls';
import { type Chunk, toChunk } from './event-stream';
import { MessageWriter, mayRunInBrowser } from './message-writer';
import { OperatorWait } from './operator-wait';
import { TransientParts } from './transient-parts';
import { UndoProgress } from './undo-progress';
import { WaitReporter } from './wait-reporter';

/** The caller of the handler. */
export interface Reader {
  readonly thread: Thread;
  /** Present if the user answers approvals. Otherwise the stream waits until another person does. */
  readonly approver: Approver | undefined;
  /** True if the caller gets no approval and no browser call, and changes nothing. */
  readonly readOnly: boolean;
  /** True if `authorize` has admitted only a read, so that a response in the page's parts does not count as an answer. */
  readonly isRead: boolean;
  readonly answers: AnswerMessages;
  /** Present if the page uses `cadre/chat`. */
  readonly page: PageState | undefined;
  /** Converts messages of the thread for the page. */
  readonly show: (messages: readonly ThreadMessage[]) => Promise<ChatMessage[]>;
}

export interface OpenAnswer extends Reader {
  readonly turn: TaskHandle<unknown>;
  /** State of the browser: it has no answer, replaces its answer, or continues these parts. */
  readonly start: 'new' | 'resume' | readonly UiPart[];
  /** The wait in the metadata on the page. */
  readonly shownWait?: WaitReason | null;
  /** Resolves when a worker has accepted the message. Throws Refusal. */
  readonly waitForAcceptance?: () => Promise<void>;
}

export const OUTDATED = ending({ status: 'outdated' }, 'The answer has changed. Reload the page to see it.');

/** Numbers of messages in which to look for an answer. Other turns may have been queued after it. */
const SEARCH_LIMITS = [1, 200, Infinity];
/** Range of the interval in ms between reads of the transcript. */
const POLL_MINIMUM = 50;
const POLL_MAXIMUM = 2000;

export function streamAnswer(answer: OpenAnswer, signal: AbortSignal): AsyncGenerator<Chunk[]> {
  const { thread, turn, page, shownWait = null } = answer;
  const operator = new OperatorWait(turn, shownWait === 'operator', page !== undefined && !answer.readOnly);
  const handle = thread.handleOf(turn.id);
  const waits = new WaitReporter({
    read: () => handle.readWait(),
    operator,
    shown: shownWait,
    isResumed: answer.start === 'resume' || shownWait !== null,
    start: beginning(turn.id),
  });
  return waits.addTo(streamParts(answer, operator, signal));
}

async function* streamParts(
  answer: OpenAnswer,
  operator: OperatorWait,
  signal: AbortSignal,
): AsyncGenerator<Chunk[]> {
  await answer.waitForAcceptance?.();
  const { turn, approver, start, answers, page } = answer;
  const view = new AnswerView(approver);
  const options = { approves: approver !== undefined, showError: answers.showError };
  const writer = new MessageWriter(options, typeof start === 'string' ? [] : start);
  writer.confirmOutputs();
  const sent = start === 'resume' ? await new TurnRecords(turn.store, turn.id).message.read() : undefined;
  const opening = [beginning(turn.id, sent?.notice), ...writer.take()];
  // The start of a resumed stream empties the answer, so a page that shows one gets it together with the parts.
  if (start !== 'resume' || page?.pieces?.[0] !== turn.id) yield opening.splice(0);
  const transient = new TransientParts(view, page, turn.id, start === 'resume');
  const undo = new UndoProgress(answer.thread, turn.id, writer);
  /** The last question of each step. */
  const questions = new Map<string, AskedEvent>();
  let isLive = start === 'new';
  /** The record that leads to the turn's entry. It is read while the worker writes that entry. */
  let started: Promise<TurnStart | undefined> | undefined;
  for await (const event of readEvents(answer, signal)) {
    if (event.type === 'lost') return yield OUTDATED;
    if (event.type === 'expired') {
      const stored = yield* waitForAnswer(answer, undo, signal);
      if (typeof start !== 'string' || stored === undefined) return yield OUTDATED;
      return yield recordedAnswer(stored, answers);
    }
    if (event.type === 'caughtUp') {
      isLive = true;
      transient.catchUp();
    } else if (event.type === 'wait') operator.isWaiting = event.isWaiting;
    else {
      view.add(event);
      transient.collect();
      undo.add(event);
      if (event.type === 'step' && event.step === ANSWER_STEP && event.state === 'completed')
        started ??= new TurnRecords(turn.store, turn.id).start.read().catch(() => undefined);
      if (event.type === 'question') questions.set(event.step, event);
    }
    if (!isLive) continue;
    if (view.parts.some(mayRunInBrowser)) writer.earlier ??= await readEarlierCalls(answer.thread, turn.id);
    if (!writer.update(view.parts)) return yield OUTDATED;
    yield [
      ...opening.splice(0),
      ...writer.take(),
      ...transient.take(),
      ...(undo.isBehind ? await undo.read() : []),
    ];
    for (const question of undo.isCancelled ? [] : questions.values()) {
      if (!(await askPage(answer, question, view, writer))) continue;
      writer.endTexts();
      const asked = page ? [toChunk({ type: 'asked', hashes: [question.hash] })] : [];
      return yield [...asked, ...writer.take(), ...ending({ status: 'waiting' })];
    }
    yield await operator.update(questions.size > 0);
    questions.clear();
  }
  signal.throwIfAborted();
  // A Stop ends the events, and with them the questions.
  operator.isWaiting = false;
  yield await operator.update(false);
  // A turn that was cancelled before its start is not in the transcript.
  const recorded =
    (await readNewAnswer(turn.store, turn.id, await started)) ?? (yield* waitForAnswer(answer, undo, signal));
  view.finish(recorded);
  // The events end at a Stop, but the transcript also has the work until the step has stopped.
  const showsRecorded = recorded?.failure !== undefined && writer.update(listParts(recorded));
  if (!showsRecorded && !writer.update(view.parts)) return yield OUTDATED;
  return yield [
    ...writer.take(),
    ...(recorded ? endRecorded(recorded, answers, writer) : ending({ status: 'cancelled' })),
  ];
}

/** Returns the chunks of an answer from the transcript. */
export function recordedAnswer(message: ThreadMessage, answers: AnswerMessages): ChatChunk[] {
  const writer = new MessageWriter({ approves: false, showError: answers.showError });
  writer.update(listParts(message));
  return [beginning(message.turn), ...writer.take(), ...endRecorded(message, answers, writer)];
}

function endRecorded(message: ThreadMessage, answers: AnswerMessages, writer: MessageWriter): ChatChunk[] {
  return ending(answers.makeMetadata(message, writer.calls), answers.showFailure(message));
}

function ending(messageMetadata: ChatMetadata, errorText?: string): ChatChunk[] {
  const reasons = { completed: 'stop', waiting: 'tool-calls', failed: 'error' } as const;
  const { status } = messageMetadata;
  const ofStatus = status in reasons ? reasons[status as keyof typeof reasons] : 'other';
  const finishReason = messageMetadata.finishReason === 'length' ? 'length' : ofStatus;
  const finish: ChatChunk = { type: 'finish', finishReason, messageMetadata };
  // The browser reads nothing after an error, so it comes last.
  return errorText === undefined ? [finish] : [finish, { type: 'error', errorText }];
}

function beginning(messageId: string, notice?: ThreadMessage['notice']): ChatChunk {
  return { type: 'start', messageId, messageMetadata: { status: 'running', ...showNotice(notice) } };
}

/** Yields all events. Unless the turn is new, `caughtUp` follows those that already exist. `expired`: Temporal has removed the history. */
async function* readEvents(
  { turn, start }: OpenAnswer,
  signal: AbortSignal,
): AsyncGenerator<PlacedChatEvent | { readonly type: 'caughtUp' } | { readonly type: 'expired' }> {
  let from: string | undefined;
  try {
    if (start !== 'new') {
      for await (const event of turn.chatEvents({ follow: false, signal })) {
        from = event.cursor;
        yield event;
      }
      yield { type: 'caughtUp' };
    }
    yield* turn.chatEvents({ from, signal });
  } catch (error) {
    const isMissing = isCadreError(error) && error.type === 'TaskNotFound';
    if (!isMissing || (await new TurnRecords(turn.store, turn.id).start.read())?.kind !== 'started')
      throw error;
    yield { type: 'expired' };
  }
}

/** Waits until the transcript has the answer. The parts of a cancelled turn end before its steps are undone. */
async function* waitForAnswer(
  { thread, turn }: OpenAnswer,
  undo: UndoProgress,
  signal: AbortSignal,
): AsyncGenerator<ChatChunk[], ThreadMessage | undefined> {
  for (let wait = POLL_MINIMUM; ; wait = Math.min(1.5 * wait, POLL_MAXIMUM)) {
    const last = await lastMessageOf(thread, turn.id);
    if (last?.role === 'assistant') return last;
    // The turn of a notice has no message until it ends.
    if (last === undefined && (await thread.openTurns()).every(({ id }) => id !== turn.id))
      return lastMessageOf(thread, turn.id);
    if (undo.isCancelled) yield await undo.read();
    await delay(wait, undefined, { signal });
  }
}

async function lastMessageOf(thread: OpenAnswer['thread'], turn: string): Promise<ThreadMessage | undefined> {
  for (const limit of SEARCH_LIMITS) {
    const messages = await thread.messages({ limit, ui: true });
    const found = messages.findLast((message) => message.turn === turn);
    if (found !== undefined || messages.length < limit) return found;
  }
  return undefined;
}
