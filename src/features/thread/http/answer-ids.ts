/**
 * Translates between turns and the ids that an app has chosen for their answers. A page names a turn by the id of its answer,
 * and the rest of the handler by the id of its task.
 */
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { AnswerIds } from '../../../storage/thread/answer-ids';
import { PROTOCOL, type PageEvent, type PageState } from '../transport/protocol';
import type { ChatRequest } from './chat-request';
import { type Chunk, type ChunkSource, toChunk } from './event-stream';

/** Returns the request with the ids of turns. */
export async function toTurnIds(ids: AnswerIds, asked: ChatRequest): Promise<ChatRequest> {
  const page = asked.page && (await translateState(ids, asked.page));
  const hasAnswer = asked.type === 'continuation' || asked.type === 'reconnect';
  return hasAnswer ? { ...asked, page, turn: await ids.findTurn(asked.turn) } : { ...asked, page };
}

/** Returns the chunks with the ids of answers. */
export function toAnswerIds(ids: AnswerIds, source: ChunkSource): ChunkSource {
  return async function* (signal) {
    for await (const chunks of source(signal))
      yield await Promise.all(chunks.map((chunk) => translateChunk(ids, chunk)));
  };
}

async function translateState(ids: AnswerIds, page: PageState): Promise<PageState> {
  const translate = async (list: readonly string[] | undefined): Promise<string[] | undefined> =>
    list && Promise.all(list.map((id) => ids.findTurn(id)));
  const [unread, stopped, seen, pieces] = await Promise.all([
    translate(page.unread),
    translate(page.stopped),
    translate(page.seen),
    page.pieces && ids.findTurn(page.pieces[0]).then((turn) => [turn, page.pieces?.[1] ?? 0] as const),
  ]);
  // An edit is compared with the newest turn, or with the id of the newest message.
  const allSeen = seen && [...new Set([...seen, ...(page.seen ?? [])])];
  return { ...page, ...omitUndefined({ unread, stopped, seen: allSeen, pieces }) };
}

async function translateChunk(ids: AnswerIds, chunk: Chunk): Promise<Chunk> {
  if (chunk.type === PROTOCOL)
    return toChunk(await translateEvent(ids, Reflect.get(chunk, 'event') as PageEvent));
  const turn: unknown = chunk.type === 'start' && Reflect.get(chunk, 'messageId');
  return typeof turn === 'string' ? ({ ...chunk, messageId: await ids.read(turn) } as Chunk) : chunk;
}

async function translateEvent(ids: AnswerIds, event: PageEvent): Promise<PageEvent> {
  if (event.type === 'accepted') return { ...event, turn: await ids.read(event.turn) };
  if (event.type !== 'thread') return event;
  const [running, gone] = await Promise.all([
    event.running === undefined ? undefined : ids.read(event.running),
    Promise.all(event.gone.map(async (one) => ({ ...one, turn: await ids.read(one.turn) }))),
  ]);
  const waitingTurns =
    event.waitingTurns && (await Promise.all(event.waitingTurns.map((turn) => ids.read(turn))));
  return { ...event, gone, ...omitUndefined({ running, waitingTurns }) };
}
