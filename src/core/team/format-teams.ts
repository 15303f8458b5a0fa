/** Returns a sentence that names the other teams that have workers. */
export function formatTeamsWithWorkers(teams: readonly string[]): string {
  return teams.length === 0
    ? 'No other team with workers was found in this namespace.'
    : `Teams with workers: ${teams.map((team) => `"${team}"`).join(', ')}.`;
}
