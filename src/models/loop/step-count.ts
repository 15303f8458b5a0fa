/** Finds the agent's own limit of steps among the conditions of `stopWhen`. */
import type { StopCondition, ToolSet } from 'ai';
import type { Answer } from './conversation-options';

export const DEFAULT_STEPS = 20;
export const STEPS_RANGE = [1, 10_000] as const;

/** The source of `stepCountIs`, or of a condition with that form. Only such a condition is safe to call with made-up steps. */
const COUNTS_STEPS = /^\(\{steps(?::[\w$]+)?\}\)=>(?:\{return)?[\w$]+\.length(?:===?|>=?)[\w$.]+;?\}?$/;

/** Returns the number of steps at which the condition stops, or undefined if it does more than count them. */
export function readStepCount(condition: StopCondition<ToolSet>): number | undefined {
  if (!COUNTS_STEPS.test(String(condition).replaceAll(/\s/g, ''))) return undefined;
  let length: number = STEPS_RANGE[0];
  while (length < STEPS_RANGE[1] && condition({ steps: { length } as Answer[] }) !== true) length += 1;
  return length;
}

/**
 * Returns `maxSteps` for an agent that sets none. The last of these calls has no tools, so that code gets an answer. A chat
 * needs none, so it stops at its count before that call. A low count leaves calls for repairs.
 */
export function limitByStepCount(count: number | undefined, isChat: boolean): number {
  return Math.max(DEFAULT_STEPS, (count ?? 0) + (isChat ? 1 : 0));
}
