/** Tells a person who has come too late what became of a question. */
import { SAVE_STEP } from '../crdt/saving/saves';
import type { LoggedTaskEvent } from '../event-log/projection';
import { type TaskState, isOpen } from '../event-log/state';
import { oneLine } from '../text/one-line';

export interface WaitEnding {
  readonly step: string;
  /** In ms since 1970. */
  readonly time: number;
  /** A sentence without its full stop. */
  readonly text: string;
  /** Present for a completed undo. It ends a wait only if no answer has. */
  readonly isUndo?: true;
}

const ANSWER_LENGTH = 200;

/** Returns undefined for an event that ends no wait. */
export function readWaitEnding(event: LoggedTaskEvent): WaitEnding | undefined {
  const { type, time } = event;
  if (type === 'approvalAnswered' || type === 'questionAnswered')
    return { step: event.step, time, text: formatDecision(event.answer, event) };
  if (type === 'stepResolved' || type === 'compensationResolved')
    return { step: event.step, time, text: formatDecision(event.how, event) };
  if (type === 'saveResolved') return { step: SAVE_STEP, time, text: formatDecision(event.how, event) };
  if (type === 'approvalTimedOut' || type === 'questionExpired')
    return { step: event.step, time, text: 'The time for an answer has passed' };
  if (type === 'approvalWithdrawn' || type === 'questionWithdrawn')
    return { step: event.step, time, text: 'The task has withdrawn this question' };
  return type === 'compensated'
    ? { step: event.step, time, text: 'The call has been undone', isUndo: true }
    : undefined;
}

function formatDecision(
  answer: string,
  { by, note }: { readonly by?: string; readonly note: string },
): string {
  const reason = note === '' ? '' : ` (${oneLine(note, ANSWER_LENGTH)})`;
  return `${by || 'A person'} has already answered "${oneLine(answer, ANSWER_LENGTH)}"${reason}`;
}

interface Closed {
  readonly state: TaskState;
  readonly endings: readonly WaitEnding[];
  /** True if the step waits with another question now. */
  readonly asksAgain: boolean;
}

/** Says why a wait of `step` is not open. `since`: the start of that wait. Default: the step's last wait. */
export function explainClosedWait(
  { state, endings, asksAgain }: Closed,
  step: string,
  since?: number,
): string {
  const own = endings.filter((ending) => ending.step === step);
  const ending =
    since === undefined ? (own.findLast(({ isUndo }) => !isUndo) ?? own.at(-1)) : findFirstAfter(own, since);
  if (asksAgain)
    return `${ending?.text ?? 'The question has changed'}. The step now waits again, so read its new question`;
  if (ending !== undefined) return ending.text;
  return isOpen(state.phase) ? 'The step does not wait for an answer at the moment' : 'The task has ended';
}

/** The answer to the previous question may have the same time as the start of this one. */
function findFirstAfter(endings: readonly WaitEnding[], since: number): WaitEnding | undefined {
  return endings.find(({ time }) => time > since) ?? endings.findLast(({ time }) => time === since);
}
