/** Timers that end a caller at its `scheduleToClose` while its delegates work. */
import { CancellationScope, sleep } from '@temporalio/workflow';
import { type Driver, stepsOf } from '../../core/engine/ending';
import { callerLimitTimer, timerEvents } from '../../core/task/human-input';
import { mustComplete } from '../../core/event-log/state';
import type { TaskRecord } from '../event-log/task-record';
import { patched } from '../patches';

/** Keeps the timers for the steps of `driver`. Calls `expired` after one has fired. The returned function stops them. */
export function startCallerTimers(task: TaskRecord, driver: Driver, expired: () => void): () => void {
  const timers = new Map<string, CancellationScope>();
  const start = (id: string, deadline: number): void => {
    const timer = new CancellationScope({
      cancellable: true,
      parent: new CancellationScope({ cancellable: false }),
    });
    timers.set(id, timer);
    const summary = callerLimitTimer(id);
    timer
      .run(async () => {
        await sleep(Math.max(1, deadline - Date.now()), { summary });
        for (const event of timerEvents(task.state, summary)) task.record(event);
        expired();
      })
      .catch(() => undefined);
  };
  const update = (): void => {
    const { state } = task;
    const deadlines = task.clocks.deadlines(state);
    // A failure would outrank the cancellation.
    if (state.cancellation !== undefined && !mustComplete(state)) deadlines.clear();
    for (const [id, timer] of timers) if (!deadlines.has(id) && timers.delete(id)) timer.cancel();
    for (const [id, deadline] of deadlines) {
      const isMissing = !timers.has(id) && stepsOf(state, driver).some((step) => step.id === id);
      if (isMissing && patched('limit-includes-delegates')) start(id, deadline);
    }
  };
  task.clockListeners.add(update);
  update();
  return () => {
    task.clockListeners.delete(update);
    for (const timer of timers.values()) timer.cancel();
  };
}
