/**
 * The state of a task and functions that read it. The workflow, the log and the user interfaces share them.
 */
import type { ContinuedAgent, RestartedAgent } from '../task/activity-payloads';
import type { AskedQuestion, GivenAnswer } from '../task/questions';
import type { Refusal } from '../breaker/refusal';
import type { TaskBudget } from '../budget/budget';
import type { Operation } from '../crdt/replica';
import type { Decision } from './decision';
import type { FailureInfo, FailureType } from '../errors/failures';
import { type Plan, type Step, finalSteps, stepActor } from '../task/plan';
import type { ResolvedPolicy } from '../attempt/policy';
import type {
  Compensation,
  LateUndo,
  SagaOptions,
  StackEntry,
  StackedEntry,
} from '../saga/compensation-stack';
import type { Stored } from '../values/stored';
import type { HandedBack } from '../attempt/handed-back';
import type { Recorded } from '../attempt/recorded';
import type { ModelUsage } from '../budget/usage';
import type { CastBallot, Undecided } from '../task/vote';
import type { CallsState, DelegateHistory, Mailbox, Mapped } from '../delegation/types';
import type { TaskScope } from '../task/task-scope';
import type { QueueState } from '../task/queue';
import type { SaveState } from '../crdt/saving/save-state';
import type { LearningState } from '../task/step-changes';
import type { Envelope } from '../attempt/envelope';
import type { NoWrites, WorkReport } from '../delegation/work-report';
import type { Doubt } from '../delegation/doubts';
import type { Leftovers } from '../delegation/call-tally';
import type { PostedNote } from '../board/notes';

/** The phase of a task. */
export type TaskPhase =
  | { readonly kind: 'planning' }
  | { readonly kind: 'running' }
  | { readonly kind: 'aggregating' }
  | { readonly kind: 'cancelling' }
  /** Completed steps are being undone in reverse order. */
  | { readonly kind: 'compensating' }
  /** A person has to approve a step. */
  | { readonly kind: 'awaitingApproval'; readonly step: string }
  /** A person has to answer a question from a step's agent. */
  | { readonly kind: 'awaitingAnswer'; readonly step: string }
  /** A compensation, or a step that cannot be undone, ran out of attempts. A person has to decide. */
  | { readonly kind: 'needsAttention'; readonly step: string; readonly failure: FailureInfo }
  | { readonly kind: 'completed' }
  | { readonly kind: 'failed'; readonly failure: FailureInfo }
  /** The task failed and its completed steps have been undone. */
  | { readonly kind: 'compensated'; readonly failure: FailureInfo }
  | { readonly kind: 'cancelled' }
  | { readonly kind: 'terminated'; readonly how: 'terminated' | 'timedOut' };

