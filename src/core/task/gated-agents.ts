/** Keeps a replacement from avoiding an approval. An agent is gated if its caller lists it with `approval`. */
import { callersOf } from '../delegation/call-tree';
import { type TaskState, actorOf, planStep, policyOf } from '../event-log/state';

/** Returns the agents that must not take over the step `id`, because a caller above it needs an approval for them. */
export function listGatedAgents(state: TaskState, id: string): string[] {
  const step = planStep(state, id);
  // An approval names the agent, so this step asks again for each replacement.
  if (step?.approval !== undefined) return [];
  const gated = callersOf(state, id).flatMap(
    (caller) => policyOf(state, actorOf(state, caller))?.gatedAgents ?? [],
  );
  return [...new Set([...gated, ...(state.gatedAgents ?? [])])].filter((agent) => agent !== step?.agent);
}
