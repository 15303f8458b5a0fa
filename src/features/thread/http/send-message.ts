/**
 * Sends the message of a chat, and streams its answer.
 *
 * `useChat` sends approvals only for its last message, so a second turn could block the first. A chat therefore has one
 * turn at a time. If that turn waits only for the user's own approval or browser, the message refuses those calls
 * and comes next. It also waits behind the turns of notices, and refuses such calls of theirs.
 */
import type { TaskHandle } from '../../../assembly/task-handle';
import { isCadreError } from '../../../core/failures';
import { valueAt } from '../../../core/json';
import type { SentText } from '../../../core/thread/records';
import type { ThreadSendOptions } from '../client/thread';
import { type Reader, streamAnswer } from './answer-stream';
import { type Approver, type Asked, dismissApproval, listAsked, readApproval } from './approvals';
import { dismissBrowserCalls, isBrowserQuestion } from './browser-calls';
import type { UserMessage } from './chat-request';
import type { ChunkSource } from './event-stream';
import { Refusal } from './refusal';

export async function sendMessage(
  reader: Reader,
  message: UserMessage & Pick<ThreadSendOptions, 'undo'>,
): Promise<ChunkSource> {
  const { thread, approver } = reader;
  const waiting = await thread.findWaitingTurn().catch(rethrowForUser);
  const questions = waiting ? await listOwnQuestions(waiting, approver) : [];
  const despite = waiting && questions.length > 0 ? [waiting.id] : [];
  const turn = await thread
    .submit({ ...message, despite, answers: listAnswered(approver) })
    .catch(rethrowForUser);
  const earlier = despite.length === 0 || waiting?.id === turn.id ? undefined : waiting;
  if (earlier) for (const asked of questions) await dismiss(earlier, asked, approver);
  const ahead = [...(earlier ? [earlier] : []), ...turn.noticesAhead.filter(({ id }) => id !== earlier?.id)];
  return async function* (signal) {
    for (const other of ahead) {
      // The model may ask again, and the user would not see that.
      for await (const part of other.parts({ signal }))
        if (part.type === 'question') await dismiss(other, part, approver);
    }
    if (message.files.length > 0) await turn.accepted(signal).catch(rethrowForUser);
    yield* streamAnswer({ ...reader, turn, start: 'new' }, signal);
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

/** Returns the questions that wait for the user or the browser. Returns none if the turn also waits for another person. */
async function listOwnQuestions(turn: TaskHandle<unknown>, approver: Approver | undefined): Promise<Asked[]> {
  const open = listAsked((await turn.describe()).state);
  const isOwn = async (asked: Asked): Promise<boolean> =>
    (approver && (await readApproval(turn, asked, approver))) !== undefined || isBrowserQuestion(turn, asked);
  return (await Promise.all(open.map(isOwn))).includes(false) ? [] : open;
}

async function dismiss(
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
  if (error.type === 'MessageRefused')
    throw new Refusal(409, 'The last answer is not finished. Wait for it, or stop it.');
  const field = error.type === 'InputInvalid' ? valueAt(error.details, ['field']) : undefined;
  if (field === 'files') throw new Refusal(415, `${error.message}.`);
  if (field === 'replaces') throw new Refusal(409, 'The chat has changed. Reload the page to see it.');
  throw field === 'owner' ? new Refusal(403, 'You have no access to this chat.') : error;
}
