/**
 * Compares the hashes of teams. The first 10 hex digits identify a team. Hashes that releases up to 0.7.0 have stored
 * can have more digits, which do not count. `cadre eval` appends a dot and the hash of source files.
 */

export const TEAM_DIGITS = 10;

/** The first releases stored 8 digits from another formula. */
const EARLIER_FORMULA = /^[0-9a-f]{8}$/;

/** Returns true if both hashes are certainly of the same team. */
export function isSameTeam(one: string, other: string): boolean {
  return compareTeams(one, other) === 'same';
}

/** Returns true if one of the `stored` hashes is of another team than `team`. Undefined if that is unknown. */
export function hasOtherTeam(
  stored: readonly string[] | undefined,
  team: string | undefined,
): boolean | undefined {
  if (stored === undefined || team === undefined) return undefined;
  const results = stored.map((one) => compareTeams(one, team));
  if (results.includes('different')) return true;
  return results.includes('unknown') ? undefined : false;
}

/** Returns the hash that all workers have. Undefined if there are none, or if they differ. */
export function findCommonTeam(teams: readonly (string | undefined)[]): string | undefined {
  const [team] = teams;
  return team !== undefined && teams.every((one) => one !== undefined && isSameTeam(one, team))
    ? team
    : undefined;
}

/** Source files count only if both hashes have them. */
function compareTeams(one: string, other: string): 'same' | 'different' | 'unknown' {
  const [[a = '', ...sourceOfA], [b = '', ...sourceOfB]] = [one.split('.'), other.split('.')];
  const hasSources = sourceOfA.length > 0 && sourceOfB.length > 0;
  if (hasSources && sourceOfA.join() !== sourceOfB.join()) return 'different';
  if (EARLIER_FORMULA.test(a) !== EARLIER_FORMULA.test(b)) return 'unknown';
  return a.slice(0, TEAM_DIGITS) === b.slice(0, TEAM_DIGITS) ? 'same' : 'different';
}
