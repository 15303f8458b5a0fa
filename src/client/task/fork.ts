/** Starts a fork: a new task that shares the log of another task up to one event, and runs from there. */
import { randomBytes } from 'node:crypto';
import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { type Budget, readBudget } from '../../core/budget/budget';
import { CadreError, inputInvalid } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import { type Fork, type ForkOverrides, forkOf, hasStarted, withRoot } from '../../core/event-log/fork';
import { type Point, type TaskMoment, isAfter } from '../../core/event-log/point';
import { SAGA_WORKFLOW, TASK_WORKFLOW, forkId, taskQueue } from '../../core/naming/names';
import { isTurn } from '../../core/thread/turn-of-task';
import { oneLine } from '../../core/text/one-line';
import type { Resume } from '../../core/task/resume-input';
import { TaskFold } from '../../core/event-log/fold';
import { TaskProjection } from '../../core/event-log/projection';
import { readResume } from '../../core/task/resume';
import {
  type TaskState,
  INITIAL_TASK_STATE,
  actorOf,
  isUnwinding,
  pivotPassed,
  policyOf,
} from '../../core/event-log/state';
import type { TaskLog } from '../event-log/task-log';
import { withLaterLosers } from '../../core/delegation/race-losers';
import { latestState, undoneSince } from '../saga/undone';
import { omitUndefined } from '../../core/values/omit-undefined';
import { hasStandingEffect, isKeptByFork, mayStillWrite } from '../../core/event-log/standing-effects';
import type { Step } from '../../core/task/plan';
import { type TaskScope, fairnessOf } from '../../core/task/task-scope';
import { listEffects } from './effects';
import type { TaskSource } from './task-source';
import { startTaskWorkflow } from './start-workflow';
import { markGeneratedGoal } from '../earlier-payloads/generated-goal';

export interface ForkOptions {
  /**
   * Last event of the log that the fork shares. Default: the last event, or the last one before the task was
   * undone.
   */
  readonly at?: Point;
  readonly overrides?: ForkOverrides;
  /** Limits for the fork. They replace the same fields of the original task's budget. */
  readonly budget?: Budget;
  /** True if the fork may repeat the effects of the original task without asking a person. Default false. */
  readonly repeatEffects?: boolean;
}

/** Result of starting a fork. */
export interface Forked
  extends Pick<
    Fork,
    | 'shared'
    | 'sharedEffects'
    | 'continued'
    | 'begunBefore'
    | 'guarded'
    | 'isOriginalOpen'
    | 'undone'
    | 'added'
  > {
  readonly id: string;
  /** Id of the original task. `number` is the number of the last event that both tasks share. */
  readonly of: string;
  readonly number: number;
}

/** Steps that a fork would reuse and run. */
export interface ForkPreview
  extends Pick<Fork, 'shared' | 'sharedEffects' | 'continued' | 'isOriginalOpen' | 'undone'> {
  /** All steps that are not reused. */
  readonly runs: readonly string[];
  /** Steps in `runs` that the original has started, also after the fork's event, and whose effects it has not undone. */
  readonly repeated: readonly string[];
}

/** Memo field of a fork, with the original task and the number of the last shared event. */
const FORK_MEMO = 'forkOf';
/** Maximum number of forks per task. */
const FORKS_MAXIMUM = 1000;
const GOAL_MAXIMUM_LENGTH = 200;

/** State of a task at a point of its log, and the input of its workflow. */
interface Past extends TaskMoment {
  readonly runId: string;
  readonly workflowType: string | undefined;
  readonly input: unknown;
  /** Number of the last event before the task began to undo its steps. */
  readonly beforeUndoing?: number;
}

/**
 * Forks the task of `log`, which may come from a file. Throws these errors before anything starts:
 * ForkRefused, InputInvalid, PlanInvalid, TaskNotFound.
 */
