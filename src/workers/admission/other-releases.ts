import type { ActiveWorkers } from '../../client/deployment/active-workers';
import { parseIdentity } from '../../client/deployment/queue';
import { GENERATION } from '../../core/team/generation';

/**
 * Returns the workers of other releases of Cadre that serve the team, sorted. Leaves out workers with a version, and
 * those whose identity is not Cadre's.
 */
export function findOtherReleases(workers: ActiveWorkers): Promise<string[]> {
  return workers.find(({ identity, hasVersion }) => !hasVersion && isOtherRelease(identity));
}

/** Returns true for the identity of a Cadre worker with another generation. */
export function isOtherRelease(identity: string): boolean {
  const parsed = parseIdentity(identity);
  return parsed !== undefined && parsed.generation !== GENERATION;
}
