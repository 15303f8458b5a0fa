import type { Resume } from '../../core/task/resume-input';
import type { SagaInput } from '../../core/saga/saga-input';
import type { TaskResult, TaskState } from '../../core/event-log/state';
import { runTask } from '../task/task';

/**
 * Runs the steps that its input declares, without a leader. Returns the outputs that no other step uses. If
 * the saga fails or is cancelled, its completed steps are undone. Fails as a typed ApplicationFailure (see
 * FAILURES in `core/errors/failures.ts`).
 */
export function saga(start: SagaInput | Resume<TaskState>): Promise<TaskResult> {
  return runTask(start, false);
}
