/** Live updates of a task: its events, the text of its agents, and its running steps. */
import { setTimeout as delay } from 'node:timers/promises';
import type { TaskHandle } from '../../../assembly/task-handle';
import type { PendingStep } from '../../../client/task/task-description';
import { isUnreadable } from '../../../core/errors/key-failure';
import type { LoggedTaskEvent } from '../../../core/event-log/projection';
import type { FeedItem } from '../api';
import { Channel } from './channel';
import { pageFailure } from './page-failure';
import { pause } from '../../../util/waiting';

/** Maximum number of events in one item. */
const EVENTS_MAXIMUM = 500;
/** Interval in ms between checks for running steps. */
const LOOK_INTERVAL = 1000;

/** Yields what happens after the event `after`, until the task ends or `signal` aborts. Never throws. */
export async function* taskFeed(
  task: TaskHandle,
  after: number,
  signal: AbortSignal,
): AsyncGenerator<FeedItem> {
  const ended = new AbortController();
  const over = AbortSignal.any([signal, ended.signal]);
  const channel = new Channel<FeedItem | LoggedTaskEvent>();
  const end = (last: FeedItem): void => {
    channel.push(last);
    channel.close();
  };
  const fail = (error: unknown): void => end({ kind: 'failed', failure: pageFailure(error) });
  void readEvents(task, after, over, channel).then(() => end({ kind: 'ended' }), fail);
  const sent = new Map<string, number>();
  void retrying(() => readText(task, over, channel, sent), over).catch(fail);
  void retrying(() => watchPending(task, over, channel), over).catch(fail);
  try {
    for await (const items of channel) yield* grouped(items);
  } finally {
    ended.abort();
  }
}

type Sink = Channel<FeedItem | LoggedTaskEvent>;

/** Runs `read` again after each error, until it completes or `signal` aborts. Rejects if data cannot be decrypted. */
async function retrying(read: () => Promise<void>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      return await read();
    } catch (error) {
      if (isUnreadable(error)) throw error;
      await pause(LOOK_INTERVAL, signal);
    }
  }
}

async function readEvents(task: TaskHandle, after: number, signal: AbortSignal, to: Sink): Promise<void> {
  for await (const event of task.events({ follow: true, signal })) if (event.number > after) to.push(event);
}

/** A stream always begins at the start of the task. `sent` counts the characters per step that the page has. */
async function readText(
  task: TaskHandle,
  signal: AbortSignal,
  to: Sink,
  sent: Map<string, number>,
): Promise<void> {
  const read = new Map<string, number>();
  for await (const piece of task.stream({ signal })) {
    const before = read.get(piece.step) ?? 0;
    const text = piece.text.slice((sent.get(piece.step) ?? 0) - before);
    read.set(piece.step, before + piece.text.length);
    if (text === '') continue;
    sent.set(piece.step, before + piece.text.length);
    to.push({ kind: 'text', text: { ...piece, text } });
  }
}

/**
 * Reports the running steps at once and whenever they change. History only has attempts that have ended.
 * Also reports an error, which the page shows until the next item.
 */
async function watchPending(task: TaskHandle, signal: AbortSignal, to: Sink): Promise<void> {
  let before: string | undefined;
  while (!signal.aborted) {
    const pending: PendingStep[] = await task.pending().catch((error: unknown) => {
      to.push({ kind: 'failed', failure: pageFailure(error) });
      throw error;
    });
    const now = JSON.stringify(pending);
    if (now !== before) to.push({ kind: 'pending', pending });
    before = now;
    await delay(LOOK_INTERVAL, undefined, { signal });
  }
}

/** Puts consecutive events into one item. */
function* grouped(items: readonly (FeedItem | LoggedTaskEvent)[]): Generator<FeedItem> {
  let events: LoggedTaskEvent[] = [];
  for (const item of items) {
    if ('type' in item) {
      events.push(item);
      if (events.length < EVENTS_MAXIMUM) continue;
    }
    if (events.length > 0) yield { kind: 'events', events };
    events = [];
    if ('kind' in item) yield item;
  }
  if (events.length > 0) yield { kind: 'events', events };
}
