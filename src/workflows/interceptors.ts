/** Workflow interceptors that start a task in workflow code, and complete or undo its `Saga` when it ends. */
import {
  CancellationScope,
  type WorkflowInterceptors,
  type WorkflowInterceptorsFactory,
  workflowInfo,
} from '@temporalio/workflow';
import { BUILT_IN_WORKFLOWS, TASK_WORKFLOW } from '../core/naming/names';
import { guard, inHandler } from './saga/saga-guard';
import { applySettings, passSettings, startState } from './apply-settings';
import { startByName } from './task/start-by-name';
import type { StoredOutcome } from '../core/hooks/hook-request';
import { outcomeOfError, outcomeOfValue, startEndHook } from './hooks/end-hook';
import { failureOf } from './failure-of';
import { warningsField } from '../core/task/warnings';

export const interceptors: WorkflowInterceptorsFactory = () => {
  const { workflowType } = workflowInfo();
  if (workflowType === TASK_WORKFLOW) return { inbound: [startByName] };
  // Cadre's built-in workflows do not use the class `Saga`.
  return BUILT_IN_WORKFLOWS.includes(workflowType) ? {} : sagaInterceptors();
};

const sagaInterceptors = (): WorkflowInterceptors => ({
  inbound: [
    {
      async execute(input, next) {
        guard.whole = CancellationScope.current();
        const forward = new CancellationScope();
        guard.forward = forward;
        try {
          const result = await forward.run(() => next(input));
          await guard.saga?.complete();
          const starting = endHook(() => outcomeOfValue(result));
          if (starting !== undefined) await starting;
          return result;
        } catch (error) {
          const failure = failureOf(error);
          // Any other error is a bug in the workflow code. Temporal retries the workflow task until the code
          // is fixed.
          if (failure === undefined) throw error;
          const thrown = guard.saga === undefined ? error : await guard.saga.fail(failure);
          const starting = endHook(() => outcomeOfError(thrown, guard.whole?.consideredCancelled));
          if (starting !== undefined) await starting;
          throw thrown;
        }
      },
      async handleSignal(input, next) {
        try {
          await inHandler(() => next(input));
        } catch (error) {
          const failure = failureOf(error);
          // This failure would end the workflow at once, without compensations. So the saga fails instead.
          if (failure === undefined || guard.saga === undefined) throw error;
          guard.saga.failBy(failure);
        }
      },
      async handleUpdate(input, next) {
        try {
          return await inHandler(() => next(input));
        } catch (error) {
          const failure = failureOf(error);
          // A TemporalFailure only rejects the update. Any other failure would end the workflow at once,
          // without compensations.
          if (failure === undefined || failure === error || guard.saga === undefined) throw error;
          guard.saga.failBy(failure);
          throw failure;
        }
      },
    },
    applySettings,
  ],
  outbound: [
    {
      continueAsNew(input, next) {
        guard.saga?.checkContinuing(input.args[0]);
        return next(input);
      },
    },
    passSettings,
  ],
});

/** Starts `onEnd` if the workflow is a task: it has a `Saga`, or was started with the settings of a task. */
function endHook(outcome: () => StoredOutcome): Promise<void> | undefined {
  // A child workflow also gets settings, to share the budget of its parent.
  const settings = workflowInfo().parent === undefined ? guard.settings : undefined;
  const state = guard.saga?.state ?? (settings && startState(settings));
  return state && startEndHook(state, () => withSagaWarnings(outcome()));
}

function withSagaWarnings(outcome: StoredOutcome): StoredOutcome {
  if (outcome.kind !== 'completed' || guard.saga === undefined) return outcome;
  return { ...outcome, ...warningsField(guard.saga.state) };
}
