import type { AgentPolicy } from 'cadre';

/** The policy of the model agents. */
export const MODEL_POLICY: AgentPolicy = {
  // Each crash and freeze would take 16 s longer with the default. Both leave the same time for a stall.
  heartbeatTimeout: '15s',
  // All cells share the model's breaker, so it must stay closed.
  breaker: { minimumCalls: 1_000_000 },
};
