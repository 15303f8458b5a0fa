/**
 * A write whose reply was lost may have had its effect. Only an equal call with the same idempotency key is safe after it,
 * because a model may reword its second try or use another tool. These rules apply to repeatable writes too.
 */
import type { CallOutcome } from '../../core/delegation/call-outcome';
import { CadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { UnansweredCall } from '../../storage/transcript/entries';
import { askOrRefuse } from './doubts';
import type { EarlierCall, GateFacts, Rule } from './types';
import { isEqual } from './write-rules';
import { countsAsWrite, isCompletedWrite } from './writes';

/** The latest calls that a question shows. */
const SHOWN_MAXIMUM = 10;

/** An MCP server gets no idempotency key, so a write that an attempt has interrupted waits for a person. */
export const parkInterruptedWrite: Rule = ({ rights, isInterrupted }) => {
  if (!rights.hasNoKey || !countsAsWrite(rights)) return undefined;
  if (isInterrupted) return { kind: 'park', reason: 'unknownOutcome' };
  return undefined;
};

export const guardUnknownOutcome: Rule = (facts) => {
  const calls = facts.hasBegun ? [] : listObstacles(facts).slice(-SHOWN_MAXIMUM);
  if (calls.length === 0) return undefined;
  const unanswered = calls.map(toUnansweredCall);
  return askOrRefuse(facts, 'unknownOutcome', { unanswered }, describeUnanswered(unanswered));
};

/** Returns the unanswered calls because of which a call must ask. */
export function listObstacles(facts: Pick<GateFacts, 'kind' | 'name' | 'rights' | 'history'>): EarlierCall[] {
  const { kind, name, rights, history } = facts;
  if (history === undefined) return [];
  const isWrite = kind === 'handoff' ? countsAsWrite(rights) : history.isWrite && !history.isOwnData;
  if (!isWrite) return [];
  const others = listOpenCalls(history.calls).filter((call) => !isEqual(call, facts) && holdsUp(call, name));
  const last = history.calls.findLast(
    (call) => isEqual(call, facts) && (isUnknown(call.outcome, facts) || isCompletedWrite(call)),
  );
  if (last === undefined || !isUnknown(last.outcome, facts)) return others;
  const isRecognised = last.outcome.kind === 'unanswered' && last.outcome.hasReadKey && !rights.hasNoKey;
  return isRecognised ? others : [...others, last];
}

/** Returns the unanswered writes that still hold up others: no equal call has completed since, and no person has said yes. */
export function listOpenCalls(calls: readonly EarlierCall[]): EarlierCall[] {
  return calls.filter((call, index) => {
    if (!call.isWrite || call.isWaived || !isUnanswered(call.outcome)) return false;
    const settles = (later: EarlierCall): boolean =>
      (later.followsYes === true && holdsUp(call, later.name)) ||
      (later.name === call.name && later.input === call.input && later.outcome.kind === 'completed');
    return !calls.slice(index + 1).some(settles);
  });
}

/** A tolerated write holds up only calls of the same tool. */
function holdsUp({ name, isTolerated }: EarlierCall, later: string | undefined): boolean {
  return !isTolerated || name === later;
}

function isUnanswered(outcome: CallOutcome): boolean {
  return outcome.kind === 'unanswered' || (outcome.kind === 'unfinished' && outcome.hasUnanswered === true);
}

/** The second case is an MCP write that an earlier turn has interrupted. */
function isUnknown(outcome: CallOutcome, { rights }: Pick<GateFacts, 'rights'>): boolean {
  if (isUnanswered(outcome)) return true;
  return rights.hasNoKey === true && outcome.kind === 'failed' && outcome.effect === 'uncertain';
}

function toUnansweredCall({ name = 'an unknown tool', outcome }: EarlierCall): UnansweredCall {
  const input = outcome.kind === 'unanswered' ? outcome.shownInput : undefined;
  return { tool: name, ...omitUndefined({ input }) };
}

/** Steps may be waiting for a question with this sentence, so it must not change. */
export function describeUnanswered(calls: readonly UnansweredCall[]): string {
  const names = [...new Set(calls.map(({ tool }) => tool))].join(', ');
  return `An earlier write of ${names} got no answer, and may have had its effect.`;
}

/** Returns the failure that parks the step, like that of `once`. */
export function makeOutcomeUnknown(tool: string, toolCallId: string): CadreError {
  return new CadreError(
    'OutcomeUnknown',
    `It is unknown whether the MCP tool ${tool} had its effect: an earlier attempt started the call but recorded no result. If the tool only reads, set \`effect: 'read'\` on it`,
    { details: { tool, toolCallId } },
  );
}
