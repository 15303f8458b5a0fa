/**
 * The answer `always` gives an allowance: for the rest of the step, calls within its scope ask neither about untrusted
 * text nor about the repeat of a completed call. A question with any other reason stays whole.
 */
import type { GateFacts, Ruling } from './types';
import { isEqual } from './write-rules';
import { countsAsWrite, isCompletedWrite } from './writes';

/** Number of equal writes in a row that an allowance covers. */
const EQUAL_WRITES_MAXIMUM = 5;

/**
 * Returns the scope of the allowance that would answer all `questions` about a call, if there is one. Transcripts store
 * this text and questions show it, so it must not change.
 */
export function findScope(
  facts: GateFacts,
  questions: readonly Extract<Ruling, { kind: 'ask' }>[],
): string | undefined {
  const { kind, name, rights } = facts;
  // A handoff ends the agent's work, so no later call could use the allowance.
  if (kind === 'handoff' || questions.length === 0) return undefined;
  if (!questions.every(({ reason }) => reason === 'trust' || reason === 'repeat')) return undefined;
  if (needsOwnAnswer(facts)) return undefined;
  const { readOnlyHint, server } = rights;
  const isReadOfServer = readOnlyHint && server !== undefined && !countsAsWrite(rights);
  return isReadOfServer ? `all tools that the server ${server} calls read-only` : `the tool ${name}`;
}

/** Returns true if a person has refused an equal call, or if the model keeps repeating a write between its reads. */
function needsOwnAnswer(facts: GateFacts): boolean {
  const { rights, history: { calls = [], isWrite = false } = {} } = facts;
  if (calls.some((call) => isEqual(call, facts) && call.outcome.kind === 'denied')) return true;
  if (!isWrite || rights.repeatable) return false;
  const since = calls.findLastIndex((call) => isCompletedWrite(call) && !isEqual(call, facts));
  return calls.slice(since + 1).filter((call) => isEqual(call, facts)).length >= EQUAL_WRITES_MAXIMUM;
}
