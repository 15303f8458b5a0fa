/**
 * The answer `always` gives an allowance: for the rest of the step, calls within its scope ask neither about untrusted
 * text nor about the repeat of a completed call. A question with any other reason stays whole.
 */
import type { GateFacts, Ruling } from './types';
import { countsAsWrite } from './writes';

/**
 * Returns the scope of the allowance that would answer all `questions` about a call, if there is one. Transcripts store
 * this text and questions show it, so it must not change.
 */
export function findScope(
  { kind, name, rights }: GateFacts,
  questions: readonly Extract<Ruling, { kind: 'ask' }>[],
): string | undefined {
  // A handoff ends the agent's work, so no later call could use the allowance.
  if (kind === 'handoff' || questions.length === 0) return undefined;
  if (!questions.every(({ reason }) => reason === 'trust' || reason === 'repeat')) return undefined;
  const { readOnlyHint, server } = rights;
  const isReadOfServer = readOnlyHint && server !== undefined && !countsAsWrite(rights);
  return isReadOfServer ? `all tools that the server ${server} calls read-only` : `the tool ${name}`;
}
