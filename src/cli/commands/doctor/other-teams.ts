import {
  OTHER_TEAMS_ADVICE,
  type TeamClient,
  findOtherTeams,
  formatOtherTeams,
} from '../../../client/other-teams';
import type { Finding } from './finding';

const LIMITS = { size: 500, time: 5000 };

/** Reports threads and memories of other namespaces and teams. It is a warning only if this team has none. */
export async function checkOtherTeams(client: TeamClient, add: (finding: Finding) => void): Promise<void> {
  const found =
    (await findOtherTeams(client, 'threads', LIMITS)) ?? (await findOtherTeams(client, 'memories', LIMITS));
  if (found === undefined) return;
  add({
    check: 'shared store',
    kind: found.hasOwn ? 'ok' : 'warning',
    message: formatOtherTeams(client, found),
    fix: OTHER_TEAMS_ADVICE,
  });
}
