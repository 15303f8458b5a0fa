/** Finds the *open writes* of a conversation: writes that have not completed, and that no equal call has made up for. */
import { hasWorked } from '../../core/delegation/call-outcome';
import type { EndedCall } from '../../storage/transcript/ended-call';

export interface OpenWrites {
  readonly open: readonly EndedCall[];
  /** The writes that have completed in a later answer than the first open one. */
  readonly completed: readonly EndedCall[];
  /** True if each open write is followed by a completed one, which may have replaced it. */
  readonly mayBeReplaced: boolean;
}

/** `calls`: the ended calls of the conversation, after those that a handoff has passed on. */
export function findOpenWrites(calls: readonly EndedCall[]): OpenWrites {
  const candidates = calls.filter(({ isOpen }) => isOpen);
  const done = calls.filter(({ outcome, isOpen }) => hasWorked(outcome) && !isOpen);
  const open = candidates.filter((call) => {
    // An earlier equal call does not count: after on, off and a failed on, the switch is off.
    const since = done.filter(({ answer }) => answer >= call.answer);
    return !wasCompleted(call, candidates, since);
  });
  const [first, last] = [open[0]?.answer ?? Infinity, open.at(-1)?.answer ?? Infinity];
  const completed = done.filter(({ excerpt, answer }) => excerpt !== undefined && answer > first);
  return { open, completed, mayBeReplaced: completed.some(({ answer }) => answer > last) };
}

/** Returns true if one of the `done` calls is equal to `call`, or has corrected its name or its input. */
export function wasCompleted(
  call: EndedCall,
  failed: readonly EndedCall[],
  done: readonly EndedCall[],
): boolean {
  const { name, input, answer } = call;
  const later = done.filter((one) => one.answer > answer);
  // The model has misspelled the name.
  if (name === undefined) return later.some((one) => one.input === input);
  if (!isInvalid(call)) return done.some((one) => one.name === name && one.input === input);
  // The same input can never complete, so each invalid call of the answer needs any later one.
  const ofAnswer = [...failed, ...done].filter((one) => one.name === name && one.answer === answer);
  const alike = ofAnswer.filter(isInvalid);
  // A call that the answer already had, such as a skipped one, is no correction.
  const isNew = (one: EndedCall): boolean =>
    !ofAnswer.some((old) => !isInvalid(old) && old.input === one.input);
  return later.filter((one) => one.name === name && isNew(one)).length >= alike.length;
}

function isInvalid({ outcome }: EndedCall): boolean {
  return outcome.kind === 'invalid';
}
