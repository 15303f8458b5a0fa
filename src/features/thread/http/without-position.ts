/** Serves pages that name no position: `DefaultChatTransport`, the transport of 0.3.0, and a chat that is not followed. */
import { setTimeout as delay } from 'node:timers/promises';
import { type JobReader, JobWatch } from './job-routes';
import { type Reader, recordedAnswer, streamAnswer } from './answer-stream';
import { listAsked } from './approvals';
import { type Chunk, type ChunkSource, toChunk } from './event-stream';
import {
  type SentMessage,
  dismiss,
  dismissUntilEnd,
  isOwnQuestion,
  streamAccepted,
  submit,
} from './send-message';

/** Range of the interval in ms between two reads of the jobs. It grows while nothing changes. */
const POLL_INTERVALS = [500, 3000] as const;
/** Number of last messages in which the page may lack a notice. */
const RECENT_MESSAGES = 50;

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

/** Serves `GET PATH/ID/jobs` of 0.3.0, until no job is open and all notices have their answers. */
export async function* streamJobs(
  reader: JobReader,
  signal: AbortSignal,
): AsyncGenerator<(Chunk & Record<string, unknown>)[]> {
  const { thread, answers } = reader;
  const watch = new JobWatch(reader, signal);
  const sent = { state: '', jobs: '' };
  for (let wait: number = POLL_INTERVALS[0]; ; wait = Math.min(1.2 * wait, POLL_INTERVALS[1])) {
    const { state, jobs } = await watch.read();
    const now = { state: JSON.stringify(state), jobs: JSON.stringify(jobs) };
    if (now.state !== sent.state) {
      const messages = await thread.messages({ limit: RECENT_MESSAGES, ui: true });
      const ended = messages
        .filter(({ notice }) => notice !== undefined)
        .map((one) => answers.toMessage(one));
      yield [{ type: 'notices', order: messages.map(({ id }) => id), ended, running: state.running }];
    }
    if (now.jobs !== sent.jobs) yield [{ type: 'jobs', jobs }];
    if (!state.isBusy) return yield [{ type: 'finish' }];
    if (now.state !== sent.state || now.jobs !== sent.jobs) wait = POLL_INTERVALS[0];
    Object.assign(sent, now);
    await delay(wait, undefined, { signal });
  }
}
