/** The approvals that the user of a chat may answer. */
import type { TaskHandle } from '../../../assembly/task-handle';
import { isCadreError } from '../../../core/errors/failures';
import { isRecord, valueAt } from '../../../core/values/json';
import { readPurpose } from '../../../core/task/question-purpose';
import { type TaskState, isOpen } from '../../../core/event-log/state';
import type { QuestionPart } from '../../../core/streams/part';
import { TurnRecords } from '../../../storage/thread/thread-store';

export interface Approver {
  readonly name: string;
  /** True if the user also approves delegates. */
  readonly ofDelegates: boolean;
  /** True if the user also approves writes that ask only because of untrusted text. */
  readonly afterUntrusted: boolean;
  /** True if the user answers no other approvals. */
  readonly onlyAfterUntrusted?: boolean;
}

export type Asked = Pick<QuestionPart, 'step' | 'hash'>;
type Turn = Pick<TaskHandle<unknown>, 'question'>;

export const DISMISSED =
  'The user has sent a new message instead, which you get next. Call no more tools, and end with one short sentence.';

/** Returns the call that `asked` is about, if it is an open approval that the user may answer. */
export async function readApproval(
  turn: Turn,
  { step, hash }: Asked,
  approver: Approver,
): Promise<{ readonly tool: string; readonly input: unknown } | undefined> {
  const question = await turn.question(step).catch(unlessNotAsked);
  if (question?.hash !== hash) return undefined;
  if (question.kind === 'approval')
    return approver.ofDelegates ? { tool: question.agent, input: question.input } : undefined;
  if (readPurpose(question) !== 'toolApproval') return undefined;
  const { tool, input } = isRecord(question.about) ? question.about : {};
  return mayApprove(approver, question.about) ? { tool: String(tool), input } : undefined;
}

/** Returns true if the user may answer the approval of a tool with this `about`. */
export function mayApprove({ afterUntrusted, onlyAfterUntrusted }: Approver, about: unknown): boolean {
  return valueAt(about, ['untrusted']) === undefined ? !onlyAfterUntrusted : afterUntrusted;
}

/** Does nothing if the approval is not the user's, or if another tab or person has answered first. */
export async function answerApproval(
  turn: TaskHandle<unknown>,
  asked: Asked,
  approver: Approver,
  { approved, reason: note }: { readonly approved: boolean; readonly reason: string },
): Promise<void> {
  if ((await readApproval(turn, asked, approver)) === undefined) return;
  const { step, hash } = asked;
  await turn.answer(step, approved ? 'yes' : 'no', { hash, note, by: approver.name }).catch(unlessNotAsked);
}

/** Returns the open questions and approvals of a turn. */
export function listAsked({ steps }: TaskState): Asked[] {
  return Object.entries(steps).flatMap(([step, now]) => ('hash' in now ? [{ step, hash: now.hash }] : []));
}

/** Like {@link listAsked}, without waiting for the start of the turn. */
export async function listOpenQuestions(turn: TaskHandle<unknown>): Promise<Asked[]> {
  if ((await new TurnRecords(turn.store, turn.id).start.read())?.kind !== 'started') return [];
  const { state } = await turn.describe();
  return isOpen(state.phase) ? listAsked(state) : [];
}

/** Refuses an approval, because the user has typed a message in its place. */
export function dismissApproval(turn: TaskHandle<unknown>, asked: Asked, approver: Approver): Promise<void> {
  return answerApproval(turn, asked, approver, { approved: false, reason: DISMISSED });
}

export function unlessNotAsked(error: unknown): undefined {
  if (isCadreError(error) && error.type === 'NotAsked') return undefined;
  throw error;
}
