/** Decides what a second call of a delegate could repeat, after a call that has failed or left its work unfinished. */
import { isModelAgent } from '../../activities/definition/model-agent-mark';
import type { CallRecord } from '../../core/delegation/types';
import type { CallFacts } from '../loop/call-log';
import { type Delegate, isAgent } from './delegates';

/** Returns true for an agent in code without an undo. Its second try gets the idempotency key of the first. */
export function keepsKey(agent: Delegate['agent']): boolean {
  return isAgent(agent) && !isModelAgent(agent) && agent.compensate === undefined;
}

export function describeLeftWork(
  agent: Delegate['agent'],
  { result, hasOpenWork, reports, account, work = [] }: CallRecord,
): Pick<CallFacts, 'isPartlyDone' | 'isUncertain'> {
  if (hasOpenWork) {
    const { listed = [], more } = reports ?? {};
    if (more !== undefined || listed.some(({ partlyDone }) => partlyDone)) return { isPartlyDone: true };
    return listed.some(({ uncertain }) => uncertain) ? { isUncertain: true } : {};
  }
  if (result === undefined || 'output' in result || account === undefined) return {};
  // The key does not reach the agent's delegates, or its replacements.
  if (keepsKey(agent) && work.length === 1) return {};
  if (account.stays.length > 0) return { isPartlyDone: true };
  if (account.unknown.length === 0) return {};
  // A failed model has reported nothing, so any of its unknown writes may be complete.
  return isModelAgent(agent) ? { isPartlyDone: true } : { isUncertain: true };
}