export async function forkTask(
  client: Client,
  cadre: string,
  log: TaskLog,
  { at, overrides = {}, budget = {}, repeatEffects = false }: ForkOptions = {},
): Promise<Forked> {
  if (typeof repeatEffects !== 'boolean')
    throw inputInvalid('`repeatEffects`', 'true or false', repeatEffects);
  const more = readBudget(budget);
  const past = markGeneratedGoal(await (at === undefined ? readPastBeforeUndoing(log) : readPast(log, at)));
  if (typeof at === 'object' && 'number' in at && past.number < at.number) {
    throw inputInvalid('the event', `the number of an event in the log, from 1 to ${past.number}`, at.number);
  }
  const { id } = log;
  const { number, state, runId } = past;
  const type = past.workflowType === SAGA_WORKFLOW ? SAGA_WORKFLOW : TASK_WORKFLOW;
  const planless = state.plan === undefined;
  if (planless && (readResume(past.input) !== undefined || Object.keys(overrides).length > 0)) {
    throw new CadreError(
      'ForkRefused',
      `${id} has no plan at that event, so it cannot be changed: start a new task instead`,
    );
  }
  if (planless && isTurn(id))
    throw new CadreError('ForkRefused', `${id} has no plan at that event. Fork a turn at a later event`);
  const now = Date.now();
  const { beforeUndoing } = past;
  const [latest, undoneLater] = await Promise.all([latestState(client, log), undoneSince(client, log)]);
  if (planless && !repeatEffects) await refuseRepeatsWithoutPlan(log, latest, undoneLater);
  const point = { undone: undoneLater, beforeUndoing, latest, isOpen: mayStillWrite(latest), repeatEffects };
  const fork = planless ? NOTHING_SHARED : forkOf(withLaterLosers(state, latest), overrides, now, point);
  const origin = { kind: 'forked', workflowId: id, runId, number } as const;
  const startOf = (root: string): unknown =>
    planless
      ? withBudget(past.input, more)
      : ({ snapshot: withRoot(fork, root, now, more), origin, overrides } satisfies Resume<TaskState>);
  // Do not start a fork that the workflow would reject.
  if (!planless && readResume(JSON.parse(JSON.stringify(startOf(id)))) === undefined) {
    throw new CadreError('ForkRefused', `${id} has no valid state of a task or saga at that event`);
  }
  const goal = oneLine(fork.snapshot.goal || state.goal, GOAL_MAXIMUM_LENGTH);
  const memo = { goal, [FORK_MEMO]: { id, runId, number } };
  const forked = await startFork(client, cadre, { id, type, number, memo, startOf, scope: state });
  const { snapshot: _snapshot, ...summary } = fork;
  return { id: forked, of: id, number, ...summary };
}

/** A fork without a plan starts from the task's input, so it cannot know which of its steps repeat an effect. */
async function refuseRepeatsWithoutPlan(
  log: TaskLog,
  latest: TaskState,
  undone: ReadonlySet<string>,
): Promise<void> {
  const hasWriteTools = (step: Step): boolean => {
    const policy = policyOf(latest, actorOf(latest, step));
    return policy?.perCall !== undefined && policy.writes !== 'none' && hasStarted(latest, step.id);
  };
  const repeated = latest.plan?.steps.find(
    (step) => hasStandingEffect(latest, step, undone) || hasWriteTools(step),
  );
  if (repeated === undefined && !mayStillWrite(latest)) return;
  const effect = repeated ? `the effect of its step "${repeated.id}"` : 'an effect that it may still have';
  let first = 'a later event';
  for await (const { type, number } of log.events())
    if (type === 'planned') first = `event ${number} or later`;
  throw new CadreError(
    'ForkRefused',
    `${log.id} has no plan at that event, so the fork could repeat ${effect} without asking. Fork at ${first}, or allow that with \`repeatEffects\` (--repeat-effects)`,
  );
}

/** Returns the steps of a fork at `at`, without starting it. Throws ForkRefused, PlanInvalid, TaskNotFound. */
export async function previewFork(
  { temporal: client, artifacts }: TaskSource,
  log: TaskLog,
  at: Point,
): Promise<ForkPreview> {
  const [{ state, beforeUndoing }, undone, latest] = await Promise.all([
    readPast(log, at),
    undoneSince(client, log),
    latestState(client, log),
  ]);
  const point = { undone, beforeUndoing, latest, isOpen: mayStillWrite(latest) };
  const fork = forkOf(withLaterLosers(state, latest), {}, Date.now(), point);
  const { shared, sharedEffects, continued, isOriginalOpen } = fork;
  const isKept = (id: string): boolean => isKeptByFork(fork.snapshot, id);
  const runs = (state.plan?.steps ?? []).map(({ id }) => id).filter((id) => !isKept(id));
  const effects = await listEffects(latest, artifacts);
  const mayRepeat = (step: Step): boolean =>
    hasStandingEffect(latest, step, undone) ||
    effects.some((one) => one.kind === 'tool' && one.step === step.id && one.undo !== 'undone');
  // The latest plan also has the calls that were made after `at`.
  const repeated = (latest.plan?.steps ?? [])
    .filter((step) => !isKept(step.id) && mayRepeat(step))
    .map(({ id }) => id);
  return { shared, sharedEffects, continued, isOriginalOpen, undone: fork.undone, runs, repeated };
}