/** The state of a step. */
export type StepState =
  /**
   * `handedBack`: state that the last attempt left when it asked a question. The question has been answered
   * since.
   */
  | { readonly kind: 'waiting'; readonly handedBack?: HandedBack }
  /** A person has to approve the step. `hash`: hash of the input. `until`: as for `asking`. */
  | {
      readonly kind: 'awaitingApproval';
      readonly hash: string;
      readonly until?: number;
      readonly handedBack?: HandedBack;
    }
  /** The step's agent asks a person. `until`: end of the time to answer, in ms since 1970. */
  | ({ readonly kind: 'asking'; readonly until?: number } & AskedQuestion & HandedBack)
  /** The step waits because a breaker refused its agent. */
  | ({ readonly kind: 'refused' } & Refusal)
  /** The step waits for its calls, a timer or a message. It occupies no worker. */
  | { readonly kind: 'suspended'; readonly handedBack?: HandedBack }
  | {
      readonly kind: 'scheduled';
      readonly decisions?: Stored<readonly Decision[]>;
      /** @internal Present if another agent may take the step over, although it has calls. */
      readonly replaceable?: true;
    }
  | {
      readonly kind: 'voting';
      readonly ballots: readonly CastBallot[];
      readonly spoiled: number;
      readonly withdrawn: number;
    }
  /** The time limit is over or there was no quorum. The leader decides, and later ballots are ignored. */
  | {
      readonly kind: 'arbitrating';
      readonly ballots: readonly CastBallot[];
      readonly why: Undecided;
      /** Present if the leader failed to decide. */
      readonly failure?: FailureInfo;
    }
  | {
      readonly kind: 'completed';
      readonly output: Stored;
      readonly decisions?: Stored<readonly Decision[]>;
      readonly knowledge?: Stored<readonly Operation[]>;
      /** Reason that a person gave for continuing without the step. The output is then null. */
      readonly skipped?: string;
      /** @internal Present if the dismissal of its turn has skipped the rest of the step. */
      readonly dismissed?: true;
      /** @internal Present if the step's model did not end cleanly. */
      readonly report?: WorkReport;
      /** @internal Present if a model reads the step's output, and the step's own model began no write. */
      readonly noWrites?: NoWrites;
      /** @internal Present if the step's model has read no untrusted text. */
      readonly isOutputTrusted?: true;
      /** @internal Present for a vote that the leader has decided by its ballots, or with a trusted arbiter. */
      readonly isDecisionTrusted?: true;
      /** @internal See `ActOutcome.doubts`. */
      readonly doubts?: readonly Doubt[];
      /** @internal Present if the step is a call of a delegate with `remembers`. */
      readonly history?: DelegateHistory;
    }
  | {
      readonly kind: 'failed';
      readonly failure: FailureInfo;
      /** @internal As for `scheduled`. */
      readonly replaceable?: true;
    }
  /** The step ran out of attempts. A person has to decide. */
  | { readonly kind: 'parked'; readonly failure: FailureInfo }
  | { readonly kind: 'cancelled' };

