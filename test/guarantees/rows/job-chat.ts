import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { Notice } from '../../../src/core/thread/job';
import type { Thread, ThreadOptions, ThreadSendOptions } from '../../../src/features/thread/client/thread';
import { pollServer } from '../stage/poll-server';
import type { JobStep } from '../team/job';
import type { ScenarioContext } from './guarantee';

/** A thread with background jobs. Its model sends the requests `chat start`, `chat answer` and `chat notice`. */
export class JobChat {
  readonly thread: Thread;

  constructor(
    private readonly context: ScenarioContext,
    options: ThreadOptions = {},
  ) {
    this.thread = context.client.thread(context.cell, { agent: 'dispatcher', ...options });
  }

  /** Names of the requests of the jobs, in order. */
  get log(): string[] {
    return this.context.service.log.filter((name) => !name.startsWith('chat '));
  }

  /** Sends a message. If it has steps, the model starts a job with them. */
  send(steps: readonly JobStep[] = [], options: ThreadSendOptions = {}): Promise<TaskHandle<string>> {
    return this.thread.send(
      `message:${JSON.stringify({ cell: this.context.cell, id: 'chat', steps })}`,
      options,
    );
  }

  /** Sends the message `first`, and returns its job when the turn has ended. */
  async start(steps: readonly JobStep[]): Promise<TaskHandle<unknown>> {
    await (await this.send(steps, { id: 'first' })).result();
    const jobs = await this.thread.jobs();
    if (jobs.length !== 1) throw new Error(`Expected one job, got ${jobs.length}`);
    return this.context.client.task(jobs[0]?.id ?? '');
  }

  /** Waits for `count` notices, and returns all notices after one more turn. A duplicate would be ahead of that turn. */
  async notices(count: number): Promise<Notice[]> {
    await pollServer(async () => (await this.readNotices()).length >= count);
    // The turn fails if the thread has reached its budget.
    const turn = await this.send();
    await Promise.allSettled([turn.result()]);
    await pollServer(async () => (await this.thread.openTurns()).length === 0);
    return this.readNotices();
  }

  private async readNotices(): Promise<Notice[]> {
    return (await this.thread.messages()).flatMap(({ notice }) => notice ?? []);
  }
}
