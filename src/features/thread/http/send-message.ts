/**
 * Accepts the message of a page that follows its thread.
 *
 * 1. The message waits behind the unfinished turns. An edit is refused instead, because it would hide them while they work.
 * 2. It refuses the calls that its page shows as waiting, unless a tool demands that the staff approve them.
 * 3. The response has the answer if no other turn needs the page first. Otherwise the page gets it by following the thread.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { TaskHandle } from '../../../assembly/task-handle';
import { isCadreError } from '../../../core/errors/failures';
import { valueAt } from '../../../core/values/json';
import type { SentText } from '../../../core/thread/records';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { PAGE_REQUEST } from '../client/replacement';
import type { Submission } from '../client/thread';
import type { TurnHandle } from '../client/turn-handle';
import type { PageState } from '../transport/protocol';
import { type Reader, streamAnswer } from './answer-stream';
import { type Approver, type Asked, dismissApproval, listOpenQuestions, readApproval } from './approvals';
import { dismissBrowserCalls, isBrowserQuestion } from './browser-calls';
import type { UserMessage } from './chat-request';
import { comparePage } from './compare-page';
import { type Chunk, type ChunkSource, toChunk } from './event-stream';
import { Refusal } from './refusal';

export type SentMessage = UserMessage & Pick<Submission, 'undo' | 'answerId' | 'head'>;

interface AcceptedMessage {
  readonly turn: TurnHandle<string>;
  readonly sent: Pick<SentMessage, 'files'>;
  /** The turns that the page has stopped, or whose calls the message has refused. */
  readonly ending: readonly string[];
  readonly refused: readonly Asked[];
}

/** The greatest number of messages that wait behind the running turn. */
const WAITING_MAXIMUM = 10;
/** Range of the interval in ms between two reads of a turn that is about to end. */
const POLL_INTERVALS = [50, 2000] as const;

export async function sendMessage(
  reader: Reader,
  page: PageState,
  message: SentMessage,
): Promise<ChunkSource> {
  const { stopped = [] } = page;
  const { asking, refused } = await findRefused(reader, page);
  const ending = asking && refused.length > 0 ? [...stopped, asking.id] : stopped;
  const rule = message.replaces === undefined ? { waitingMaximum: WAITING_MAXIMUM } : { despite: ending };
  const turn = await submit(reader, { ...message, ...rule });
  return async function* (signal) {
    if (asking && asking.id !== turn.id)
      for (const asked of refused) await dismiss(asking, asked, toRefuser(reader.approver));
    yield* followMessage(reader, page, { turn, sent: message, ending, refused }, signal);
  };
}

/** Returns the open questions that a message of this page refuses, and their turn. */
export async function findRefused(
  { thread, approver }: Reader,
  { shown = [] }: PageState,
): Promise<{ readonly asking: TaskHandle<unknown> | undefined; readonly refused: readonly Asked[] }> {
  const refuser = toRefuser(approver);
  const [asking] = shown.length === 0 ? [] : await thread.openTurns();
  const open = asking ? await listOpenQuestions(asking) : [];
  const isOwn = await Promise.all(
    open.map(async (asked) => asking && shown.includes(asked.hash) && isOwnQuestion(asking, asked, refuser)),
  );
  return { asking, refused: open.filter((_, index) => isOwn[index]) };
}

export async function* followMessage(
  reader: Reader,
  page: PageState,
  { turn, sent, ending, refused }: AcceptedMessage,
  signal: AbortSignal,
): AsyncGenerator<Chunk[]> {
  yield [toChunk({ type: 'accepted', turn: turn.id })];
  const others = ending.filter((one) => one !== turn.id);
  if (ending.length > 0) await waitForEnding(reader, others, refused, signal);
  const { event, turns } = await comparePage(reader, { ...page, unread: [...(page.unread ?? []), turn.id] });
  if (event.running !== turn.id) return yield [toChunk(event), toChunk({ type: 'end' })];
  yield [toChunk(event)];
  await passHiddenTurns(reader, turns, turn, signal);
  return yield* streamAccepted(reader, turn, sent, signal);
}

/** Puts a message into the thread's log. Throws Refusal. */
export function submit({ thread, approver, page }: Reader, message: Submission): Promise<TurnHandle<string>> {
  const submission = {
    ...message,
    answers: listAnswered(approver),
    ...(page?.request !== undefined && { request: PAGE_REQUEST + page.request }),
    ...(page?.seen?.length && { seen: page.seen }),
  };
  return thread.submit(submission).catch(rethrowForUser);
}

