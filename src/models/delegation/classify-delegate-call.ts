/** Classifies the call of a delegate, and decides what a second call could repeat. */
import { isModelAgent } from '../../activities/definition/model-agent-mark';
import type { CallOutcome, LeftEffect } from '../../core/delegation/call-outcome';
import { classifyStep, hasLostReply } from '../../core/delegation/classify-step';
import type { CallRecord } from '../../core/delegation/types';
import { assertNever } from '../../core/values/json';
import { type Delegate, isAgent } from './delegates';

/** Returns true for an agent in code without an undo. Its second try gets the idempotency key of the first. */
export function keepsKey(agent: Delegate['agent']): boolean {
  return isAgent(agent) && !isModelAgent(agent) && agent.compensate === undefined;
}

/** Returns undefined while the call is open. `firstTry`: the step whose idempotency key the call has kept. */
export function classifyDelegateCall(
  agent: Delegate['agent'],
  record: CallRecord,
  firstTry: string | undefined,
): CallOutcome | undefined {
  if (isAgent(agent) && !isModelAgent(agent) && hasLostReply(record)) {
    // Cadre retries such an agent itself, so its effects must already be safe to repeat.
    const isRetried = agent.resolvedPolicy.retry.maximumAttempts !== 1;
    return {
      kind: 'unanswered',
      ...(keepsKey(agent) && { key: firstTry ?? record.id }),
      ...(isRetried && { hasReadKey: true }),
    };
  }
  const outcome = classifyStep(record);
  if (outcome === undefined) return undefined;
  switch (outcome.kind) {
    case 'completed':
    case 'idle':
      return outcome;
    case 'unfinished':
      return {
        ...outcome,
        effect: findReportedEffect(record),
        ...(record.reports?.listed.some(({ unanswered }) => unanswered) && { hasUnanswered: true }),
        ...(record.reports?.listed.some(({ inDoubt }) => inDoubt) && { hasDoubt: true }),
      };
    case 'failed':
    case 'denied':
      return {
        ...outcome,
        ...(outcome.effect !== 'none' && { effect: findLeftEffect(agent, record) }),
        ...(keepsKey(agent) && !record.noEffect && { key: firstTry ?? record.id }),
      };
    default:
      return assertNever(outcome);
  }
}

function findReportedEffect({ reports }: CallRecord): LeftEffect {
  const { listed = [], more } = reports ?? {};
  if (more !== undefined || listed.some(({ partlyDone }) => partlyDone)) return 'partial';
  return listed.some(({ uncertain }) => uncertain) ? 'uncertain' : 'none';
}

/** Judges a failed call whose account has writes that stay, or whose fate is unknown. */
function findLeftEffect(agent: Delegate['agent'], { account, work = [] }: CallRecord): LeftEffect {
  // The key does not reach the agent's delegates, or its replacements.
  if (keepsKey(agent) && work.length === 1) return 'possible';
  // A failed model has reported nothing, so any of its unknown writes may be complete.
  return account?.stays.length || isModelAgent(agent) ? 'partial' : 'uncertain';
}
