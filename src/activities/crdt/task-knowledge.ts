/** Collects what the steps of an ended task have learned. */
import type { Remember, RememberedDecision } from '../../core/crdt/replicas/replica-messages';
import { type Operation, keepsConcurrent } from '../../core/crdt/replica';
import { addressOf } from '../../core/crdt/reversal';
import { type StepOperations, resolveSteps } from '../../core/crdt/step-operations';
import type { Completion, RememberRequest, RememberedStep } from '../../core/crdt/saving/memory';
import type { Save } from '../../core/crdt/saving/save-state';
import {
  type Change,
  type StepChanges,
  type UserVersion,
  isChangesReference,
} from '../../core/task/step-changes';
import type { ArtifactStore } from '../../storage/artifact-store';
import { load } from '../../storage/stored-values';
import { mapConcurrently } from '../../util/map-concurrently';
import { READS_AT_ONCE } from './learned-steps';
import { toTeamDecision } from '../../core/event-log/decision';

/** The decisions of one agent, and the new knowledge that its replica saves. */
export type Learned = Pick<Remember, 'decisions' | 'operations'> & Pick<Save, 'coauthors'>;

/** The changes of one step for one user. */
export type UserStep = StepOperations & UserVersion & Completion & { readonly user: string };

export interface TaskKnowledge {
  /** The team's part, by the name of the agent. */
  readonly agents: ReadonlyMap<string, Learned>;
  /** In the order of completion. Empty unless the task completes. */
  readonly users: readonly UserStep[];
}

interface LoadedStep extends StepOperations {
  readonly agent: string;
  /** Position in the plan, which orders the steps of a task without `sharesKnowledge`. */
  readonly index: number;
  readonly decisions: readonly RememberedDecision[];
  readonly savesInOrder?: boolean;
  readonly users: readonly Omit<UserStep, keyof Completion>[];
}

/** The position of a step that no other one has seen. */
const UNSEEN = Number.MAX_SAFE_INTEGER;

/** Throws ArtifactMissing. With `onUnreadable`, it leaves out the steps that cannot be read. */
export async function loadTaskKnowledge(
  { task, agents, completion, undone = [] }: RememberRequest,
  artifacts: ArtifactStore,
  onUnreadable?: (error: unknown) => void,
): Promise<TaskKnowledge> {
  const all = agents.flatMap(({ agent, steps }) => steps.map((step) => ({ agent, step })));
  // A task that does not complete keeps all completed steps for the team, because it may continue with them.
  const select = ({ knowledge, ...step }: RememberedStep): RememberedStep =>
    knowledge === undefined || (completion && step.isDiscarded) ? step : { ...step, knowledge };
  const read = await mapConcurrently(all, READS_AT_ONCE, ({ agent, step }) =>
    loadStep(agent, select(step), { task, undone }, artifacts).catch((error: unknown) => {
      if (onUnreadable === undefined) throw error;
      onUnreadable(error);
      return undefined;
    }),
  );
  const loaded = read.filter((step) => step !== undefined);
  const byPlan = loaded.sort((a, b) => a.index - b.index);
  const sharing = byPlan.filter(({ at }) => at !== UNSEEN).sort((a, b) => a.at - b.at);
  // The steps that share knowledge change places, so that they are in the order of their completion.
  const next = sharing.values();
  const steps = byPlan.map((step) => (step.at === UNSEEN ? step : (next.next().value as LoadedStep)));
  const operations = assignOperations(
    resolveSteps(steps),
    sharing.length > 0 && sharing.every(({ savesInOrder }) => savesInOrder),
  );
  const learnedBy = (name: string): Learned => {
    const assigned = operations.filter(({ target }) => target === name);
    return {
      decisions: steps.filter(({ agent }) => agent === name).flatMap(({ decisions }) => decisions),
      operations: assigned.map(({ operation }) => operation),
      coauthors: [...new Set(assigned.map(({ agent }) => agent))].filter((agent) => agent !== name),
    };
  };
  return {
    agents: new Map(agents.map(({ agent }) => [agent, learnedBy(agent)])),
    users: completion
      ? steps.flatMap(({ users }) => users.map((one) => ({ ...one, ...completion, task })))
      : [],
  };
}

/**
 * Returns each operation with its `target`, the agent whose replica saves it. Replicas save in any order, and a later
 * save replaces an earlier one. So operations that depend on each other go to the last agent that has made one of them.
 */
function assignOperations(
  steps: readonly LoadedStep[],
  keepsOrder: boolean,
): { agent: string; target: string; operation: Operation }[] {
  const groupOf = (operation: Operation): string | undefined => {
    if ('by' in operation) return undefined;
    if (keepsOrder) return JSON.stringify([operation.type, operation.name]);
    return keepsConcurrent(operation) ? addressOf(operation) : undefined;
  };
  const all = steps.flatMap(({ agent, operations }) =>
    operations.map((operation) => ({ agent, operation, group: groupOf(operation) })),
  );
  const lastAgents = new Map<string | undefined, string>();
  for (const { agent, group } of all) if (group !== undefined) lastAgents.set(group, agent);
  return all.map(({ agent, operation, group }) => ({
    agent,
    target: lastAgents.get(group) ?? agent,
    operation,
  }));
}

async function loadStep(
  agent: string,
  { step, index = 0, decisions: stored, knowledge, order }: RememberedStep,
  { task, undone }: { readonly task: string; readonly undone: readonly string[] },
  artifacts: ArtifactStore,
): Promise<LoadedStep> {
  const decisions = (stored ? await load(artifacts, stored) : []).map((one) => ({
    ...toTeamDecision(one),
    task,
    step,
  }));
  const selectOf = (changes: readonly Change[], key: string | undefined): Operation[] =>
    changes.flatMap(({ user, call = '', ...operation }) =>
      user === key && !undone.includes(call) ? [operation] : [],
    );
  if (!isChangesReference(knowledge)) {
    const operations = selectOf(knowledge ? await load(artifacts, knowledge) : [], undefined);
    return { agent, index, decisions, operations, at: UNSEEN, saw: 0, users: [] };
  }
  const { changes, users = {}, savesInOrder = false } = await load<StepChanges>(artifacts, knowledge);
  const { isTeamSaved } = knowledge;
  // A step of an earlier execution comes before all others.
  const place = { at: isTeamSaved ? -1 : (order?.at ?? UNSEEN), saw: order?.saw ?? 0 };
  return {
    agent,
    index,
    decisions,
    ...place,
    savesInOrder,
    operations: isTeamSaved ? [] : selectOf(changes, undefined),
    users: Object.entries(users).map(([user, version]) => ({
      user,
      ...version,
      ...place,
      operations: selectOf(changes, user),
    })),
  };
}