/** The state of a task after an event. The plan's limits keep it under 1 MiB of JSON. */
export interface TaskState extends TaskScope, SaveState {
  readonly version: 1;
  /** Present if workflow code adds the steps one by one. */
  readonly own?: true;
  readonly root: string;
  readonly goal: string;
  /** Present if `makeGoal` made the goal from the task's input. Such a goal never enters a prompt. */
  readonly generatedGoal?: true;
  readonly docs?: string;
  /** Encoding of the documents that are not UTF-8. */
  readonly encoding?: string;
  readonly options?: SagaOptions;
  /** End of the time limit, in ms since 1970. The task is then undone. Absent if there is no limit. */
  readonly deadline?: number;
  /** The task's budget. Absent if there is no limit. */
  readonly budget?: TaskBudget;
  /** Present if the task holds the lock in its options. */
  readonly locked?: true;
  /** Present if the task's definition has `queue`, or if it has called such a task. */
  readonly queue?: QueueState;
  readonly phase: TaskPhase;
  /** The highest leader term seen. */
  readonly term: number;
  /** Absent until there is a plan. */
  readonly plan?: Plan;
  readonly planDecisions?: Stored<readonly Decision[]>;
  /** Who made the plan: the name of an agent or task, or `caller`. Absent until there is a plan. */
  readonly plannedBy?: string;
  /** Present if the plan is from `defineTask`. */
  readonly defined?: true;
  readonly policies: Readonly<Record<string, ResolvedPolicy>>;
  /** States of all steps in the plan, by step id. */
  readonly steps: Readonly<Record<string, StepState>>;
  /** Present if a step has called others. */
  readonly calls?: CallsState;
  /** Present if a message was sent to the task. */
  readonly mailbox?: Mailbox;
  /** Present if a step has posted a note: all notes in the order of their arrival, including withdrawn ones. */
  readonly board?: readonly PostedNote[];
  /** Steps that have a different agent than in the plan, by step id. */
  readonly assignments?: Readonly<Record<string, Assignment>>;
  /** Failed steps, in the order in which they failed. The first one that no agent takes over fails the task. */
  readonly failures?: readonly FailureMark[];
  /** Present if the task was cancelled or reached its time limit. A completed pivot removes it. */
  readonly cancellation?: 'requested' | 'timeLimit';
  /** Present if this execution undoes a task that had completed. It completes when the steps are undone. */
  readonly takenBack?: true;
  /** @internal Present with `takenBack` if only one action is undone, for the second time: its idempotency key. */
  readonly repeatsUndoOf?: string;
  /** @internal Present with `repeatsUndoOf` if a person has allowed that undo to use its new idempotency key. */
  readonly allowsNewKey?: true;
  /** Number of times that a step got new idempotency keys after an undo, by step id. */
  readonly reruns?: Readonly<Record<string, number>>;
  /** Present if the task continues a row of a batch. */
  readonly row?: RowAddress;
  /** Present if the task is a row of `map`. */
  readonly mapped?: Mapped;
  /** @internal Present if the input of a job may contain untrusted text: the step of its turn from which that came. */
  readonly untrusted?: string;
  /** @internal Present for a job whose starter may call these agents only with an approval. */
  readonly gatedAgents?: readonly string[];
  /** @internal Present if the task has a tenant, and began before each tenant had its own knowledge. */
  readonly keepsTeamKnowledge?: true;
  /** Present in a fork that asks a person before a call that may repeat a completed one of its original. */
  readonly guardsRepeats?: true;
  /** @internal In a fork, the effects of its original that it repeats only with an approval. Absent in forks up to 0.7.0. */
  readonly standingEffects?: readonly StandingEffect[];
  /** @internal Present in a fork whose original could still write when the fork began. Each write then asks a person. */
  readonly isOriginalOpen?: true;
  /** @internal In a fork, the model agents that had started and run again. */
  readonly restarted?: readonly RestartedAgent[];
  /** @internal In a fork, the model agents that continue their conversations. Absent in forks up to 0.8.0. */
  readonly continued?: readonly ContinuedAgent[];
  /** In a fork, the batches of the original task whose completed rows it reuses, by step. */
  readonly forkedMaps?: Readonly<Record<string, string>>;
  /** @internal Number of completed rows with warnings, by the id of the map's step. Maps without any are absent. */
  readonly warnedRows?: Readonly<Record<string, number>>;
  /** Steps that may have had an effect: an attempt started and ended without an output. By step id. */
  readonly attempted?: Readonly<Record<string, true>>;
  /** @internal Present after the retry of a row. See `delegation/leftovers.ts`. */
  readonly leftovers?: Readonly<Record<string, Leftovers>>;
  /** Number of times that a person chose to retry, by step id or {@link undoStep}. */
  readonly resolutions?: Readonly<Record<string, number>>;
  /** @internal The records of work that has failed, by step id or {@link undoStep}. */
  readonly recorded?: Readonly<Record<string, Recorded>>;
  /** People's answers for the next attempts of a step, by step id. Removed when the step completes. */
  readonly answers?: Readonly<Record<string, readonly GivenAnswer[]>>;
  /** The id of the earlier answers that a step has moved to the artifact store, by step id. */
  readonly storedAnswers?: Readonly<Record<string, string>>;
  /** The last approval of each unfinished step, by step id. `at`: in ms since 1970. */
  readonly approvals?: Readonly<Record<string, { readonly hash: string; readonly at: number }>>;
  /** Time in ms that callers had used of their `scheduleToClose` when a driver last stored it, by step id. */
  readonly timeUsed?: Readonly<Record<string, number>>;
  /** Steps to undo if the task fails, in the order of their starts. Empty after a pivot completes. */
  readonly stack?: readonly StackedEntry[];
  /** Compensations, in the order of their starts. */
  readonly compensations?: readonly Compensation[];
  /** @internal The early undos without which the task has continued, until they end. */
  readonly lateUndos?: readonly LateUndo[];
  /** @internal The steps in and below which handoffs are not levels of delegation. */
  readonly flattened?: readonly string[];
  /** Present if the task has its result. */
  readonly aggregated?: {
    readonly term: number;
    readonly by: string;
    readonly outputs?: Readonly<Record<string, Stored>>;
    readonly decisions?: Stored<readonly Decision[]>;
  };
  /** Decides what each step sees in a plan with `sharesKnowledge`. */
  readonly learning?: LearningState;
  /** @internal In other plans, the steps that have completed with changes to knowledge, in that order. */
  readonly changedInOrder?: readonly string[];
  /** Present if the task's agents have stored their decisions and new knowledge. */
  readonly remembered?: true;
  /**
   * Model usage, with a key for each piece of work. Read it with `usageOf` and `usageRows`. Absent if there
   * were no calls.
   */
  readonly usage?: Readonly<Record<string, readonly ModelUsage[]>>;
}

