import { randomUUID } from 'node:crypto';
import { loadTaskKnowledge, saveForUsers } from '../activities/knowledge/task-knowledge';
import type { RememberRequest } from '../core/task/memory';
import type { Replica } from '../knowledge/replica';
import type { ArtifactStore } from '../storage/artifact-store';

/** Saves what a task without a server has learned: the team's part in `team`, and that of users in `artifacts`. */
export async function saveKnowledge(
  { agents, isCompleted }: Pick<RememberRequest, 'agents'> & { readonly isCompleted: boolean },
  team: Replica,
  artifacts: ArtifactStore,
): Promise<void> {
  const completed = isCompleted ? { completion: { startedAt: Infinity } } : {};
  const learned = await loadTaskKnowledge({ root: '', task: '', agents, ...completed }, artifacts);
  await saveForUsers(artifacts, randomUUID(), learned.users);
  for (const { operations } of learned.agents.values())
    for (const operation of operations) team.apply(operation);
}
