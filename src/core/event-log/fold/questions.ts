/** Changes of a task's state when an event of an approval or of a question to a person occurs. */
import type { TaskEvent } from '../event';
import type { GivenAnswer } from '../../task/questions';
import { type TaskState, answersTo, stepState } from '../state';
import { afterRefusal } from '../../breaker/refusal';
import { handedBackOf } from '../../attempt/handed-back';
import { omitUndefined } from '../../values/omit-undefined';
import { type Changes, type Put, withAnswers, withPhaseOfQuestions, withAttempt, withStep } from './changes';

export const QUESTION_CHANGES: Changes<
  | 'approvalRequested'
  | 'approvalAnswered'
  | 'approvalWithdrawn'
  | 'questionAsked'
  | 'questionAnswered'
  | 'questionExpired'
  | 'questionWithdrawn'
> = {
  approvalRequested: (state, { step, hash, until }, put) => {
    const before = stepState(state, step);
    // An approval may expire between two attempts.
    const handedBack =
      before.kind === 'refused'
        ? afterRefusal(before)
        : before.kind === 'waiting'
          ? before.handedBack
          : undefined;
    const asks = { kind: 'awaitingApproval' as const, hash, ...omitUndefined({ until, handedBack }) };
    return withPhaseOfQuestions(withStep(state, step, asks, put));
  },
  approvalAnswered: (state, event, put) => {
    const { step, answer, hash, at } = event;
    const next = waitsAgain(state, event, put);
    return answer === 'yes' && at !== undefined
      ? { ...next, approvals: put(next.approvals, step, { hash, at }) }
      : next;
  },
  approvalWithdrawn: waitsAgain,
  questionAsked: asked,
  questionAnswered: (state, { step, name, hash, answer, by, note, at }, put) =>
    answered(state, step, { kind: 'answered', name, hash, answer, by, note, at }, put),
  questionExpired: (state, { step }, put) => {
    const before = stepState(state, step);
    if (before.kind !== 'asking') return state;
    const { name, hash } = before;
    return answered(state, step, { kind: 'expired', name, hash }, put);
  },
  questionWithdrawn: waitsAgain,
};

function waitsAgain(state: TaskState, { step }: { readonly step: string }, put: Put): TaskState {
  const before = stepState(state, step);
  const handedBack = before.kind === 'awaitingApproval' ? before.handedBack : undefined;
  return withPhaseOfQuestions(
    withStep(state, step, { kind: 'waiting', ...omitUndefined({ handedBack }) }, put),
  );
}

function asked(state: TaskState, event: TaskEvent & { type: 'questionAsked' }, put: Put): TaskState {
  // Copy only these fields: an event from the log has more fields than its type.
  const { step, name, question, options, about, from, purpose, hash, until } = event;
  const asking = {
    kind: 'asking' as const,
    name,
    question,
    ...omitUndefined({ options, about, from, purpose }),
    hash,
    ...omitUndefined({ until }),
    ...handedBackOf(event),
  };
  const next = withPhaseOfQuestions(withStep(withAttempt(state, step, put), step, asking, put));
  if (event.storedAnswers === undefined) return next;
  const storedAnswers = put(next.storedAnswers, step, event.storedAnswers);
  return withAnswers({ ...next, storedAnswers }, step, () => false);
}

/**
 * Returns the state in which the step waits to run again, with the answer and the state of its last attempt.
 */
function answered(state: TaskState, step: string, given: GivenAnswer, put: Put): TaskState {
  const answers = put(state.answers, step, [...answersTo(state, step), given]);
  const before = stepState(state, step);
  const left = before.kind === 'asking' ? { handedBack: handedBackOf(before) } : {};
  return withPhaseOfQuestions(withStep({ ...state, answers }, step, { kind: 'waiting', ...left }, put));
}