/** @internal A step of a fork's original task that may have had an effect, and was not undone. */
export interface StandingEffect {
  readonly step: string;
  readonly agent: string;
  /** The key of a call. Absent for a step of the plan. */
  readonly key?: string;
  /** The task of a map. */
  readonly map?: string;
}

/** A step that failed, or a vote that the leader failed to decide. */
export interface FailureMark {
  readonly step: string;
  /** Number of failed requests to the leader about the step. Default 0. */
  readonly leaderFailures?: number;
  /** Present if the leader is not asked again. */
  readonly final?: true;
}

/** Number of failures after which the leader is not asked again for the same work. */
export const LEADER_FAILURES_MAXIMUM = 5;

/** The position of a row: the id of its batch, the index of its range, and its number. */
export interface RowAddress {
  readonly batch: string;
  readonly range: number;
  readonly row: number;
  /** @internal Present if the row uses its tenant's knowledge. Workers of 0.7.0 or earlier never set it. */
  readonly hasTenantKnowledge?: true;
}

/** The current agent of a reassigned step, and its previous agents. */
export interface Assignment {
  readonly agent: string;
  readonly before: readonly string[];
  /** Number of reassignments by breaker fallbacks, not by the leader. Default 0. */
  readonly fellBack?: number;
  /** @internal The previous agents that started no attempt, as behind an open breaker. */
  readonly neverBegan?: readonly string[];
  /** @internal The agents with their own idempotency keys. The others share those of the step. */
  readonly ownKeys?: readonly string[];
  /** @internal The calls of previous agents that no undo takes back: the id of one step per called agent. */
  readonly stayingCalls?: Readonly<Record<string, string>>;
}

/** The state before the first event. */
export const INITIAL_TASK_STATE: TaskState = {
  version: 1,
  root: '',
  goal: '',
  phase: { kind: 'planning' },
  term: 0,
  policies: {},
  steps: {},
};

/** Returns the state of a step, or `waiting` if the plan does not have the step. */
export function stepState(state: TaskState, step: string): StepState {
  return Object.hasOwn(state.steps, step) ? (state.steps[step] as StepState) : { kind: 'waiting' };
}

/** Returns the plan's step with this id, or undefined if there is none. */
export function planStep({ plan }: TaskState, step: string): Step | undefined {
  return plan?.steps.find(({ id }) => id === step);
}

/** Returns true if the task has not ended. */
export function isOpen(phase: TaskPhase): boolean {
  return (
    phase.kind === 'planning' ||
    phase.kind === 'running' ||
    phase.kind === 'aggregating' ||
    phase.kind === 'awaitingApproval' ||
    phase.kind === 'awaitingAnswer' ||
    phase.kind === 'cancelling' ||
    phase.kind === 'compensating' ||
    phase.kind === 'needsAttention'
  );
}

/** Returns the current agent of `step`, or undefined for a vote. */
export function agentOf(state: TaskState, step: Step): string | undefined {
  return assignmentOf(state, step.id)?.agent ?? step.agent;
}

/** Returns a short text for who runs `step`: the current agent's name or the number of voters. */
export function actorOf(state: TaskState, step: Step): string {
  return agentOf(state, step) ?? stepActor(step);
}

/** Returns the last reassignment of a step, or undefined if the step still has the agent from the plan. */
export function assignmentOf(
  { assignments = {} }: Pick<TaskState, 'assignments'>,
  step: string,
): Assignment | undefined {
  return Object.hasOwn(assignments, step) ? assignments[step] : undefined;
}

