/** The activities of a team, for tasks that run in this process. */
import type { AssignOutcome, AssignRequest } from '../../core/election/leader-requests';
import type { TaskState } from '../../core/event-log/state';
import type { UsageRecords } from '../../core/task/usage';
import type { ModelUsage } from '../../core/budget/usage';
import { CallJournal } from '../../storage/calls/call-journal';
import { runCompensation, runStep } from '../agent-activity';
import { assignActivity } from '../election/assign';
import type { LeaderActivity } from '../election/leader-activity';
import type { RosterDependencies } from '../election/roster';
import { Isolation } from './isolation';
import { RefusedSteps } from './refused-steps';
import { type PassActivity, type PassDependencies, passActivity } from '../run/pass-activity';
import type { CallStore } from '../../storage/calls/call-places';
import type { ScopedActivity } from '../attempt/scope';
import type {
  ActOutcome,
  ActRequest,
  CompensateRequest,
  UndoOutcome,
} from '../../core/task/activity-payloads';
import type { AgentDependencies } from '../attempt/run-attempt';

export interface LocalAgent {
  readonly act: ScopedActivity<ActRequest, ActOutcome>;
  readonly compensate: ScopedActivity<CompensateRequest, UndoOutcome>;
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
      act: withCopies((scope, envelope, request) => runStep(scope, agent, envelope, request, options)),
      compensate: withCopies((scope, envelope, request) =>
        runCompensation(scope, agent, envelope, request, options),
      ),
    });
  }
  return {
    agents,
    pass: passActivity({ ...options, dropsOutput: true }),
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
  activity: ScopedActivity<Request, Result>,
): typeof activity {
  return (scope, envelope, request) =>
    activity(scope, envelope, JSON.parse(JSON.stringify(request)) as Request);
}
