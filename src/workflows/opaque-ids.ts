import { workflowInfo } from '@temporalio/workflow';
import { OPAQUE_IDS, opaqueActivityId } from '../core/naming/opaque-names';
import { hasUsedPatch, workerHasActivity } from './sdk-activator';
import { patched } from './patches';

/**
 * Returns true if ids must not contain user text, because a worker of this run encrypts. A patch marker
 * records the answer for replays.
 */
export function usesOpaqueIds(): boolean {
  const mayUse = workflowInfo().unsafe.isReplaying || workerHasActivity(OPAQUE_IDS);
  return (mayUse || hasUsedPatch(OPAQUE_IDS)) && patched(OPAQUE_IDS);
}

/** Returns the id under which Temporal stores the activity `id`. */
export function storedActivityId(id: string): string {
  return usesOpaqueIds() ? opaqueActivityId(id) : id;
}
