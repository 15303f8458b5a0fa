import type { Worker } from '@temporalio/worker';

/** Stops a worker if it is running. Otherwise the SDK would throw an error. */
export function stopWorker(worker: Worker): void {
  if (worker.getState() === 'RUNNING') worker.shutdown();
}

/** True while the worker runs a task. */
export function isBusy(worker: Worker): boolean {
  // A worker that has failed may never count its tasks as ended.
  if (worker.getState() === 'FAILED') return false;
  const { numInFlightActivities, numInFlightWorkflowActivations } = worker.getStatus();
  return numInFlightActivities + numInFlightWorkflowActivations > 0;
}
