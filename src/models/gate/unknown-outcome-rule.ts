/**
 * An MCP server gets no idempotency key, so it cannot recognise a second try. A write of unknown outcome therefore never
 * runs again without a person, even if it is repeatable.
 */
import type { Ask } from '../../activities/questions/ask';
import { type CallOutcome, readRemains } from '../../core/delegation/call-outcome';
import { CadreError } from '../../core/errors/failures';
import type { Rule } from './types';
import { isEqual } from './write-rules';
import { countsAsWrite, isCompletedWrite } from './writes';

export const guardUnknownOutcome: Rule = (facts) => {
  const { rights, hasBegun, isInterrupted, history } = facts;
  if (!rights.hasNoKey || !countsAsWrite(rights)) return undefined;
  if (isInterrupted) return { kind: 'park', reason: 'unknownOutcome' };
  if (hasBegun) return undefined;
  const last = history?.calls.findLast(
    (call) => isEqual(call, facts) && (isUnknown(call.outcome) || isCompletedWrite(call)),
  );
  if (last === undefined || isCompletedWrite(last)) return undefined;
  return {
    kind: 'ask',
    reason: 'unknownOutcome',
    terms: { asks: 'always', repeats: true, repeatsUnanswered: true },
  };
};

function isUnknown(outcome: CallOutcome): boolean {
  return outcome.kind === 'unanswered' || readRemains(outcome).effect === 'uncertain';
}

/** Returns the failure that parks the step, like that of `once`. */
export function makeOutcomeUnknown(tool: string, toolCallId: string): CadreError {
  return new CadreError(
    'OutcomeUnknown',
    `It is unknown whether the MCP tool ${tool} had its effect: an earlier attempt started the call but recorded no result. If the tool only reads, set \`effect: 'read'\` on it`,
    { details: { tool, toolCallId } },
  );
}

/** Adds the reason to an approval. Steps may be waiting for this question, so its text must not change. */
export function addUnansweredNote(ask: Ask): Ask {
  return (asked) =>
    ask({
      ...asked,
      question: `${asked.question} An equal call got no answer from its MCP server, and may have had its effect. Check that first.`,
    });
}
