/** The responses to a page that follows its thread from a position. */
import { setTimeout as delay } from 'node:timers/promises';
import { JobWatch, type JobReader, areJobsAtRest, hasJobNews } from './job-routes';
import type { PageState } from '../transport/protocol';
import { recordedAnswer, streamAnswer } from './answer-stream';
import { listOpenQuestions } from './approvals';
import { comparePage } from './compare-page';
import { type Chunk, type ChunkSource, toChunk } from './event-stream';
import { passHiddenTurns } from './send-message';

/** Range of the interval in ms between two reads. It grows while nothing changes. */
const POLL_INTERVALS = [500, 3000] as const;

/** Sends what the page lacks, and then the running answer, or the last one. Returns undefined if both are empty. */
export async function resumeFrom(reader: JobReader, page: PageState): Promise<ChunkSource | undefined> {
  const { thread, answers } = reader;
  const { event, turns, last } = await comparePage(reader, page);
  if (!last && !event.running && !page.position?.length && !page.unread?.length) return undefined;
  const source: ChunkSource = async function* (signal) {
    yield [toChunk(event)];
    if (event.running !== undefined) {
      const turn = thread.handleOf(event.running);
      await passHiddenTurns(reader, turns, turn, signal);
      return yield* streamAnswer({ ...reader, turn, start: 'resume' }, signal);
    }
    const [answer] = last?.role === 'assistant' && !last.imported ? await thread.withShownParts([last]) : [];
    return yield answer ? recordedAnswer(answer, answers) : [toChunk({ type: 'end' })];
  };
  const isAtRest = turns.length === 0 && last !== undefined && (await areJobsAtRest(reader, last.turn));
  return isAtRest ? source : withMoreSignal(reader, source, 'resume');
}

/** Sends each change, until no message waits and no job is open. The page streams answers on another connection. */
export async function* watchThread(
  reader: JobReader,
  page: PageState,
  signal: AbortSignal,
): AsyncGenerator<Chunk[]> {
  const watch = new JobWatch(reader, signal);
  const sent = { thread: '', jobs: '' };
  for (let wait: number = POLL_INTERVALS[0]; ; wait = Math.min(1.2 * wait, POLL_INTERVALS[1])) {
    // The end of a job becomes a turn, so the jobs are read first.
    const { jobs, pending } = await watch.read();
    const { turns, messages } = await reader.thread.open(1);
    const [first] = turns;
    const asked =
      first && page.shown?.length ? await listOpenQuestions(reader.thread.handleOf(first.id)) : [];
    const now = {
      thread: JSON.stringify([turns.map(({ id }) => id), messages.at(-1)?.turn, asked]),
      jobs: JSON.stringify(jobs),
    };
    if (now.jobs !== sent.jobs) yield [toChunk({ type: 'jobs', jobs })];
    if (now.thread !== sent.thread) yield [toChunk((await comparePage(reader, page)).event)];
    if (pending === 0 && turns.length <= 1) return yield [toChunk({ type: 'end' })];
    if (now.thread !== sent.thread || now.jobs !== sent.jobs) wait = POLL_INTERVALS[0];
    Object.assign(sent, now);
    await delay(wait, undefined, { signal });
  }
}

/** Tells the page to watch the thread if that has more than the answer in `source`. */
export function withMoreSignal(
  reader: JobReader,
  source: ChunkSource,
  cause: 'resume' | 'edit' | 'other',
): ChunkSource {
  const { thread, page } = reader;
  // Only `cadre/chat` can watch a thread.
  if (page === undefined) return source;
  async function hasOtherMessages(turn: unknown): Promise<boolean> {
    if (page?.position === undefined || turn === undefined) return false;
    if (typeof turn === 'string' && (await thread.endsWithMessageOf(turn))) return false;
    const { messages, turns } = await thread.open(3);
    // A text of `turn.say` is a further message of the same turn.
    const said = messages.filter((message) => message.turn === turn && message.role === 'user');
    return (turns.at(-1)?.id ?? messages.at(-1)?.turn) !== turn || said.length > 1;
  }
  async function check(turn: unknown): Promise<Chunk[]> {
    const news = await Promise.all([hasJobNews(reader, turn, cause === 'edit'), hasOtherMessages(turn)]);
    return news.includes(true) ? [toChunk({ type: 'more' })] : [];
  }
  return async function* (signal) {
    let turn: unknown;
    let checksAtStart = cause === 'resume';
    for await (const chunks of source(signal)) {
      turn ??= Reflect.get(chunks[0] ?? {}, 'messageId');
      const isLast = chunks.some(({ type }) => type === 'finish');
      if (isLast) yield [...(await check(turn)), ...chunks];
      else yield checksAtStart ? [...chunks, ...(await check(undefined))] : chunks;
      checksAtStart = false;
    }
  };
}
