import { asyncLocalStorage } from '@temporalio/activity';
import type { OwnerNote } from '../../storage/owner-folder';

/** Returns the namespace and team of the running activity, or undefined outside an activity. */
export function currentTeam(): Omit<OwnerNote, 'id'> | undefined {
  const info = asyncLocalStorage.getStore()?.info;
  // Each task queue of a team starts with its name, which has no dot.
  return info && { namespace: info.namespace, cadre: info.taskQueue.replace(/\..*/s, '') };
}
