import { setTimeout as delay } from 'node:timers/promises';
import { isCadreError } from '../../core/errors/failures';
import type { TaskPart } from '../../core/streams/part';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import { type OutputSource, readOutput } from './output-reader';

/** Options of `task.parts`. */
export interface PartsOptions {
  /** Cursor of the last part that the caller has received. Default: the start of the task. */
  readonly from?: string | undefined;
  /** False: end after the parts that exist now. Default: wait for more until the task ends. */
  readonly follow?: boolean;
  /** Ends the parts without an error. The task continues. */
  readonly signal?: AbortSignal | undefined;
  /** True: if the task does not exist yet, wait for it until `signal` aborts. Default: throw TaskNotFound. */
  readonly waitForTask?: boolean;
}

/** Range of the interval in ms between checks for a task that does not exist yet. */
const WAIT_MINIMUM = 10;
const WAIT_MAXIMUM = 500;

export async function* readParts(
  source: OutputSource,
  { from, follow, signal, waitForTask = false }: PartsOptions,
): AsyncGenerator<TaskPart> {
  const events: OutputSource['events'] = waitForTask
    ? (over) => eventsOnceStarted(source, over)
    : source.events;
  for await (const item of readOutput({ ...source, events }, { from, follow, signal })) {
    if (item.kind === 'part') {
      const { step, agent } = item.part;
      const { skipped: _skipped, unstreamed: _unstreamed, ...body } = item.part.body;
      if (body.type !== 'items' && body.type !== 'wait') yield { ...body, step, agent, cursor: item.cursor };
    } else if (item.event.type === 'cancelRequested' && item.canStop) return;
  }
}

async function* eventsOnceStarted(
  source: OutputSource,
  signal: AbortSignal,
): AsyncGenerator<LoggedTaskEvent> {
  let hasStarted = false;
  for (let wait = WAIT_MINIMUM; ; wait = Math.min(1.2 * wait, WAIT_MAXIMUM)) {
    try {
      for await (const event of source.events(signal)) {
        hasStarted = true;
        yield event;
      }
      return;
    } catch (error) {
      if (hasStarted || !isCadreError(error) || error.type !== 'TaskNotFound') throw error;
    }
    await delay(wait, undefined, { signal });
  }
}
