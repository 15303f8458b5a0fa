import { setTimeout as delay } from 'node:timers/promises';
import { type JobReader, JobWatch } from '../job-routes';
import type { Chunk } from '../event-stream';

/** Range of the interval in ms between two reads of the jobs. It grows while nothing changes. */
const POLL_INTERVALS = [500, 3000] as const;
/** Number of last messages in which the page may lack a notice. */
const RECENT_MESSAGES = 50;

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
