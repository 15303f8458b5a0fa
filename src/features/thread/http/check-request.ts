/**
 * Answers a page that has lost a response, and asks whether its request was accepted. `authorize` sees a read, so nothing here
 * stores a message or an answer, or refuses a call.
 *
 * 1. An accepted request gets the stream that it would have got. Any other gets 404, and the page repeats it.
 * 2. A message may be stored, and the calls that it refuses still be open. The `first` check then gets 404 too, so that the
 *    repetition finishes the work. The `last` check follows a refused repetition, and accepts such a message.
 */
import { TurnRecords } from '../../../storage/thread/thread-store';
import { PAGE_REQUEST } from '../client/replacement';
import type { Reader } from './answer-stream';
import { listAsked, listOpenQuestions } from './approvals';
import { hasUnstoredAnswer } from './browser-calls';
import type { ChatRequest } from './chat-request';
import { type Continuation, reconnect, withOriginalId } from './continue-answer';
import { type ChunkSource, toChunk } from './event-stream';
import type { JobReader } from './job-routes';
import { Refusal } from './refusal';
import { findRefused, followMessage, streamAccepted } from './send-message';

/** Returns undefined for an approval of a job, which has no stream. Throws Refusal. */
export async function checkRequest(reader: JobReader, asked: ChatRequest): Promise<ChunkSource | undefined> {
  if (asked.type === 'sentMessage') return checkMessage(reader, asked.id, asked.check === 'last');
  if (asked.type === 'continuation') return checkAnswer(reader, asked);
  if (asked.type !== 'jobApproval') throw notAccepted();
  const [task = '', hash] = asked.approval.id.split(':');
  if (!(await reader.thread.jobs()).some((job) => job.task === task)) throw notAccepted();
  const { state } = await reader.client.task(task).describe();
  if (listAsked(state).some((open) => open.hash === hash)) throw notAccepted();
  return undefined;
}

async function checkMessage(reader: Reader, id: string, isLast: boolean): Promise<ChunkSource> {
  const { thread, page } = reader;
  const turn = await thread.findAccepted(id, page?.request && PAGE_REQUEST + page.request);
  if (turn === undefined) throw notAccepted();
  const sent = { files: (await new TurnRecords(turn.store, turn.id).message.read())?.files ?? [] };
  if (page?.position) {
    const { asking, refused } = await findRefused(reader, page);
    if (!isLast && asking?.id !== turn.id && refused.length > 0) throw notAccepted();
    return (signal) =>
      followMessage(reader, page, { turn, sent, ending: page.stopped ?? [], refused: [] }, signal);
  }
  // The message of a page without a position also refuses the later questions of the turns ahead.
  if (!isLast && (await thread.openTurns()).findIndex((open) => open.id === turn.id) > 0) throw notAccepted();
  return async function* (signal) {
    yield [toChunk({ type: 'accepted', turn: turn.id })];
    yield* streamAccepted(reader, turn, sent, signal);
  };
}

/** An answer also counts as accepted if another tab or person has answered first. */
async function checkAnswer(
  reader: Reader,
  { turn: id, parts, approval }: Continuation,
): Promise<ChunkSource> {
  const turn = (await reader.thread.openTurns()).find((open) => open.id === id);
  const open = turn ? await listOpenQuestions(turn) : [];
  if (open.some(({ hash, step }) => approval?.id === `${hash}:${step}`)) throw notAccepted();
  if (turn && open.length > 0 && (await hasUnstoredAnswer(turn, parts.map(withOriginalId), approval?.id)))
    throw notAccepted();
  return reconnect(reader, { type: 'reconnect', turn: id, parts, shownWait: null });
}

function notAccepted(): Refusal {
  return new Refusal(404, 'The request was not accepted yet. Send it again.');
}
