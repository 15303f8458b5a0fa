/** Serves pages that name no position: `DefaultChatTransport` and a chat that is not followed. */
import { type Reader, recordedAnswer, streamAnswer } from './answer-stream';
import { listAsked } from './approvals';
import { type ChunkSource, toChunk } from './event-stream';
import {
  type SentMessage,
  dismiss,
  dismissUntilEnd,
  isOwnQuestion,
  streamAccepted,
  submit,
} from './send-message';

/**
 * Such a page shows only its last turn, so a second turn could block the first, and is refused. If the first one waits only
 * for the user's own approval or browser, the message refuses those calls and comes next. It also waits behind notices.
 */
export async function sendWithoutPosition(reader: Reader, message: SentMessage): Promise<ChunkSource> {
  const { thread, approver, page } = reader;
  const waiting = message.head ? undefined : await thread.findWaitingTurn();
  const open = waiting ? listAsked((await waiting.describe()).state) : [];
  const isOwn = waiting && (await Promise.all(open.map((asked) => isOwnQuestion(waiting, asked, approver))));
  const passed = open.length > 0 && !isOwn?.includes(false) ? waiting : undefined;
  const turn = await submit(reader, {
    ...message,
    despite: [...(passed ? [passed.id] : []), ...(page?.stopped ?? [])],
  });
  const earlier = passed?.id === turn.id ? undefined : passed;
  if (earlier) for (const asked of open) await dismiss(earlier, asked, approver);
  const ahead = [...(earlier ? [earlier] : []), ...turn.noticesAhead.filter(({ id }) => id !== earlier?.id)];
  return async function* (signal) {
    if (page) yield [toChunk({ type: 'accepted', turn: turn.id })];
    for (const other of ahead) await dismissUntilEnd(other, approver, signal);
    yield* streamAccepted(reader, turn, message, signal);
  };
}

/** Also repeats a finished answer, because it may have ended after the browser got its messages. */
export async function resumeWithoutPosition(reader: Reader): Promise<ChunkSource | undefined> {
  const { thread, answers } = reader;
  const [turn] = await thread.openTurns();
  if (turn !== undefined) return (signal) => streamAnswer({ ...reader, turn, start: 'resume' }, signal);
  const last = (await thread.messages({ limit: 2, ui: true })).findLast(
    ({ role, imported }) => role === 'assistant' || imported,
  );
  return last === undefined || last.imported ? undefined : () => [recordedAnswer(last, answers)];
}
