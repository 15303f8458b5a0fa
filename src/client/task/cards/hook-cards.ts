/**
 * Makes the cards for `onQuestion`. The hooks of a task share their reads of its history, which grows with each question.
 *
 * 1. A hook gets a read that starts after its call, so the read has its question.
 * 2. Each read of a task is followed by a pause. So the reads take a fixed share of the time in which the task asks.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { QuestionCard } from '../../../core/cards/card';
import { INITIAL_TASK_STATE } from '../../../core/event-log/state';
import type { HookRequest, QuestionCall } from '../../../core/hooks/hook-request';
import { scopeOf } from '../../../core/task/task-scope';
import { canonicalJson } from '../../../core/values/json';
import { within } from '../../../util/waiting';
import type { TaskSource } from '../task-source';
import { CardReader } from './card-reader';
import { type TaskWaits, readTaskWaits } from './task-waits';

/** A pause lasts this many times as long as the read before it. */
const PAUSE_FACTOR = 4;
/** Longest time in ms for which a hook waits for its read to start. */
const WAIT_MAXIMUM = 5000;

interface ReadTask extends TaskWaits {
  readonly reader: CardReader;
}

export class HookCards {
  /** The reads that have not started, by task id. */
  private readonly queued = new Map<string, Promise<ReadTask | undefined>>();
  /** The end of the pause after the latest read, by task id. */
  private readonly pauses = new Map<string, Promise<void>>();

  constructor(
    private readonly source: TaskSource,
    private readonly cadre: string,
  ) {}

  /**
   * A task never waits for its hook, so the question may have been answered, and the task may be gone. The card of such a
   * question takes no answer.
   */
  async read(request: HookRequest<QuestionCall>, subject: unknown): Promise<QuestionCard> {
    const { task: id, firstRunId, question } = request;
    const found = await this.joinNextRead(id);
    const task = (found?.firstRunId ?? firstRunId) === firstRunId ? found : undefined;
    const ofStep = task?.open.filter((open) => open.question.step === question.step);
    const wait = ofStep?.find((open) => canonicalJson(open.question) === canonicalJson(question));
    const reader = task?.reader ?? this.makeReader(id, { ...INITIAL_TASK_STATE, ...scopeOf(request) });
    return reader.read(question, wait?.since ?? Date.now(), () => Promise.resolve(subject));
  }

  private joinNextRead(id: string): Promise<ReadTask | undefined> {
    return this.queued.getOrInsertComputed(id, async () => {
      await within(this.pauses.get(id) ?? Promise.resolve(), WAIT_MAXIMUM);
      this.queued.delete(id);
      const read = this.readTask(id);
      this.pauseAfter(id, read);
      return read;
    });
  }

  private async readTask(id: string): Promise<ReadTask | undefined> {
    const task = await readTaskWaits(this.source.temporal, id);
    return task && { ...task, reader: this.makeReader(id, task.state) };
  }

  private makeReader(id: string, state: TaskWaits['state']): CardReader {
    return new CardReader(this.source, { id, cadre: this.cadre, state });
  }

  private pauseAfter(id: string, read: Promise<unknown>): void {
    const began = performance.now();
    const pause = Promise.allSettled([read]).then(async (): Promise<void> => {
      await delay(PAUSE_FACTOR * (performance.now() - began), undefined, { ref: false });
      if (this.pauses.get(id) === pause) this.pauses.delete(id);
    });
    this.pauses.set(id, pause);
  }
}
