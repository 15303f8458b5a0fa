import { CadreError } from '../../core/errors/failures';
import { EXTENSION_FIELDS } from '../../storage/temporal-extensions';
import { type AnyAgent, unknownAgentFields } from '../define-agent';
import type { CadreConfig } from './cadre-config';
import { wholeTeam } from '../delegation/whole-team';
import type { Task } from '../tasks/define-task';
import { isTask } from '../tasks/tasks-by-name';
import { checkNames } from './check-names';

/** Marks a delegate that the configuration does not list. The value is the original. */
const ADDED = Symbol.for('cadre.added-delegate');

const TEAM_FIELDS = {
  cadre: true,
  agents: true,
  tasks: true,
  budget: true,
  tenantBudget: true,
  sharedKnowledge: true,
  leadership: true,
  lease: true,
  onQuestion: true,
  onEnd: true,
  onTurnEnd: true,
  workflows: true,
  activities: true,
  ...EXTENSION_FIELDS,
} satisfies Record<keyof CadreConfig, true>;

/**
 * Defines a team, the default export of `cadre.config.ts`.
 *
 * - After a model has read untrusted text, its write tools ask a person.
 * - Each agent sees the changes to knowledge that happened before it in its task.
 * - Workers elect a leader only if the team has a leader agent, a `lease` or `leadership: 'elected'`.
 *
 * Throws ConfigInvalid for an unknown option of the team, a handoff to an unknown name, and two agents with one name.
 *
 * @example
 * export default defineTeam({ cadre: 'travel', agents: [flight, hotel], tasks: [trip] });
 */
export function defineTeam(
  config: CadreConfig,
): CadreConfig & { readonly agents: readonly AnyAgent[]; readonly tasks: readonly Task[] } {
  const unknown = Object.keys(config).filter((field) => !Object.hasOwn(TEAM_FIELDS, field));
  refuseFields('the team', unknown, `The options are ${Object.keys(TEAM_FIELDS).join(', ')}`);
  const agents = resolveAgents(readList('agents', config.agents, 'defineAgent or modelAgent', isAgent));
  checkNames(agents);
  const tasks = readList('tasks', config.tasks, 'defineTask', isTask);
  return { ...config, agents, tasks };
}

/** Returns the agents and their delegates. Throws ConfigInvalid for an unknown option. */
export function resolveAgents(agents: readonly AnyAgent[]): AnyAgent[] {
  const kept = dropReplacedDelegates(agents);
  return wholeTeam(kept).map((agent, index) => {
    refuseFields(`the agent "${agent.name}"`, unknownAgentFields(agent), CORRECT);
    return index < kept.length ? agent : { ...agent, [ADDED]: agent };
  });
}

/** A copy of a team has the delegates that were added to the original. A listed agent or a new delegate replaces them. */
function dropReplacedDelegates(agents: readonly AnyAgent[]): AnyAgent[] {
  const listed = agents.filter((agent) => !(ADDED in agent));
  const delegates = wholeTeam(listed).slice(listed.length);
  return agents.filter((agent) => {
    if (!(ADDED in agent)) return true;
    if (listed.some(({ name }) => name === agent.name)) return false;
    const original = agent[ADDED];
    const namesakes = delegates.filter(({ name }) => name === agent.name);
    return namesakes.length === 0 || namesakes.some((one) => one === original);
  });
}

const CORRECT = 'Correct its spelling or remove it; docs/reference/api.md lists the options';

function refuseFields(owner: string, [field]: readonly string[], advice: string): void {
  if (field === undefined) return;
  throw new CadreError('ConfigInvalid', `\`${field}\` is not an option of ${owner}. ${advice}`);
}

function isAgent(value: unknown): value is AnyAgent {
  return (value as Partial<AnyAgent> | undefined)?.resolvedPolicy !== undefined;
}

function readList<Item>(
  field: string,
  given: readonly Item[] | undefined,
  maker: string,
  isItem: (value: unknown) => boolean,
): readonly Item[] {
  if (given === undefined) return [];
  if (!Array.isArray(given))
    throw new CadreError(
      'ConfigInvalid',
      `Expected \`${field}\` of the team to be a list, got ${typeof given}`,
    );
  const index = given.findIndex((one) => !isItem(one));
  if (index < 0) return given as readonly Item[];
  throw new CadreError(
    'ConfigInvalid',
    `Expected \`${field}[${index}]\` of the team to be a result of ${maker}`,
  );
}
