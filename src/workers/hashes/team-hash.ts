import { readBuiltIn, readUserFields } from '../../activities/definition/built-in-mark';
import type { AnyAgent } from '../../activities/define-agent';
import { wholeTeam } from '../../activities/delegation/whole-team';
import { isToolAgent } from '../../activities/definition/model-agent-mark';
import type { Task } from '../../activities/tasks/define-task';
import { TEAM_DIGITS } from '../../core/team/same-team';
import { digest } from '../../util/digest';
import { hashDefinition } from './definition-hash';

/**
 * Returns the hex digits that identify a team, for `isSameTeam`. They cover what the user wrote in the definitions of
 * agents and tasks, and none of Cadre's code or defaults. Imported modules are not included.
 */
export function teamHash(agents: readonly AnyAgent[], tasks: readonly Task[] = []): string {
  const members = [
    ...wholeTeam(agents)
      .filter((agent) => !isAddedByCadre(agent))
      .map((agent) => `agent ${agent.name} true ${hashDefinition(agent)}`),
    ...tasks.map((task) => `task ${task.name} ${hashDefinition(task)}`),
  ];
  return digest(members.sort().join('\n'), TEAM_DIGITS);
}

/** The step of a tool is covered by the tool's agent, and every team can ask a person. */
function isAddedByCadre(agent: AnyAgent): boolean {
  if (isToolAgent(agent)) return true;
  return readBuiltIn(agent)?.kind === 'person' && Object.keys(readUserFields(agent)).length === 0;
}
