import {
  CancellationScope,
  allHandlersFinished,
  condition,
  continueAsNew,
  defineSignal,
  getExternalWorkflowHandle,
  setHandler,
  upsertMemo,
} from '@temporalio/workflow';
import { JOIN_SIGNAL, LEAVE_SIGNAL, QUEUE_SIGNAL } from '../../../core/naming/names';
import type { QueueEntry, QueueNotice } from '../../../core/task/queue';
import { patched } from '../../../workflows/patches';
import { sleepOrUntil } from '../../../workflows/sleep-or-until';
import { followCurrentVersion } from '../../../workflows/versions';
import { HOLDER_MEMO, Line, type Place } from '../core/line';
import { type Watch, watchHolder } from './watch-holder';
import { isHistoryLong } from '../../../workflows/history-bound';

const NOTICES_AT_ONCE = 200;

const joinSignal = defineSignal<[unknown]>(JOIN_SIGNAL);
const leaveSignal = defineSignal<[unknown]>(LEAVE_SIGNAL);

/**
 * Gives the tasks of one key their turns. It ends as soon as it is empty. The next task starts it
 * again. A cancellation has no effect, because the tasks still need their turns.
 */
export function cadreQueue(places: unknown[] = [], earlierWatch: unknown = {}): Promise<void> {
  const watch = earlierWatch as Watch;
  const hasTimers = patched('queue-timers');
  const line = new Line(places as Place[], hasTimers);
  setHandler(joinSignal, (entry) => line.join(entry, Date.now()), {
    description: 'Adds a task to the queue',
  });
  setHandler(leaveSignal, (member) => line.leave(member), { description: 'Removes a task from the queue' });
  return CancellationScope.nonCancellable(() =>
    hasTimers ? Promise.race([serve(line, watch), watchHolder(line, watch)]) : serve(line, watch),
  );
}

async function serve(line: Line, watch: Watch): Promise<void> {
  const isChecking = (): boolean => watch.dueAt !== undefined && Date.now() >= watch.dueAt;
  // A new run would drop a running check, and the test server would then never skip time again.
  const isLong = (): boolean => isHistoryLong('queue', isChecking());
  const hasWork = (): boolean => line.places.length === 0 || line.hasNotices(Date.now());
  const hasDelay = (): boolean => line.delayAt(Date.now()) > 0;
  let shown: QueueEntry | undefined;
  for (;;) {
    // A round ends before the next one begins, so each task gets its notices in order.
    await Promise.all(
      line.takeNotices(NOTICES_AT_ONCE, Date.now()).map(([place, notice]) => send(line, place, notice)),
    );
    const { holder } = line;
    if (holder !== undefined && holder !== shown) upsertMemo({ [HOLDER_MEMO]: (shown = holder) });
    const [first] = line.places;
    const delay = line.delayAt(Date.now());
    // A new first task may need a timer, although no notice is due.
    const hasChanged = (): boolean => hasWork() || isLong() || (hasDelay() && line.places[0] !== first);
    if (delay > 0) await sleepOrUntil(delay, 'wait for older tasks', hasChanged);
    else await condition(() => allHandlersFinished() && hasChanged());
    if (line.places.length === 0) return;
    if (isLong()) await continueAsNew<typeof cadreQueue>(line.places, watch);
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