/**
 * Starts the fork under the first free id, and returns that id. `startOf` returns the workflow's input for a
 * root.
 */
async function startFork(
  client: Client,
  cadre: string,
  fork: {
    readonly id: string;
    readonly type: string;
    readonly number: number;
    readonly memo: { readonly goal: string };
    readonly scope: TaskScope;
    readonly startOf: (root: string) => unknown;
  },
): Promise<string> {
  const { id, type, number, memo, scope, startOf } = fork;
  for (let index = 1; index <= FORKS_MAXIMUM; index += 1) {
    const forked = forkId(id, index);
    try {
      await startTaskWorkflow(client, type, {
        workflowId: forked,
        taskQueue: taskQueue(cadre),
        args: [startOf(`${forked}/${randomBytes(8).toString('hex')}`)],
        memo,
        ...fairnessOf(scope),
        staticSummary: oneLine(`fork of ${id} at ${number}: ${memo.goal}`, GOAL_MAXIMUM_LENGTH),
      });
      return forked;
    } catch (error) {
      if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
    }
  }
  throw new CadreError(
    'ForkRefused',
    `${id} already has ${FORKS_MAXIMUM} forks, the limit: fork one of them instead`,
  );
}

const NOTHING_SHARED: Fork = {
  snapshot: INITIAL_TASK_STATE,
  shared: [],
  sharedEffects: [],
  continued: [],
  begunBefore: [],
  guarded: [],
  isOriginalOpen: false,
  undone: [],
  added: [],
};

/** Reads the memo of a fork. Returns undefined if the workflow is not a fork. */
export function forkMemo(
  memo: Readonly<Record<string, unknown>> | undefined,
): { id: string; runId: string; number: number } | undefined {
  const of = memo?.[FORK_MEMO];
  if (!isRecord(of)) return undefined;
  const { id, runId, number } = of;
  return typeof id === 'string' && typeof runId === 'string' && typeof number === 'number'
    ? { id, runId, number }
    : undefined;
}

/** Returns the input of a task that had no plan yet, with the limits of `more`. */
function withBudget(input: unknown, more: Budget): unknown {
  if (Object.keys(more).length === 0 || !isRecord(input)) return input;
  const given = isRecord(input['budget']) ? input['budget'] : {};
  return { ...input, budget: { ...given, ...more } };
}

/** Returns the end of the log, or the last event before undoing if the task was undone. */
async function readPastBeforeUndoing(log: TaskLog): Promise<Past> {
  const past = await readPast(log, 'last');
  const { state, beforeUndoing } = past;
  const isUndone = isUnwinding(state) && !pivotPassed(state) && beforeUndoing !== undefined;
  return isUndone ? readPast(log, { number: beforeUndoing }) : past;
}

async function readPast(log: TaskLog, at: Point): Promise<Past> {
  const projection = new TaskProjection();
  const fold = new TaskFold();
  let past: Past = {
    number: 0,
    time: undefined,
    state: INITIAL_TASK_STATE,
    runId: '',
    workflowType: undefined,
    input: undefined,
  };
  for await (const fact of log.facts()) {
    if (fact.kind === 'workflowStarted' && past.number === 0) {
      past = { ...past, workflowType: fact.workflowType, input: fact.input };
    }
    for (const event of projection.next(fact)) {
      if (isAfter(event, at)) return { ...past, state: fold.state };
      const { number, time, runId } = event;
      fold.next(event);
      const beforeUndoing = isUnwinding(fold.state) ? past.beforeUndoing : number;
      past = { ...past, number, time, runId, ...omitUndefined({ beforeUndoing }) };
    }
  }
  return { ...past, state: fold.state };
}
