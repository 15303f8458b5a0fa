import type { AnyAgent } from '../define-agent';
import { LEADER_AGENTS } from '../election/roster';

/** Returns true if a team that names no `leadership` elects a leader. */
export function needsElection({ agents, lease }: { agents: readonly AnyAgent[]; lease?: unknown }): boolean {
  return lease !== undefined || agents.some(({ name }) => LEADER_AGENTS.some((one) => one === name));
}
