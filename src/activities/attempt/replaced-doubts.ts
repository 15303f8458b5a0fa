/** Finds the doubts that a replacement inherits: lasting writes of the agents before it, and their rules that it cannot follow. */
import type { RemainingCall } from '../../core/delegation/call-tally';
import type { Doubt } from '../../core/delegation/doubts';
import { readRequiredCalls } from '../definition/model-agent-mark';
import type { AttemptState } from './attempt-state';

/** The calls of a replacement. */
export interface ReplacementCalls {
  /** The names of its tools and delegates. */
  readonly names: readonly string[];
  /** The name of each tool call that has got the result of a replaced agent. */
  readonly reused: readonly string[];
  /** Returns the `min` of its rules. */
  countRequired(name: string): number;
  /** Returns the number of its completed calls. */
  countOwn(name: string): number;
}

/** Code has no tools and no rules. */
export const CALLS_OF_CODE: ReplacementCalls = {
  names: [],
  reused: [],
  countRequired: () => 0,
  countOwn: () => 0,
};

export function listReplacedDoubts(attempt: AttemptState, calls: ReplacementCalls): Doubt[] {
  const { replacement, team } = attempt;
  if (replacement === undefined) return [];
  const { callers, remaining } = replacement.writes;
  // The other tools are steps, which the task undoes, or are dropped with their agent.
  const ofTools = remaining.filter(({ name }) => callers.has(name));
  const left = [...ofTools, ...(attempt.step?.delegation?.listRemaining() ?? [])];
  const uncertain = [...new Set(left.map(({ name }) => name))].filter((name) =>
    hasSurplus(name, left, calls),
  );

  const required = replacement.replaced.flatMap(({ agent }) => readRequiredCalls(team?.get(agent) ?? {}));
  const lacking = required.filter(
    ({ name, min }) => !calls.names.includes(name) && countCompleted(name, left) < min,
  );
  return [
    ...uncertain.map((name): Doubt => ({ kind: 'uncertainWrite', name, isReplaced: true })),
    ...lacking.map(({ name }): Doubt => ({ kind: 'missingWork', name, isLacking: true })),
  ];
}

/** Returns true if the replaced agents have left a call of `name` that the replacement neither reuses nor needs. */
function hasSurplus(name: string, left: readonly RemainingCall[], calls: ReplacementCalls): boolean {
  if (left.some((one) => one.name === name && one.work === 'started')) return true;
  const reused = calls.reused.filter((one) => one === name).length;
  const stillRequired = Math.max(0, calls.countRequired(name) - calls.countOwn(name));
  return countCompleted(name, left) > reused + stillRequired;
}

function countCompleted(name: string, calls: readonly RemainingCall[]): number {
  return calls.filter((one) => one.name === name && one.work === 'completed').length;
}
