/** Finds the notices that `cadre chat` has not shown yet. */
import type { TaskHandle } from '../../../assembly/task-handle';
import type { Notice } from '../../../core/thread/job';
import { pause } from '../../../util/waiting';
import type { Thread } from '../client/thread';

const CHECK_INTERVAL = 1000;
/** Number of the last messages among which a notice may be new. */
export const RECENT_MESSAGES = 30;

export function formatNoticeLine({ name, job, status, failure }: Notice): string {
  return `  job  ${name} ${status}${failure ? ` with ${failure.type}` : ''} (${job})`;
}

export class ChatNotices {
  /** `shown`: the turns that the chat has shown. The caller adds to it. */
  constructor(
    private readonly thread: Thread,
    private readonly shown: ReadonlySet<string>,
  ) {}

  /** Returns the turns of new notices, oldest first. `before`: a turn at which the search ends. */
  async list(before?: string): Promise<TaskHandle<unknown>[]> {
    const { thread, shown } = this;
    const open = (await thread.openTurns()).map(({ id }) => id);
    const ended = (await thread.messages({ limit: RECENT_MESSAGES })).filter(
      ({ role }) => role === 'assistant',
    );
    const ids = ended.filter(({ notice, turn }) => notice || turn === before).map(({ turn }) => turn);
    const found: TaskHandle<unknown>[] = [];
    for (const id of new Set([...ids, ...open])) {
      if (id === before) break;
      const turn = !shown.has(id) && (await thread.readNotice(id)) && (await thread.findTurn(id));
      if (turn) found.push(turn);
    }
    return found;
  }

  /** Waits for new notices. Returns none once `signal` aborts. */
  async wait(signal: AbortSignal): Promise<TaskHandle<unknown>[]> {
    for (;;) {
      await pause(CHECK_INTERVAL, signal);
      if (signal.aborted) return [];
      // `jobs` also finds terminations. An outage must not end a chat that only waits for input.
      const found = await this.thread
        .jobs()
        .then((jobs) => (jobs.length === 0 ? [] : this.list()))
        .catch(() => []);
      if (found.length > 0) return found;
    }
  }
}
