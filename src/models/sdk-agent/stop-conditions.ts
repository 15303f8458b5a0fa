/** Finds the agent's own limit of steps among the conditions of `stopWhen`. */
import type { StopCondition, ToolSet } from 'ai';
import type { Answer, LoopSettings } from '../loop/conversation-options';
import { SDK_AGENT_STEPS, STEPS_RANGE } from '../loop/step-count';

export interface StopConditions {
  /** The lowest number of steps at which a condition stops. */
  readonly stepCount: number | undefined;
  /** The conditions that do more than count steps. */
  readonly conditions: readonly StopCondition<ToolSet>[];
}

/** The source of `stepCountIs`, or of a condition with that form. Only such a condition is safe to call with made-up steps. */
const COUNTS_STEPS = /^\(\{steps(?::[\w$]+)?\}\)=>(?:\{return)?[\w$]+\.length(?:===?|>=?)[\w$.]+;?\}?$/;

export function readStopConditions({ stopWhen }: LoopSettings): StopConditions {
  const all = [stopWhen ?? []].flat();
  const counts = all.map(readStepCount);
  const [stepCount] = counts.filter((count) => count !== undefined).toSorted((a, b) => a - b);
  return { stepCount, conditions: all.filter((_, index) => counts[index] === undefined) };
}

/** Returns the number of steps at which the condition stops, or undefined if it does more than count them. */
function readStepCount(condition: StopCondition<ToolSet>): number | undefined {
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
  return Math.max(SDK_AGENT_STEPS, (count ?? 0) + (isChat ? 1 : 0));
}