/** Returns the policy of `agent` in this task, or undefined if there is none. */
export function policyOf(
  { policies }: Pick<TaskState, 'policies'>,
  agent: string,
): ResolvedPolicy | undefined {
  return Object.hasOwn(policies, agent) ? policies[agent] : undefined;
}

/** Returns how often a person chose to retry `step`. For its compensation, pass {@link undoStep}. */
export function resolutionsOf({ resolutions = {} }: TaskState, step: string): number {
  return Object.hasOwn(resolutions, step) ? (resolutions[step] ?? 0) : 0;
}

/** Returns the key in `resolutions` for {@link lastSingleRetry}. It exists only after a bulk retry of `step`. */
export function singleRetryKey(step: string): string {
  return `${step}/single`;
}

/** Returns the value that {@link resolutionsOf} had after the last retry that was not part of a bulk retry. */
export function lastSingleRetry(state: TaskState, step: string): number {
  return state.resolutions?.[singleRetryKey(step)] ?? resolutionsOf(state, step);
}

/** Returns the root of the idempotency keys of `agent` in `step`, which may also be a ballot. Default: its current agent. */
export function rootOfStep(state: KeyState, step: string, agent?: string): string {
  const shared = sharedRootOfStep(state, step);
  const assignment = assignmentOf(state, step);
  if (assignment?.ownKeys === undefined) return shared;
  const actor = agent ?? assignment.agent;
  return assignment.ownKeys.includes(actor) ? `${shared}~${actor}` : shared;
}

/** Returns the root of an action or of its undo as {@link rootOfStep} does, or that of the leader's work on a step. */
export function rootOfWork(
  state: KeyState,
  { step, kind }: Pick<Envelope, 'step' | 'kind'>,
  agent?: string,
): string {
  return kind === 'act' || kind === 'undo' ? rootOfStep(state, step, agent) : sharedRootOfStep(state, step);
}

/** Returns the root of the agents of `step` that do not have their own keys. */
export function sharedRootOfStep({ root, reruns }: KeyState, step: string): string {
  if (reruns === undefined) return root;
  const [id = ''] = step.split('/');
  return Object.hasOwn(reruns, id) ? `${root}~${reruns[id]}` : root;
}

/** The fields that decide the idempotency keys. */
export type KeyState = Pick<TaskState, 'root' | 'reruns' | 'assignments'>;

/** Returns people's answers to `step`. */
export function answersTo({ answers = {} }: TaskState, step: string): readonly GivenAnswer[] {
  return Object.hasOwn(answers, step) ? (answers[step] ?? []) : [];
}

/** Returns the id of the answers to `step` that have left the state, if any. */
export function storedAnswersTo({ storedAnswers = {} }: TaskState, step: string): string | undefined {
  return Object.hasOwn(storedAnswers, step) ? storedAnswers[step] : undefined;
}

/** Returns the last approval of `step`, which may have expired. */
export function approvalOf(
  { approvals = {} }: TaskState,
  step: string,
): { readonly hash: string; readonly at: number } | undefined {
  return Object.hasOwn(approvals, step) ? approvals[step] : undefined;
}

/** Returns true if the step has not completed, failed or been cancelled. */
export function isUnfinished(state: TaskState, step: string): boolean {
  return stepState(state, step).kind !== 'completed' && !isGivenUp(state, step);
}

/** Returns true if the time that the step has used still counts towards its `scheduleToClose`. */
export function keepsTime(state: TaskState, step: string): boolean {
  return isUnfinished(state, step) && stepState(state, step).kind !== 'parked';
}

/** The result of a completed task. */
export interface TaskResult {
  /** The outputs of the leader's `aggregator`. Default: the outputs of the steps that no other step needs. */
  readonly outputs: Readonly<Record<string, Stored>>;
  /** The highest leader term that the task had seen when the result was made. */
  readonly term: number;
  /** Id of the step whose output is the result. Absent if all `outputs` are the result. */
  readonly result?: string;
}

