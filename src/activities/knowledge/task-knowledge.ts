/** Collects what the steps of an ended task have learned. */
import type { Remember, RememberedDecision } from '../../core/agent/agent-messages';
import type { Operation } from '../../core/crdt/replica';
import { type StepOperations, selectRemaining } from '../../core/crdt/step-operations';
import type { Completion, RememberRequest, RememberedStep } from '../../core/task/memory';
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
import { toTeamDecision } from '../../core/decision';

/** Decisions and new knowledge of one agent. */
export type Learned = Pick<Remember, 'decisions' | 'operations'>;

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
  const read = await mapConcurrently(all, READS_AT_ONCE, ({ agent, step }) =>
    loadStep(agent, step, { task, undone }, artifacts).catch((error: unknown) => {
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
  // A step may have replaced or removed the value of one whose agent has another replica.
  const remaining = selectRemaining(sharing);
  const learnedBy = (name: string): Learned => {
    const own = steps.filter(({ agent }) => agent === name);
    return {
      decisions: own.flatMap(({ decisions }) => decisions),
      operations: own.flatMap(({ at, operations }) =>
        operations.filter((one) => at === UNSEEN || remaining.has(one)),
      ),
    };
  };
  return {
    agents: new Map(agents.map(({ agent }) => [agent, learnedBy(agent)])),
    users: completion
      ? steps.flatMap(({ users }) => users.map((one) => ({ ...one, ...completion, task })))
      : [],
  };
}

async function loadStep(
  agent: string,
  { step, index = 0, decisions: stored, knowledge, order, isDiscarded }: RememberedStep,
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
  const { changes, users = {} } = await load<StepChanges>(artifacts, knowledge);
  const { isTeamSaved } = knowledge;
  // A step of an earlier execution comes before all others.
  const place = { at: isTeamSaved ? -1 : (order?.at ?? UNSEEN), saw: order?.saw ?? 0 };
  return {
    agent,
    index,
    decisions,
    ...place,
    operations: isTeamSaved ? [] : selectOf(changes, undefined),
    users: Object.entries(isDiscarded ? {} : users).map(([user, version]) => ({
      user,
      ...version,
      ...place,
      operations: selectOf(changes, user),
    })),
  };
}
