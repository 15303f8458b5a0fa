import { setHandler, workflowInfo } from '@temporalio/workflow';
import type { Resume } from '../../core/task/resume-input';
import type { TaskResult, TaskState } from '../../core/event-log/state';
import type { TaskInput } from '../../core/task/input';
import type { HumanInput } from './human-input';
import { answerUpdate, dismissUpdate, resolveUpdate, stateQuery } from '../messages';
import { TaskRun } from './task-run';

/**
 * Plans how to reach a goal, runs the steps of the plan, and returns the outputs that no other step uses. If
 * the task fails or is cancelled, its completed steps are undone. Fails as a typed ApplicationFailure (see
 * FAILURES in `core/errors/failures.ts`).
 */
export function task(start: TaskInput | Resume<TaskState>): Promise<TaskResult> {
  return runTask(start, true);
}

/** Runs a task (`led` is true) or a saga. */
export function runTask(start: unknown, led: boolean): Promise<TaskResult> {
  const run = new TaskRun(led);
  // An update can arrive with the start of a run, and runs as soon as its handler is set. `execute` must
  // restore the state before that.
  const result = run.execute(start);
  handleMessages(() => run.state, run.humanInput);
  setHandler(dismissUpdate, () => run.humanInput.dismiss(), {
    validator: () => run.humanInput.validateDismissal(),
    description: 'Ends a turn that waits only for approvals or browser calls, and keeps its completed work',
  });
  return result;
}

/** Handles the query `state` and the updates with which people answer. */
export function handleMessages(state: () => TaskState, humanInput: HumanInput): void {
  setHandler(stateQuery, () => ({ historyLength: workflowInfo().historyLength, state: state() }), {
    description: "The task's state, and the length of the history that it was computed from",
  });
  setHandler(resolveUpdate, (resolving) => humanInput.resolve(resolving), {
    validator: (resolving) => humanInput.validateResolving(resolving),
    description: 'Retries, skips or fails a step or compensation that has run out of attempts',
  });
  setHandler(answerUpdate, (answering) => humanInput.answer(answering), {
    validator: (answering) => void humanInput.checkAnswering(answering),
    description:
      'Answers the question of a step: yes or no to an approval, with the hash of the input that was approved',
  });
}
