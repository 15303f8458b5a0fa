/**
 * Finds the *open writes* of a conversation: writes that have not completed, and that the records do not show as done.
 * The first row that applies to a write decides:
 *
 * | the write | result |
 * |---|---|
 * | An equal call has completed at a later position. | done |
 * | Its input was invalid, and a call of a later answer has the same valid fields. | done |
 * | Its tool has completed its `max`, and the write is not unanswered. | done |
 * | Cadre has skipped it, and the model has not tried it again. | open, and in `skipped` |
 * | A call of a later answer has completed. | open, and `mayBeReplaced` |
 * | Otherwise. | open |
 */
import { type CallOutcome, hasWorked } from '../../core/delegation/call-outcome';
import type { EndedCall } from '../../storage/transcript/ended-call';
import { hasSameFields } from './input-fields';

export interface OpenWrites {
  readonly open: readonly EndedCall[];
  /** The open writes that Cadre has skipped, and that the model has not tried again. */
  readonly skipped: readonly EndedCall[];
  /** The writes and reads that have completed in a later answer than the first open write. */
  readonly completed: readonly EndedCall[];
  /** True if each open write is followed by a completed call, which may have replaced it or shown that it is done. */
  readonly mayBeReplaced: boolean;
}

type Match = (write: EndedCall, later: EndedCall) => boolean;

/**
 * `calls`: the ended calls of the conversation in their order, after those that a handoff has passed on.
 * `hasCompletedMax`: returns true if a tool has completed all calls that the option `calls` allows.
 */
export function findOpenWrites(
  calls: readonly EndedCall[],
  hasCompletedMax: (name: string) => boolean = () => false,
): OpenWrites {
  const candidates = calls.filter(({ isOpen }) => isOpen);
  const done = calls.filter(({ outcome, isOpen }) => hasWorked(outcome) && !isOpen);
  const positions = new Map(calls.map((call, position) => [call, position]));
  // An invalid input can never complete. Its hash may be that of another call with the same id.
  const repeats: Match = (write, later) =>
    write.outcome.kind !== 'invalid' &&
    isEqual(write, later) &&
    (positions.get(later) ?? 0) > (positions.get(write) ?? 0);
  const corrects: Match = (write, later) => isCorrection(write, later, calls);
  const isNeedless = ({ name, outcome }: EndedCall): boolean =>
    name !== undefined && !isUnanswered(outcome) && hasCompletedMax(name);

  const open = listUnmatched(candidates, done, [repeats, corrects]).filter((write) => !isNeedless(write));
  const triesAgain: Match = (write, later) => isEqual(write, later) && later.answer > write.answer;
  const skipped = listUnmatched(candidates, calls, [triesAgain]).filter(
    (write) => write.outcome.kind === 'skipped' && open.includes(write),
  );
  return { open, skipped, ...findLaterCalls(open, done) };
}

/** `done`: the completed calls, of which only those with an excerpt count. */
export function findLaterCalls(
  open: readonly EndedCall[],
  done: readonly EndedCall[],
): Pick<OpenWrites, 'completed' | 'mayBeReplaced'> {
  const [first, last] = [open[0]?.answer ?? Infinity, open.at(-1)?.answer ?? Infinity];
  const completed = done.filter(({ excerpt, answer }) => excerpt !== undefined && answer > first);
  return { completed, mayBeReplaced: completed.some(({ answer }) => answer > last) };
}

/** Returns true if the reply to a write was lost. That write may be one of a delegate. */
export function isUnanswered(outcome: CallOutcome): boolean {
  return outcome.kind === 'unanswered' || (outcome.kind === 'unfinished' && 'hasUnanswered' in outcome);
}

/**
 * Returns the writes that no call matches. A call serves one write of each answer: two failed tickets of one answer need
 * two new calls, but two failed tries of one ticket need only one.
 */
function listUnmatched(
  writes: readonly EndedCall[],
  calls: readonly EndedCall[],
  matches: readonly Match[],
): EndedCall[] {
  const unmatched = new Set(writes);
  for (const ofAnswer of Map.groupBy(writes, ({ answer }) => answer).values()) {
    const unused = new Set(calls);
    for (const match of matches) {
      for (const write of ofAnswer.filter((one) => unmatched.has(one))) {
        const found = unused.values().find((call) => match(write, call));
        if (found === undefined) continue;
        unused.delete(found);
        unmatched.delete(write);
      }
    }
  }
  return [...unmatched];
}

function isEqual(write: EndedCall, other: EndedCall): boolean {
  return write.name === other.name && write.input === other.input;
}

/** Returns true if `later` has corrected the name or the input of `write`. */
function isCorrection(write: EndedCall, later: EndedCall, calls: readonly EndedCall[]): boolean {
  if (later.answer <= write.answer) return false;
  if (write.name === undefined) return later.input === write.input;
  if (write.outcome.kind !== 'invalid' || later.name !== write.name) return false;
  // A call that the answer already had, such as a skipped one, is no correction.
  if (calls.some((call) => call.answer === write.answer && isEqual(call, later))) return false;
  return hasSameFields(write.excerpt?.fields, later.excerpt?.fields);
}
