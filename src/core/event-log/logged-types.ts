import { SERVICE_WORKFLOWS } from '../naming/names';
import { TaskProjection } from './projection';

/**
 * Returns a projection for the log of a workflow of this type, which may be a user's workflow. Returns
 * undefined if the type has no log.
 */
export function logProjection(workflowType: string): TaskProjection | undefined {
  return SERVICE_WORKFLOWS.includes(workflowType) ? undefined : new TaskProjection();
}
