import { readBuiltIn } from '../../activities/definition/built-in-mark';
import type { AnyAgent } from '../../activities/define-agent';
import { LEADER_AGENTS } from '../../activities/election/roster';
import { warnOnce } from '../../util/warn-of-options';

const CAUSES = {
  versions:
    "Workers with versions hold no election by default. Set `leadership: 'elected'` for one, or `leadership: 'server'` to accept this",
  function: "A function holds no election. Run workers for one, or set `leadership: 'server'` to accept this",
} as const;

/** Warns if a team that has chosen no `leadership` loses the election that its leader agent would cause. */
export function warnOfNoElection(agents: readonly AnyAgent[], cause: keyof typeof CAUSES): void {
  const leader = agents.find((agent) => LEADER_AGENTS.some((name) => name === agent.name) && !isOurs(agent));
  if (leader === undefined) return;
  warnOnce(
    `The leader agent "${leader.name}" runs without an election, so \`context.term\` does not rise and is no fencing token. ${CAUSES[cause]}`,
    'CADRE_NO_ELECTION',
  );
}

/** The research team's planner uses no term. */
function isOurs(agent: AnyAgent): boolean {
  return readBuiltIn(agent)?.kind.startsWith('research/') === true;
}
