import {
  MCP_PROGRAMS,
  MISSING_KEY,
  type Refusal,
  isBusyBudget,
  isStore,
  isThrottle,
} from '../breaker/refusal';

/** The reason why a turn does not continue. */
export type WaitReason = 'operator' | 'provider' | 'breaker' | 'budget' | 'worker';

/** Sentences for developers, in the terminal and the workbench. */
export const WAIT_REASONS: Readonly<Record<WaitReason, string>> = {
  operator: 'Waiting for an operator, who answers in the inbox',
  provider: 'Waiting for a provider that has failed or is at its rate limit',
  breaker: 'Waiting for a circuit breaker to close',
  budget: 'Waiting for a budget that other calls have reserved',
  worker: 'Waiting for a worker',
};

export function isWaitReason(value: unknown): value is WaitReason {
  return typeof value === 'string' && Object.hasOwn(WAIT_REASONS, value);
}

export function classifyRefusal(refusal: Pick<Refusal, 'breaker' | 'why'>): WaitReason {
  if (refusal.why === 'setAside' || isBusyBudget(refusal)) return 'budget';
  // The step needs a worker that has its key and reaches its stores.
  if ([MISSING_KEY, MCP_PROGRAMS].includes(refusal.breaker) || isStore(refusal)) return 'worker';
  return refusal.why === 'paced' || isThrottle(refusal) ? 'provider' : 'breaker';
}
