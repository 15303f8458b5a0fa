/** The activities of a team, for tasks that run in this process. */
import type { Envelope } from '../../core/envelope';
import type { AssignOutcome, AssignRequest } from '../../core/task/leader-requests';
import type { TaskState } from '../../core/task/state';
import type { UsageRecords } from '../../core/task/usage';
import type { ModelUsage } from '../../core/usage';
import { CallJournal, type CallStore } from '../../storage/call-journal';
import {
  type AgentActivity,
  type AgentDependencies,
  type CompensateActivity,
  agentActivity,
  compensateActivity,
} from '../agent-activity';
import { assignActivity } from '../leadership/assign';
import type { LeaderActivity } from '../leadership/leader-activity';
import type { RosterDependencies } from '../leadership/roster';
import { Isolation } from './isolation';
import { RefusedSteps } from './refused-steps';
import { type PassActivity, type PassDependencies, passActivity } from '../run/pass-activity';

export interface LocalAgent {
  readonly act: AgentActivity;
  readonly compensate: CompensateActivity;
}

export interface LocalTeam {
  /** The agents that can run here, by name. Agents in a pool are absent. */
  readonly agents: ReadonlyMap<string, LocalAgent>;
  readonly pass: PassActivity;
  readonly assign: LeaderActivity<AssignRequest, AssignOutcome>;
  /** Returns false if no failed step of the task could get another agent. */
  reassigns(state: TaskState): boolean;
  /** Reads the usage of recorded calls from `store`. Default: the artifact store. */
  recordedUsage(records: UsageRecords, store?: CallStore): Promise<readonly ModelUsage[]>;
  readonly refused: RefusedSteps;
  readonly isolation: Isolation;
}

export type LocalTeamOptions = AgentDependencies & RosterDependencies & PassDependencies;

export function localTeam(options: LocalTeamOptions): LocalTeam {
  const agents = new Map<string, LocalAgent>();
  for (const [name, agent] of options.agents) {
    if (agent.pool !== undefined) continue;
    agents.set(name, {
      act: withCopies(agentActivity(agent, options)),
      compensate: withCopies(compensateActivity(agent, options)),
    });
  }
  return {
    agents,
    pass: passActivity(options),
    // The record of the task has a single writer, so its decisions need no election.
    assign: assignActivity({
      ...options,
      term: () => ({ held: () => true, over: new AbortController().signal }),
    }),
    reassigns: ({ policies }) =>
      options.agents.has('assigner') || Object.values(policies).some(({ skills }) => skills !== undefined),
    recordedUsage: ({ action, agent }, store = options.artifacts) =>
      new CallJournal(store, action, agent).usage(),
    refused: new RefusedSteps(),
    isolation: new Isolation(),
  };
}

/** Passes a copy of the request, as Temporal does. An agent that changes its input must not change the state. */
function withCopies<Request extends object, Result>(
  activity: (envelope: Envelope, request: Request) => Result,
): typeof activity {
  return (envelope, request) => activity(envelope, JSON.parse(JSON.stringify(request)) as Request);
}
