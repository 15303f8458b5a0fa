/** The rule for commands that act on many tasks: which waits they may end, and how they identify one. */
import type { FailureType } from '../errors/failures';
import type { Question } from './details';
import { countAcceptances, hashChanges } from '../delegation/acceptance';
import { inputHash } from './approval';
import { type TaskState, assignmentOf, resolutionsOf, sharedRootOfStep, undoStep } from '../event-log/state';
import { formatUndoSuffix } from '../saga/failed-undos';

/** A retry after these failures may repeat an effect, overrules the answer of a person, or cannot help. */
const DECIDED_SINGLY: readonly string[] = [
  'TaskFull',
  'OutcomeUnknown',
  'RecordsMissing',
  'UndoLate',
  'ApprovalRefused',
  'ApprovalTimedOut',
  'RequiredCallRefused',
  'WorkRejected',
  'QuestionExpired',
] satisfies FailureType[];

/** Returns true if a command may retry this wait along with others. A person decides all other waits singly. */
export function mayRetryInBulk(question: Question): boolean {
  return question.kind === 'parked' && !DECIDED_SINGLY.includes(question.failure.type);
}

/** Identifies a wait among those of its step, so that a retry cannot reach a later one. Undefined for approvals and questions. */
export function waitId(state: TaskState, question: Question): string | undefined {
  if (question.kind !== 'parked') return undefined;
  const { step, undoing, isSave, failure } = question;
  const retries = isSave
    ? (state.saving?.retries ?? 0)
    : resolutionsOf(state, undoing ? undoStep(step) : step);
  // A caller whose code has changed is checked again without a retry, and may then fail in another way.
  return `${undoing ? `undo${formatUndoSuffix(state, step)}` : 'act'}/${retries}/${failure.type}`;
}

/**
 * Identifies the parking that a person has seen, like the hash of a question. Each later parking of the step has another
 * hash. Cadre's own later tries of an undo, and its checks of changed code, continue the same wait.
 */
export function hashParking(state: TaskState, question: Question & { readonly kind: 'parked' }): string {
  const { step, failure, replaced = '' } = question;
  const work = [sharedRootOfStep(state, step), step, assignmentOf(state, step)?.before.length ?? 0, replaced];
  return inputHash([...work, waitId(state, question), countAcceptances(state, step), hashChanges(failure)]);
}
