import { Context } from '@temporalio/activity';
import { toApplicationFailure } from '../core/errors/failure-info';
import { CadreError } from '../core/errors/failures';
import type { Replicas } from '../core/crdt/replicas/replicas';
import type { Locks } from '../core/saga/lock';
import {
  ENSURE_AGENT_ACTIVITY,
  LOAD_ACTIVITY,
  LOCK_ACTIVITY,
  PIN_ACTIVITY,
  REMEMBER_ACTIVITY,
  compensateActivityName,
} from '../core/naming/names';
import {
  type AgentActivity,
  type CompensateActivity,
  agentActivity,
  compensateActivity,
} from './agent-activity';
import { agentsByName } from './definition/agents-by-name';
import { withEarlierAttempts } from './attempt/attempt-failure';
import type { AnyAgent } from './define-agent';
import { Memory } from './crdt/memory';
import {
  type EnsureAgentActivity,
  type RememberActivity,
  ensureAgentActivity,
  rememberActivity,
} from './crdt/remember';
import { type LockActivity, lockActivity } from './saga/lock';
import { type PinActivity, pinActivity } from './saga/pin';
import type { AgentDependencies } from './attempt/run-attempt';
import type { Stored } from '../core/values/stored';
import type { ArtifactStore } from '../storage/artifact-store';
import { load } from '../storage/stored-values';
import { retryOnlyOutages } from './retry-only-outages';

type Activity =
  | AgentActivity
  | CompensateActivity
  | EnsureAgentActivity
  | LoadActivity
  | LockActivity
  | PinActivity
  | RememberActivity;

export interface ActivityDependencies extends Omit<AgentDependencies, 'agents' | 'memory'> {
  readonly agents: readonly AnyAgent[];
  /** Locks of sagas. Absent: there is no activity `lock`. */
  readonly locks?: Locks | undefined;
  /** Replicas of the agents' knowledge. Absent: agents store no knowledge. */
  readonly replicas?: Replicas | undefined;
}

/** Makes all activities for the agents, by name. Throws ConfigInvalid if two agents share a name. */
export function createActivities({
  agents,
  locks,
  replicas,
  ...rest
}: ActivityDependencies): Record<string, Activity> {
  const known = agentsByName(agents);
  const dependencies = {
    ...rest,
    agents: known,
    memory: replicas === undefined ? undefined : new Memory(replicas),
  };
  const activities: Record<string, Activity> = {
    default: refuseUnknown,
    [PIN_ACTIVITY]: pinActivity(known),
    [LOAD_ACTIVITY]: loadActivity(dependencies.artifacts),
  };
  if (locks !== undefined) activities[LOCK_ACTIVITY] = lockActivity(locks);
  if (replicas !== undefined) {
    activities[REMEMBER_ACTIVITY] = rememberActivity(known, dependencies.artifacts, replicas);
    activities[ENSURE_AGENT_ACTIVITY] = ensureAgentActivity(known, replicas);
  }
  for (const [name, agent] of known) {
    activities[name] = agentActivity(agent, dependencies);
    if (agent.compensate !== undefined) {
      activities[compensateActivityName(name)] = compensateActivity(agent, dependencies);
    }
  }
  return activities;
}

/**
 * Activity that the SDK runs for an unknown activity type. A retry on this worker cannot help, so the leader
 * must choose another agent.
 */
const refuseUnknown: AgentActivity = () => {
  const { activityType, taskQueue, attempt } = Context.current().info;
  const error = new CadreError('AgentUnknown', `The worker on ${taskQueue} has no agent "${activityType}"`);
  return Promise.reject(toApplicationFailure(withEarlierAttempts(error, attempt)));
};

/**
 * Local activity that reads a value from the artifact store for workflow code. Fails with ArtifactMissing.
 */
type LoadActivity = (stored: Stored) => Promise<unknown>;

function loadActivity(artifacts: ArtifactStore): LoadActivity {
  return (stored) => retryOnlyOutages(5, () => load(artifacts, stored));
}
