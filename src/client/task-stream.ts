/**
 * Reads the text that agents stream while they run. The text is in the heartbeats of the task's activities,
 * but not in the history, so missed text cannot be read later. This file finds the new part of each text.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { decodeArrayFromPayloads } from '@temporalio/common/lib/internal-non-workflow/index';
import { tsToMs } from '@temporalio/common/lib/time';
import { temporal } from '@temporalio/proto';
import { STREAM_POLL_INTERVAL, type StreamDetails, streamIn } from '../core/text-stream';
import { followTask } from './followers';

/** Text that an agent has streamed since the last poll. */
export interface StreamedText {
  /** Id of the step, or `plan` while the leader plans. */
  readonly step: string;
  readonly agent: string;
  /** Number of the attempt, from 1. */
  readonly attempt: number;
  /** The new text. */
  readonly text: string;
  /** Number of characters that are missing before `text`. Absent if none are missing. */
  readonly skipped?: number;
  /** Time of the heartbeat with the text, by the server's clock, in ms since 1970. */
  readonly time: number;
}

type PendingActivity = temporal.api.workflow.v1.IPendingActivityInfo;

/**
 * Yields the text that the agents of a task stream from now on, until the task ends or `signal` aborts.
 * Throws the server's errors.
 */
export async function* readStream(
  client: Client,
  workflowId: string,
  signal?: AbortSignal,
): AsyncGenerator<StreamedText> {
  const over = new AbortController();
  try {
    yield* looks(
      client,
      workflowId,
      signal,
      (queue) => void followTask(client, queue, workflowId, over.signal),
    );
  } finally {
    over.abort();
  }
}

/** Polls the activities of the task. Calls `follow` once with the task queue. */
async function* looks(
  client: Client,
  workflowId: string,
  signal: AbortSignal | undefined,
  follow: (queue: string) => void,
): AsyncGenerator<StreamedText> {
  const converter = client.options.loadedDataConverter;
  const reader = new StreamReader();
  for (let follows = false; ; follows = true) {
    if (signal?.aborted) return;
    const { raw, status, taskQueue } = await client.workflow.getHandle(workflowId).describe();
    if (!follows && status.name === 'RUNNING') follow(taskQueue);
    for (const pending of raw.pendingActivities ?? []) {
      if (!reader.isNew(pending)) continue;
      const payloads = pending.heartbeatDetails?.payloads ?? [];
      // Skip text that this client cannot decrypt.
      const [details] = await decodeArrayFromPayloads(converter, payloads).catch(() => []);
      const streamed = reader.next(pending, streamIn(details));
      if (streamed !== undefined) yield streamed;
    }
    if (status.name !== 'RUNNING') return;
    await delay(STREAM_POLL_INTERVAL, undefined, signal === undefined ? {} : { signal }).catch(
      () => undefined,
    );
  }
}

/** State of an activity at the last poll. Times are in ms since 1970. */
interface Seen {
  readonly startedAt: number;
  readonly heardAt: number;
  readonly characters: number;
}

/** Finds the new text in the heartbeats of activities. */
export class StreamReader {
  private readonly seen = new Map<string, Seen>();

  /** Returns true if the current attempt has sent a heartbeat since the last poll. */
  isNew(pending: PendingActivity): boolean {
    const { startedAt, heardAt } = timesOf(pending);
    // Before its first heartbeat, an attempt still has the details of the previous attempt. Its heartbeat
    // time is then its start time.
    return runs(pending) && heardAt > startedAt && heardAt > this.before(pending).heardAt;
  }

  /** Returns the new part of `stream`, or undefined if there is none. */
  next(pending: PendingActivity, stream: StreamDetails | undefined): StreamedText | undefined {
    const { startedAt, heardAt } = timesOf(pending);
    const { characters: before } = this.before(pending);
    const { characters = before, text = '' } = stream ?? {};
    const news = text === '' ? 0 : Math.max(0, characters - before);
    this.seen.set(stepOf(pending), { startedAt, heardAt, characters: before + news });
    if (news === 0) return undefined;
    const skipped = Math.max(0, news - text.length);
    return {
      step: stepOf(pending),
      agent: pending.activityType?.name ?? '',
      attempt: pending.attempt ?? 1,
      text: text.slice(-news),
      ...(skipped === 0 ? {} : { skipped }),
      time: heardAt,
    };
  }

  /** Returns the state of the same attempt at the last poll. */
  private before(pending: PendingActivity): Seen {
    const { startedAt } = timesOf(pending);
    const seen = this.seen.get(stepOf(pending));
    return seen?.startedAt === startedAt ? seen : { startedAt, heardAt: 0, characters: 0 };
  }
}

const { PENDING_ACTIVITY_STATE_STARTED: STARTED, PENDING_ACTIVITY_STATE_CANCEL_REQUESTED: CANCEL_REQUESTED } =
  temporal.api.enums.v1.PendingActivityState;

function runs({ state }: PendingActivity): boolean {
  return state === STARTED || state === CANCEL_REQUESTED;
}

function stepOf({ activityId }: PendingActivity): string {
  return activityId ?? '';
}

function timesOf({ lastStartedTime, lastHeartbeatTime }: PendingActivity): Omit<Seen, 'characters'> {
  return {
    startedAt: lastStartedTime ? tsToMs(lastStartedTime) : 0,
    heardAt: lastHeartbeatTime ? tsToMs(lastHeartbeatTime) : 0,
  };
}
