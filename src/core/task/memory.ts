/**
 * Selects what agents remember after a task ends. They always keep their decisions, but not the knowledge
 * from steps that were undone.
 */
import type { Operation } from '../crdt/replica';
import type { Decision } from '../decision';
import type { HistoryFact } from '../history-facts';
import { type Json, isRecord } from '../json';
import type { Step } from './plan';
import type { Stored } from '../stored';
import { AGGREGATE_STEP, PLAN_STEP } from '../names';
import type { TaskEvent } from './event';
import { type TaskState, agentOf, stepState } from './state';
import type { VoteOutcome } from './vote';
import { orderOf } from './learned';
import { type StepOrder, isChangesReference } from './step-changes';
import { isDiscarded } from '../delegation/call-tree';

/** Argument of the local activity `remember`. */
export interface RememberRequest {
  readonly root: string;
  /** The task's workflow id. */
  readonly task: string;
  readonly agents: readonly RememberedAgent[];
  /** Present if the task completes. Only then are the changes for users saved. */
  readonly completion?: Completion;
}

export interface Completion {
  /** Start of the task, in ms since 1970. A later deletion of a user's knowledge refuses its changes. */
  readonly startedAt: number;
}

/** Decisions and new knowledge of one agent. */
export interface RememberedAgent {
  readonly agent: string;
  readonly steps: readonly RememberedStep[];
}

export interface RememberedStep {
  readonly step: string;
  readonly decisions?: Stored<readonly Decision[]>;
  readonly knowledge?: Stored<readonly Operation[]>;
  /** Present if the task shares knowledge. */
  readonly order?: StepOrder;
  /** Position in the plan. Present if the task has changes for users. */
  readonly index?: number;
  /** Present if the step has changes for users, but its caller has failed or no longer needed it. */
  readonly isDiscarded?: true;
}

/** Result of the local activity `remember`. */
export interface RememberOutcome {
  readonly agents: readonly string[];
}

/** The map with the outcome and the term of each vote, by task and step. */
export const VOTES = { type: 'lwwMap', name: 'votes' } as const;

/** Returns undefined if there is nothing to remember, or if it has already been stored. */
export function rememberRequest(state: TaskState): RememberRequest | undefined {
  if (state.remembered) return undefined;
  const byAgent = new Map<string, RememberedStep[]>();
  const add = (agent: string | undefined, remembered: RememberedStep): void => {
    if (agent === undefined || (remembered.decisions ?? remembered.knowledge) === undefined) return;
    byAgent.set(agent, [...(byAgent.get(agent) ?? []), remembered]);
  };
  const task = taskOf(state.root);
  const { planDecisions, plannedBy, aggregated } = state;
  add(plannedBy, { step: PLAN_STEP, ...ifGiven('decisions', planDecisions) });
  const isOrdered = Object.values(state.steps).some((step) => step.kind === 'completed' && hasUsers(step));
  for (const [index, step] of (state.plan?.steps ?? []).entries())
    addStep(state, step, isOrdered ? index : undefined, add, task);
  add(aggregated?.by, { step: AGGREGATE_STEP, ...ifGiven('decisions', aggregated?.decisions) });
  const agents = [...byAgent].map(([agent, steps]) => ({ agent, steps }));
  return agents.length === 0 ? undefined : { root: rootWithRevision(state), task, agents };
}

export function savesForUsers({ agents, completion }: RememberRequest): boolean {
  return completion !== undefined && agents.some(({ steps }) => steps.some(hasUsers));
}

function hasUsers({ knowledge }: Pick<RememberedStep, 'knowledge'>): boolean {
  return isChangesReference(knowledge) && knowledge.hasUsers === true;
}

/**
 * Returns the root that identifies this update to the agents. If agents receive the same root twice, they
 * ignore the second update.
 */
function rootWithRevision({ root, budget }: TaskState): string {
  return budget === undefined || budget.revision === 0 ? root : `${root}~${budget.revision}`;
}

/** Returns the event of a finished local activity `remember`, or undefined if its result is invalid. */
export function rememberedEvent(
  fact: HistoryFact & { kind: 'localActivityCompleted' | 'localActivityFailed' },
): TaskEvent | undefined {
  if (fact.kind === 'localActivityFailed') return { type: 'rememberFailed', failure: fact.failure };
  const agents = isRecord(fact.result) ? fact.result['agents'] : undefined;
  return Array.isArray(agents) ? { type: 'remembered', agents: agents as string[] } : undefined;
}

function addStep(
  state: TaskState,
  step: Step,
  index: number | undefined,
  add: (agent: string | undefined, remembered: RememberedStep) => void,
  task: string,
): void {
  const done = stepState(state, step.id);
  if (done.kind !== 'completed') return;
  const undone = state.compensations?.some((one) => one.step === step.id) ?? false;
  if (step.vote !== undefined) {
    const decided =
      undone || done.skipped !== undefined ? undefined : voteOperation(task, step.id, done.output);
    if (decided !== undefined) add(step.vote.agents[0], { step: step.id, knowledge: { value: [decided] } });
    return;
  }
  add(agentOf(state, step), {
    step: step.id,
    ...ifGiven('decisions', done.decisions),
    ...(undone ? {} : ifGiven('knowledge', done.knowledge)),
    ...ifGiven('order', orderOf(state, step.id)),
    ...ifGiven('index', index),
    ...(hasUsers(done) && isDiscarded(state, step.id) ? { isDiscarded: true } : {}),
  });
}

/**
 * Returns the operation that stores a vote's outcome with its term. The term prevents a replaced leader from
 * overwriting the outcome.
 */
function voteOperation(task: string, step: string, output: Stored): Operation | undefined {
  if (!('value' in output)) return undefined;
  const { choice, by, term } = output.value as VoteOutcome;
  return { ...VOTES, set: `${task}/${step}`, value: { choice: choice as Json, by, term }, term };
}

/** Returns the workflow id in a root. */
function taskOf(root: string): string {
  const end = root.lastIndexOf('/');
  return end < 0 ? root : root.slice(0, end);
}

function ifGiven<Field extends string, Value>(
  field: Field,
  value: Value | undefined,
): Partial<Record<Field, Value>> {
  return (value === undefined ? {} : { [field]: value }) as Partial<Record<Field, Value>>;
}