export async function* streamAccepted(
  reader: Reader,
  turn: TurnHandle<string>,
  { files }: Pick<SentMessage, 'files'>,
  signal: AbortSignal,
): AsyncGenerator<Chunk[]> {
  async function waitForAcceptance(): Promise<void> {
    if (files.length > 0) await turn.accepted(signal).catch(rethrowForUser);
  }
  yield* streamAnswer({ ...reader, turn, start: 'new', waitForAcceptance }, signal);
}

/** Waits while the first turn is one that the page has stopped or refused, unless it has a new question or is held up. */
async function waitForEnding(
  { thread }: Reader,
  ending: readonly string[],
  refused: readonly Asked[],
  signal: AbortSignal,
): Promise<void> {
  for (let wait: number = POLL_INTERVALS[0]; ; wait = Math.min(1.3 * wait, POLL_INTERVALS[1])) {
    const [first] = await thread.openTurns();
    if (first === undefined || !ending.includes(first.id)) return;
    const open = await listOpenQuestions(first);
    if (open.some(({ hash }) => refused.every((asked) => asked.hash !== hash))) return;
    // The page then follows that turn, whose answer says what it waits for.
    const isLate = wait === POLL_INTERVALS[1];
    if (isLate && (await thread.handleOf(first.id).readWait()) !== null) return;
    await delay(wait, undefined, { signal });
  }
}

/** Waits for the turns that a page's edit has removed. No page can show their questions any more. */
export async function passHiddenTurns(
  { thread, approver, readOnly }: Reader,
  turns: readonly string[],
  edit: TaskHandle<unknown>,
  signal: AbortSignal,
): Promise<void> {
  if (readOnly) return;
  const hidden = turns.slice(0, Math.max(0, turns.indexOf(edit.id)));
  if (hidden.length === 0 || !(await new TurnRecords(edit.store, edit.id).message.read())?.answers) return;
  for (const turn of hidden) await dismissUntilEnd(thread.handleOf(turn), toRefuser(approver), signal);
}

export async function dismissUntilEnd(
  turn: TaskHandle<unknown>,
  approver: Approver | undefined,
  signal: AbortSignal,
): Promise<void> {
  for await (const part of turn.parts({ signal }))
    if (part.type === 'question') await dismiss(turn, part, approver);
}

/** Every user may refuse a call that waits only because of untrusted text, even one who may not approve it. */
function toRefuser(approver: Approver | undefined): Approver {
  return {
    ...(approver ?? { name: 'user', ofDelegates: false, onlyAfterUntrusted: true }),
    afterUntrusted: true,
  };
}

/** Returns the kinds of questions that the page answers. */
function listAnswered(approver: Approver | undefined): NonNullable<SentText['answers']> {
  const may = {
    browser: true,
    approval: approver,
    untrusted: approver?.afterUntrusted,
    delegate: approver?.ofDelegates,
  };
  return (['browser', 'approval', 'untrusted', 'delegate'] as const).filter((kind) => may[kind]);
}

/** Returns true if a question waits for the user or the browser. */
export async function isOwnQuestion(
  turn: TaskHandle<unknown>,
  asked: Asked,
  approver: Approver | undefined,
): Promise<boolean> {
  return (
    (approver && (await readApproval(turn, asked, approver))) !== undefined || isBrowserQuestion(turn, asked)
  );
}

export async function dismiss(
  turn: TaskHandle<unknown>,
  asked: Asked,
  approver: Approver | undefined,
): Promise<void> {
  await dismissBrowserCalls(turn, asked, approver?.name);
  if (approver) await dismissApproval(turn, asked, approver);
}

function rethrowForUser(error: unknown): never {
  if (!isCadreError(error)) throw error;
  if (error.type === 'InputTooLarge') throw new Refusal(413, 'The message or one of its files is too large.');
  if (valueAt(error.details, ['field']) === 'waiting') throw new Refusal(409, `${error.message}.`);
  if (error.type === 'MessageRefused')
    throw new Refusal(409, 'The last answer is not finished. Wait for it, or stop it.');
  if (error.type === 'UndoRefused')
    throw new Refusal(409, 'The answer is too old to be undone, so nothing was changed. Send a new message.');
  const field = error.type === 'InputInvalid' ? valueAt(error.details, ['field']) : undefined;
  if (field === 'files') throw new Refusal(415, `${error.message}.`);
  if (field === 'seen')
    throw new Refusal(409, 'The chat has newer messages, so nothing was changed. Read them first.');
  if (field === 'replaces') throw new Refusal(409, 'The chat has changed. Reload the page to see it.');
  throw error;
}
