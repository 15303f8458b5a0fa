import type { LocalOutcome } from '../../activities/local-run/local-run';
import { TaskFailedError } from '../../client/task/task-failed-error';
import { stepFailure, timeLimitReached } from '../../core/engine/ending';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type TaskState, stepState, endsUndone } from '../../core/event-log/state';
import { CANCELLED } from '../../core/engine/step-failure';
import type { Action } from '../../core/engine/next-actions';
import type { Step } from '../../core/task/plan';

/** Returns the error of a task that has not completed in this process, as `task.result()` throws it. */
export function outcomeError(state: TaskState, outcome: Exclude<LocalOutcome, { kind: 'completed' }>): Error {
  if (outcome.kind === 'blocked') return unsupported(outcome.action) ?? waitError(state);
  if (outcome.kind === 'cancelled' && state.cancellation !== 'timeLimit') {
    return new TaskFailedError(CANCELLED, undefined, undefined);
  }
  const error = outcome.kind === 'failed' ? stepFailure(state, outcome) : timeLimitReached(state);
  const compensations = endsUndone(state, failureInfo(error)) ? state.compensations : undefined;
  const details = { ...(error.details as object), ...omitUndefined({ compensations }) };
  return new TaskFailedError(failureInfo(error), details, error);
}

function unsupported(action: Action): CadreError | undefined {
  const { id, vote, wait } = 'step' in action ? action.step : ({} as Partial<Step>);
  if (vote !== undefined)
    return new CadreError('InputInvalid', `Step "${id}" is a vote, which needs TestCadre`);
  return (
    wait &&
    new CadreError(
      'InputInvalid',
      `Step "${id}" waits for a message: pass it as \`messages: [{ name: '${wait.message}', data }]\``,
    )
  );
}

function waitError(state: TaskState): CadreError {
  const { phase } = state;
  const step = 'step' in phase ? phase.step : '';
  const now = stepState(state, step);
  if (now.kind === 'asking' && phase.kind === 'awaitingAnswer') {
    const message = `Step "${step}" asks "${now.question}": pass an answer as \`answers: { '${now.name}': … }\``;
    return new CadreError('QuestionAsked', message, { details: now });
  }
  const reason = 'failure' in phase ? `: ${phase.failure.message}` : '';
  return new CadreError('NeedsAttention', `The task waits for a person at step "${step}"${reason}`, {
    details: phase,
  });
}