/** Returns the task's result. If some steps are not completed, their outputs are missing. */
export function resultOf(state: TaskState): TaskResult {
  const { aggregated, term, plan } = state;
  return {
    outputs: aggregated?.outputs ?? finalOutputs(state),
    term: aggregated?.term ?? term,
    ...(plan?.result === undefined ? {} : { result: plan.result }),
  };
}

/** Returns the outputs of the completed steps among the plan's {@link finalSteps}, by step id. */
export function finalOutputs(state: TaskState): Record<string, Stored> {
  const outputs: Record<string, Stored> = {};
  for (const { id } of state.plan === undefined ? [] : finalSteps(state.plan)) {
    const step = stepState(state, id);
    if (step.kind === 'completed') outputs[id] = step.output;
  }
  return outputs;
}

/** Returns true if a pivot is completed. Nothing can be undone after that. */
export function pivotPassed(state: TaskState): boolean {
  return (
    state.plan?.steps.some(({ id, kind }) => kind === 'pivot' && stepState(state, id).kind === 'completed') ??
    false
  );
}

/** Returns true if the task has started to undo its steps. The early undo of failed work does not count. */
export function isUnwinding({ takenBack, compensations = [] }: TaskState): boolean {
  return takenBack === true || compensations.some(({ early }) => !early);
}

/** Failures after which a task can continue, unless it has undone work that it needs. */
const PAUSES: readonly FailureType[] = ['BudgetReached', 'BatchStopped'];

/** Returns true if a task that ends with `failure` counts as undone. */
export function endsUndone(state: TaskState, failure: FailureInfo): boolean {
  if (PAUSES.some((type) => type === failure.type)) return isUnwinding(state);
  return state.compensations !== undefined;
}

/** Returns true if the step failed or was cancelled and workflow code continued without it. */
export function isGivenUp(state: TaskState, step: string): boolean {
  const { kind } = stepState(state, step);
  return kind === 'failed' || kind === 'cancelled';
}

/**
 * Returns true if the task can be cancelled. It cannot while it undoes its steps, or once its pivot may have
 * taken effect.
 */
export function mayBeCancelled(state: TaskState): boolean {
  const tried = pivotsOf(state).find(({ id }) => isUnsettled(state, id));
  // The first attempt of a running pivot may still fail before its agent starts.
  const running =
    tried !== undefined &&
    stepState(state, tried.id).kind === 'scheduled' &&
    state.attempted?.[tried.id] !== true;
  return isOpen(state.phase) && !isUnwinding(state) && (running || !mustComplete(state));
}

function pivotsOf({ plan }: TaskState): Step[] {
  return (plan?.steps ?? []).filter(({ kind }) => kind === 'pivot');
}

/** Returns the id of a step's compensation. It is used in the activity's id and in `resolutions`. */
export function undoStep(step: string): string {
  return `${step}/undo`;
}

/** Returns true if the task must complete because its pivot has taken effect, or may have. */
export function mustComplete(state: TaskState): boolean {
  if (isUnwinding(state)) return false;
  return pivotPassed(state) || pivotsOf(state).some(({ id }) => isUnsettled(state, id));
}

/** Returns true if the step may have had an effect and may still complete. */
export function isUnsettled(state: TaskState, step: string): boolean {
  const { kind } = stepState(state, step);
  if (kind === 'scheduled' || kind === 'parked') return true;
  return WAITS.includes(kind) && state.attempted?.[step] === true;
}

const WAITS: readonly StepState['kind'][] = ['waiting', 'awaitingApproval', 'asking', 'refused', 'suspended'];

/** Returns true if `step` can be undone after `agent` has started it. */
export function isUndoable(state: TaskState, { step, agent }: StackEntry): boolean {
  const planned = planStep(state, step);
  if (planned?.kind === 'pivot' || planned?.kind === 'retryable') return false;
  if (planned?.compensate === false || pivotPassed(state)) return false;
  return planned?.compensate !== undefined || policyOf(state, agent)?.compensation !== undefined;
}
