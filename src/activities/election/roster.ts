import { agentQueue } from '../../core/naming/names';
import type { Roster, RosterEntry } from '../../core/attempt/policy';
import type { Breakers } from '../breaker/breakers';
import type { AnyAgent } from '../define-agent';
import { jsonSchemaOf } from '../schemas/json-schema';
import { policiesOf } from '../saga/pin';
import { omitUndefined } from '../../core/values/omit-undefined';
import { isToolAgent } from '../definition/model-agent-mark';
import type { Workload } from '../../core/election/leader-requests';

/** Agents that make decisions for the leader. They run on the leader's worker, and plans cannot name them. */
export const LEADER_AGENTS = ['planner', 'assigner', 'arbiter', 'aggregator'] as const;
export type LeaderAgent = (typeof LEADER_AGENTS)[number];

/**
 * Returns the number of workers and waiting tasks of a task queue. Fields are absent if the server does not
 * report them.
 */
export type QueueStatus = (queue: string) => Promise<Pick<RosterEntry['queue'], 'pollers' | 'backlog'>>;

export interface RosterDependencies {
  readonly cadre: string;
  readonly agents: ReadonlyMap<string, AnyAgent>;
  readonly queueStatus: QueueStatus;
  /** Absent: agents run without circuit breakers. */
  readonly breakers?: Breakers | undefined;
}

export async function readWorkload({
  cadre,
  agents,
  queueStatus,
  breakers,
}: RosterDependencies): Promise<Workload> {
  const openBreakers = (await breakers?.notClosed()) ?? [];
  const names = [...new Set(rosterAgents(agents).map((agent) => agentQueue(cadre, agent)))];
  const queues = await Promise.all(names.map(async (name) => ({ name, ...(await queueStatus(name)) })));
  return { queues, openBreakers };
}

/** Returns the agents that can get a step, with the state of their queues and breakers. */
export function makeRoster(
  { cadre, agents }: RosterDependencies,
  { queues, openBreakers }: Workload,
): Roster {
  return {
    agents: rosterAgents(agents).map((agent) => {
      const { name, description, skills, pool } = agent;
      const queue = agentQueue(cadre, agent);
      const { key } = agent.resolvedPolicy.breaker ?? {};
      const breaker = openBreakers.find((open) => open.key === key);
      return {
        name,
        description,
        skills,
        ...omitUndefined({ pool }),
        ...inputOf(agent),
        queue: { name: queue, ...queues.find((one) => one.name === queue) },
        ...omitUndefined({ breaker }),
      };
    }),
    openBreakers,
  };
}

/** Cache of input schemas, because plans are made often. */
const inputs = new WeakMap<AnyAgent, Pick<RosterEntry, 'input'>>();

function inputOf(agent: AnyAgent): Pick<RosterEntry, 'input'> {
  const known = inputs.get(agent);
  if (known !== undefined) return known;
  const schema = jsonSchemaOf(agent.input);
  const said = schema === undefined ? {} : { input: schema };
  inputs.set(agent, said);
  return said;
}

/** Returns the agents that a plan can name: all except tools, the leader's agents and their fallbacks. */
export function rosterAgents(agents: ReadonlyMap<string, AnyAgent>): AnyAgent[] {
  const leaders = policiesOf(LEADER_AGENTS, agents);
  return [...agents.values()].filter((agent) => !Object.hasOwn(leaders, agent.name) && !isToolAgent(agent));
}
