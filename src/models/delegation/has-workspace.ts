import { readMark } from '../checked-mark';
import type { Delegates } from './delegates';

/** Returns true if a model agent or one of its delegates has a workspace. */
export function hasWorkspace(agent: object): boolean {
  const checked = readMark(agent) as { readonly space: unknown; readonly delegates: Delegates } | undefined;
  if (checked === undefined) return false;
  return (
    checked.space !== undefined || [...checked.delegates.values()].some((one) => hasWorkspace(one.agent))
  );
}
