/**
 * A delegate starts each call empty. If its last call has completed only a part of its writes, the next call may repeat
 * them. A model words a second try freely, so only a person can tell it from a new request.
 */
import type { Ask } from '../../activities/questions/ask';
import { readRemains } from '../../core/delegation/call-outcome';
import type { EarlierCall, Rule } from './types';
import { isCompletedWrite } from './writes';

export const guardPartialWork: Rule = ({ kind, name, rights, hasBegun, history }) => {
  if (kind !== 'delegate' || hasBegun || !history?.isWrite || rights.repeatable) return undefined;
  const calls = history.calls.filter((call) => call.name === name);
  const index = calls.findLastIndex(({ outcome }) => readRemains(outcome).effect === 'partial');
  if (index < 0) return undefined;
  // A parallel call of the same answer was no second try.
  const isFinishing = (call: EarlierCall): boolean =>
    isCompletedWrite(call) && call.outcome.kind !== 'unfinished' && call.answer !== calls[index]?.answer;
  if (calls.slice(index + 1).some(isFinishing)) return undefined;
  return { kind: 'ask', reason: 'partialWork', terms: { asks: 'always', followsPartialWork: true } };
};

/** Adds the reason to an approval. Steps may be waiting for this question, so its text must not change. */
export function addPartialWorkNote(ask: Ask): Ask {
  return (asked) =>
    ask({
      ...asked,
      question: `${asked.question} An earlier call of it has written, but did not finish. Check that this request repeats none of those writes.`,
    });
}
