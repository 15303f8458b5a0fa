/** Everything that the page knows about a task. Its state at any event is computed here, without the server. */
import type { StreamedText } from '../../../../client/streams/task-stream';
import type { PendingStep } from '../../../../client/task/task-description';
import { TaskFold } from '../../../../core/event-log/fold';
import type { LoggedTaskEvent } from '../../../../core/event-log/projection';
import { INITIAL_TASK_STATE, type TaskState } from '../../../../core/event-log/state';
import { eventSentence } from '../../../../format/event-sentences';
import { Replacements } from '../../../../format/replacements';
import { whoOf } from '../../../../format/event';
import type { FeedItem } from '../../api';
import { PageError, feed } from './call';
import { lastCharacters } from '../../../../core/text/one-line';

/** Number of events between two states that are kept. */
const STATES_EVERY = 500;
/** Length of the kept text per step. The output of a step has the whole text. */
const SAID_MAXIMUM = 20_000;
const RECONNECT_INTERVAL = 2000;

/** Text that the agent of a step is writing. */
export interface Said {
  readonly agent: string;
  readonly attempt: number;
  readonly text: string;
}

export class TaskModel {
  readonly events: LoggedTaskEvent[] = [];
  /** A line of text for each event. */
  readonly words: string[] = [];
  readonly said = new Map<string, Said>();
  pending: readonly PendingStep[] = [];
  /** True after the last event. */
  ended = false;
  error: PageError | undefined;
  private readonly finished = new Set<string>();
  private readonly replacements = new Replacements();
  private readonly fold = new TaskFold();
  /** States after each {@link STATES_EVERY} events. */
  private readonly states: TaskState[] = [INITIAL_TASK_STATE];
  private cached: { readonly number: number; readonly state: TaskState } | undefined;

  constructor(readonly id: string) {}

  /** The state after the last event. The next event may change it in place. */
  get latest(): TaskState {
    return this.fold.passing;
  }

  /** Returns the state after the first `number` events. */
  at(number: number): TaskState {
    if (this.cached?.number === number) return this.cached.state;
    const start = Math.floor(number / STATES_EVERY);
    const fold = new TaskFold(this.states[start]);
    for (const event of this.events.slice(start * STATES_EVERY, number)) fold.next(event);
    const { state } = fold;
    this.cached = { number, state };
    return state;
  }

  add(item: FeedItem): void {
    this.error = undefined;
    switch (item.kind) {
      case 'events':
        for (const event of item.events) this.addEvent(event);
        return;
      case 'text':
        this.addText(item.text);
        return;
      case 'pending':
        this.pending = item.pending;
        return;
      case 'ended':
        this.ended = true;
        this.pending = [];
        this.said.clear();
        return;
      case 'failed':
        this.error = new PageError(item.failure);
    }
  }

  private addEvent(event: LoggedTaskEvent): void {
    this.events.push(event);
    this.replacements.add(event);
    this.words.push(eventSentence(event, this.replacements));
    this.fold.next(event);
    if (this.events.length % STATES_EVERY === 0) this.states.push(this.fold.state);
    if (event.type === 'stepCompleted' || event.type === 'stepFailed') this.finish(whoOf(event));
    if (event.type === 'planned') this.finish('plan');
    if (event.type === 'stepScheduled' || event.type === 'compensationScheduled')
      this.finished.delete(event.step);
  }

  private finish(step: string): void {
    this.said.delete(step);
    this.finished.add(step);
  }

  private addText({ step, agent, attempt, text, skipped }: StreamedText): void {
    // The text may arrive after the event that ends its step.
    if (this.finished.has(step)) return;
    const before = this.said.get(step);
    const earlier = before?.attempt === attempt ? before.text : '';
    const all = `${earlier}${skipped === undefined ? '' : '…'}${text}`;
    this.said.set(step, { agent, attempt, text: lastCharacters(all, SAID_MAXIMUM) });
  }
}

/** Follows a task until it ends or `signal` aborts. Calls `changed` after each change. */
export async function follow(model: TaskModel, signal: AbortSignal, changed: () => void): Promise<void> {
  while (!signal.aborted && !model.ended) {
    // Each feed sends the text from its start.
    model.said.clear();
    try {
      for await (const item of feed({ id: model.id, after: model.events.length }, signal)) {
        model.add(item);
        changed();
      }
      if (model.ended || model.error?.type === 'TaskNotFound') return;
    } catch (error) {
      if (signal.aborted) return;
      model.error = error as PageError;
      changed();
    }
    await new Promise((resolve) => setTimeout(resolve, RECONNECT_INTERVAL));
  }
}
