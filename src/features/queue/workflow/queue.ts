import {
  CancellationScope,
  allHandlersFinished,
  condition,
  continueAsNew,
  defineSignal,
  getExternalWorkflowHandle,
  setHandler,
  upsertMemo,
  workflowInfo,
} from '@temporalio/workflow';
import { JOIN_SIGNAL, LEAVE_SIGNAL, QUEUE_SIGNAL } from '../../../core/names';
import type { QueueEntry, QueueNotice } from '../../../core/task/queue';
import { followCurrentVersion } from '../../../workflows/versions';
import { HOLDER_MEMO, Line, type Place } from '../core/line';

/** History length at which a busy queue continues as new. */
const HISTORY_MAXIMUM_EVENTS = 500;
const NOTICES_AT_ONCE = 200;

const joinSignal = defineSignal<[unknown]>(JOIN_SIGNAL);
const leaveSignal = defineSignal<[unknown]>(LEAVE_SIGNAL);

/**
 * Gives the tasks of one key their turns. It has no timer, and ends as soon as it is empty. The next task starts it
 * again. A cancellation has no effect, because the tasks still need their turns.
 */
export function cadreQueue(places: unknown[] = []): Promise<void> {
  const line = new Line(places as Place[]);
  setHandler(joinSignal, (entry) => line.join(entry), { description: 'Adds a task to the queue' });
  setHandler(leaveSignal, (member) => line.leave(member), { description: 'Removes a task from the queue' });
  return CancellationScope.nonCancellable(() => serve(line));
}

async function serve(line: Line): Promise<void> {
  const isLong = (): boolean => workflowInfo().historyLength >= HISTORY_MAXIMUM_EVENTS;
  const hasWork = (): boolean => line.places.length === 0 || line.places.some(({ isTold }) => !isTold);
  let shown: QueueEntry | undefined;
  for (;;) {
    // A round ends before the next one begins, so each task gets its notices in order.
    await Promise.all(line.takeNotices(NOTICES_AT_ONCE).map(([place, notice]) => send(line, place, notice)));
    const { holder } = line;
    if (holder !== undefined && holder !== shown) upsertMemo({ [HOLDER_MEMO]: (shown = holder) });
    await condition(() => allHandlersFinished() && (hasWork() || isLong()));
    if (line.places.length === 0) return;
    if (isLong()) await continueAsNew<typeof cadreQueue>(line.places);
  }
}

function send(line: Line, place: Place, notice: QueueNotice): Promise<void> {
  return getExternalWorkflowHandle(place.entry.id, place.entry.runId)
    .signal(QUEUE_SIGNAL, notice)
    .then(
      () => line.delivered(place, notice),
      () => line.undelivered(place),
    );
}

followCurrentVersion(cadreQueue);
