import { workflowInfo } from '@temporalio/workflow';
import { OPAQUE_IDS, opaqueActivityId } from '../core/naming/opaque-names';
import { maybeGetActivator } from './sdk-activator';
import { patched } from './patches';

/**
 * Returns true if ids must not contain user text, because a worker of this run encrypts. A patch marker
 * records the answer for replays.
 */
export function usesOpaqueIds(): boolean {
  // SDK 1.24 has no public list of the worker's activities or of the run's patches.
  const sdk = maybeGetActivator();
  const isPatched = (sdk as { sentPatches?: Set<string> } | undefined)?.sentPatches?.has(OPAQUE_IDS);
  const mayUse = workflowInfo().unsafe.isReplaying || sdk?.registeredActivityNames.has(OPAQUE_IDS);
  return (isPatched === true || mayUse === true) && patched(OPAQUE_IDS);
}

/** Returns the id under which Temporal stores the activity `id`. */
export function storedActivityId(id: string): string {
  return usesOpaqueIds() ? opaqueActivityId(id) : id;
}
