import { setHandler } from '@temporalio/workflow';
import { checkStoppable, readStopRequest, stopEvents } from '../../core/delegation/stop-requests';
import { withApplicationFailure } from '../../core/errors/failure-info';
import type { TaskRecord } from '../event-log/task-record';
import { stopUpdate } from '../messages';

/** Handles the update with which a person stops one call. `decide` lets the scheduler act on it. */
export function handleStops(task: TaskRecord, decide: () => void): void {
  const stop = (request: unknown): void => {
    for (const event of stopEvents(task.state, request)) task.record(event);
    decide();
  };
  setHandler(stopUpdate, stop, {
    validator: (request) =>
      withApplicationFailure(() => checkStoppable(task.state, readStopRequest(request))),
    description: 'Stops and undoes one call, while the other steps continue',
  });
}
