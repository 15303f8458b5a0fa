/**
 * Compares the hashes of teams. Earlier releases wrote 8 hex digits. A hash now is longer: 10 digits identify the team,
 * and each further group of 6 is the start of the hash that an earlier release computes for it. A client can therefore
 * compare a worker with stored work without the configuration. `cadre eval` appends a dot and the hash of source files.
 */

export const TEAM_DIGITS = 10;
export const EARLIER_DIGITS = 6;

/** Returns true if both hashes are of the same team. Source files count only if both hashes have them. */
export function isSameTeam(one: string, other: string): boolean {
  const [[a = '', ...sourceOfA], [b = '', ...sourceOfB]] = [one.split('.'), other.split('.')];
  if (sourceOfA.length > 0 && sourceOfB.length > 0 && sourceOfA.join() !== sourceOfB.join()) return false;
  return a.slice(0, TEAM_DIGITS) === b.slice(0, TEAM_DIGITS) || hasEarlier(a, b) || hasEarlier(b, a);
}

/** Returns the newest form of the hash that all workers have. Undefined if there are none, or if they differ. */
export function findCommonTeam(teams: readonly (string | undefined)[]): string | undefined {
  const team = teams.find((one) => one !== undefined && one.length >= TEAM_DIGITS) ?? teams[0];
  return team !== undefined && teams.every((one) => one !== undefined && isSameTeam(one, team))
    ? team
    : undefined;
}

function hasEarlier(hash: string, earlier: string): boolean {
  if (earlier.length >= TEAM_DIGITS) return false;
  for (let at = TEAM_DIGITS; at < hash.length; at += EARLIER_DIGITS) {
    if (earlier.startsWith(hash.slice(at, at + EARLIER_DIGITS))) return true;
  }
  return false;
}
