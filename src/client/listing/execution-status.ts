/** Status of a task or saga, over all its runs. */
export type ExecutionStatus = 'running' | 'completed' | 'failed' | 'cancelled' | 'terminated' | 'timedOut';

/** Status for each status name of the SDK. */
const STATUS: Readonly<Record<string, ExecutionStatus>> = {
  RUNNING: 'running',
  CONTINUED_AS_NEW: 'running',
  COMPLETED: 'completed',
  FAILED: 'failed',
  CANCELLED: 'cancelled',
  TERMINATED: 'terminated',
  TIMED_OUT: 'timedOut',
};

export function executionStatus({ status }: { readonly status: { readonly name: string } }): ExecutionStatus {
  return STATUS[status.name] ?? 'running';
}
