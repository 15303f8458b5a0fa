import { LIMIT_REASONS } from '../../core/delegation/call-limits';
import type { CallLimit } from '../../core/delegation/types';
import type { Refusal, Rule } from './types';

/** Refuses a call for whose step the task has no room, and a handoff that only passes the conversation around. */
export const refuseAtLimit: Rule = ({ name, agent = name, limit, isCircle }) => {
  if (limit !== undefined) return makeLimitRefusal(agent, limit);
  return isCircle ? makeLimitRefusal(agent, 'depth') : undefined;
};

/** The task has the last word on its room, so it can also refuse a call that has passed the gate. */
export function makeLimitRefusal(name: string, limit: CallLimit): Refusal {
  const rationale = `The call of ${name} did not run, because ${LIMIT_REASONS[limit]}`;
  const message = `${rationale}. Finish without it, and say what is missing.`;
  return { kind: 'refuse', reason: limit, rationale, message };
}
