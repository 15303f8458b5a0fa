/**
 * Computes a task's state from its events. The folder `fold` has the changes by events of steps, votes,
 * questions, compensations and saves.
 *
 * 1. `evolve` is pure, and a state survives JSON unchanged.
 * 2. At every workflow task boundary, the events that a workflow records and the events read from its history
 *    give the same state.
 */
import { sameEntry } from '../saga/compensation-stack';
import type { TaskEvent, TaskEventType } from './event';
import { afterTerminate } from './fold/after-terminate';
import { type Changes, type Put, withStack, withStep, withTerm, withoutEnded } from './fold/changes';
import { COMPENSATION_CHANGES } from './fold/compensations';
import { withFailure, withLeaderFailure } from './fold/failures';
import { QUESTION_CHANGES } from './fold/questions';
import { SAVE_CHANGES } from './fold/saves';
import { STEP_CHANGES } from './fold/steps';
import { STOP_CHANGES, failIfStopped } from './fold/stops';
import { VOTE_CHANGES } from './fold/votes';
import {
  INITIAL_TASK_STATE,
  type TaskState,
  assignmentOf,
  endsUndone,
  mayBeCancelled,
  planStep,
  stepState,
} from './state';
import { usageReport } from '../task/usage';
import type { FailureType } from '../errors/failures';
import { assertNever } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';
import { CALL_CHANGES, settleCalls, withoutSuspended } from './fold/calls';
import { withRecorded } from './fold/records';
import { orderOf, withoutView } from '../crdt/saving/learned';
import { withRoundsOf } from '../crdt/saving/rounds';

/** Returns the state after `event`. */
export function evolve(state: TaskState, event: TaskEvent): TaskState {
  return evolveBy(copied, state, event);
}

function evolveBy(put: Put, state: TaskState, event: TaskEvent): TaskState {
  const change = CHANGES[event.type] as ((...of: [TaskState, TaskEvent, Put]) => TaskState) | undefined;
  if (change === undefined) return assertNever(event as never);
  const changed = change(withRecorded(state, event, put), event, put);
  const next =
    'step' in event && typeof event.step === 'string' && changed !== state
      ? withoutEnded(settle(changed, event.step, put))
      : changed;
  const report = usageReport(state, event);
  return report === undefined ? next : { ...next, usage: put(next.usage, report.key, report.usage) };
}

function settle(state: TaskState, step: string, put: Put): TaskState {
  return settleCalls(failIfStopped(state, step, put), step, put);
}

const unchanged = (state: TaskState): TaskState => state;

const CHANGES: Changes<TaskEventType> = {
  ...STEP_CHANGES,
  ...CALL_CHANGES,
  ...STOP_CHANGES,
  ...VOTE_CHANGES,
  ...QUESTION_CHANGES,
  ...COMPENSATION_CHANGES,
  ...SAVE_CHANGES,
  taskStarted: (
    _before,
    {
      root,
      goal,
      generatedGoal,
      docs,
      encoding,
      options,
      deadline,
      budget,
      context,
      tenant,
      mapped,
      untrusted,
      gatedAgents,
      keepsTeamKnowledge,
    },
  ) => ({
    ...INITIAL_TASK_STATE,
    root,
    goal,
    ...omitUndefined({ generatedGoal, docs, options, deadline, budget, context, tenant, mapped, untrusted }),
    ...omitUndefined({ encoding, gatedAgents, keepsTeamKnowledge }),
  }),
  taskResumed: (_before, { origin, snapshot }) => {
    if (origin.kind === 'terminated') return afterTerminate(snapshot);
    if (origin.kind !== 'forked') return snapshot;
    // The calls of the original task are charged to the original.
    const { usage: _original, ...forked } = snapshot;
    return forked;
  },
  pinned: (state, { policies, options, deadline }) => ({
    ...state,
    // A policy that was pinned first does not change.
    policies: { ...policies, ...state.policies },
    ...omitUndefined({ options, deadline }),
  }),
  lockAcquired: (state) => ({ ...state, locked: true }),
  queueRequested: (state, { key }) => ({ ...state, queue: { key } }),
  queued: (state, { behind }) => ({ ...state, queue: { key: state.queue?.key ?? '', behind } }),
  dequeued: (state) => ({ ...state, queue: { key: state.queue?.key ?? '', held: true } }),
  planned: (state, { plan, policies, by, defined, queue, term, decisions }) => ({
    ...withTerm(state, term),
    phase: state.phase.kind === 'planning' ? { kind: 'running' } : state.phase,
    plan,
    policies,
    plannedBy: by,
    ...omitUndefined({ defined, planDecisions: decisions }),
    ...(queue === undefined ? {} : { queue: { key: queue } }),
    steps: Object.fromEntries(plan.steps.map((step) => [step.id, { kind: 'waiting' }])),
  }),
  aggregateRequested: (state) =>
    state.phase.kind === 'running' ? { ...state, phase: { kind: 'aggregating' } } : state,
  aggregated: (state, { term, by, outputs, decisions }) => ({
    ...withTerm(state, term),
    aggregated: { term, by, ...omitUndefined({ outputs, decisions }) },
  }),
  cancelRequested: (state) => markCancelled(state, state.cancellation ?? 'requested'),
  timeLimitReached: (state) => markCancelled(state, 'timeLimit'),
  notAssigned: (state, { step }) => withFailure(state, { step, final: true }),
  assignFailed: withLeaderFailure,
  taskCompleted: (state) => ({ ...state, phase: { kind: 'completed' } }),
  taskFailed: (state, { failure }, put) => ({
    // A row that returns to its batch continues later.
    ...(failure.type === ('BatchStopped' satisfies FailureType) ? state : withoutSuspended(state, put)),
    phase: { kind: endsUndone(state, failure) ? 'compensated' : 'failed', failure },
  }),
  taskCancelled: (state, _event, put) => ({ ...withoutSuspended(state, put), phase: { kind: 'cancelled' } }),
  taskTerminated: (state, { how }) => ({ ...state, phase: { kind: 'terminated', how } }),
  notePosted: (state, { note }) => ({ ...state, board: [...(state.board ?? []), note] }),
  noteIgnored: unchanged,
  aggregateFailed: unchanged,
  approvalTimedOut: unchanged,
  assignRequested: unchanged,
  ballotRefused: unchanged,
  compensationStarted: unchanged,
  continuedAsNew: unchanged,
  leaderWorkReturned: unchanged,
  lockRefused: unchanged,
  lockRequested: unchanged,
  planFailed: unchanged,
  planRequested: unchanged,
  stepRetried: unchanged,
  stepStarted: unchanged,
};

function markCancelled(state: TaskState, cancellation: NonNullable<TaskState['cancellation']>): TaskState {
  if (!mayBeCancelled(state) || state.parkedSave?.undoing) return state;
  const { parkedSave: _withdrawn, ...rest } = state;
  // A failed early undo still needs its person.
  const needsPerson = state.compensations?.some(({ kind }) => kind === 'failed');
  return { ...rest, cancellation, phase: needsPerson ? state.phase : { kind: 'cancelling' } };
}

/**
 * Returns the state with one step reset to its state in `before`. This is not an event, because history has
 * no record of the later changes.
 */
export function restoreStep(state: TaskState, step: string, before: TaskState): TaskState {
  const was = before.stack ?? [];
  const stack = (state.stack ?? []).filter(
    (entry) => entry.step !== step || was.some((one) => sameEntry(one, entry)),
  );
  const withView = orderOf(before, step) ? withRoundsOf(state, step, before) : withoutView(state, step);
  const restored = withStack(withView, stack);
  if (planStep(before, step) === undefined) return withoutStep(restored, step);
  const assignment = assignmentOf(before, step);
  const assignments = assignment && copied(restored.assignments, step, assignment);
  const withKeys = { ...restored, ...omitUndefined({ assignments }) };
  return settle(withStep(withKeys, step, stepState(before, step), copied), step, copied);
}

/** Returns the state without a step that was just added. */
function withoutStep(state: TaskState, step: string): TaskState {
  const { [step]: _gone, ...steps } = state.steps;
  const left = (state.plan?.steps ?? []).filter(({ id }) => id !== step);
  const { plan: _plan, own: _own, ...rest } = state;
  return left.length === 0 ? { ...rest, steps } : { ...state, plan: { steps: left }, steps };
}

/** Returns the state after all `events`, in order. */
export function foldTask(events: Iterable<TaskEvent>, from: TaskState = INITIAL_TASK_STATE): TaskState {
  const fold = new TaskFold(from);
  for (const event of events) fold.next(event);
  return fold.state;
}

/**
 * Folds many events with the same result as `evolve`. The time per event does not grow with the plan. To save
 * copies, it changes its own records in place until they have been returned.
 */
export class TaskFold {
  private own = new WeakSet<object>();

  constructor(private current: TaskState = INITIAL_TASK_STATE) {}

  /** The state after all events so far. Later events do not change this object. */
  get state(): TaskState {
    this.own = new WeakSet();
    return this.current;
  }

  /** The current state for immediate reading only: the next event may change this object. */
  get passing(): TaskState {
    return this.current;
  }

  next(event: TaskEvent): void {
    this.current = evolveBy(this.put, this.current, event);
  }

  private readonly put: Put = (record, key, value) => {
    if (record === undefined || !this.own.has(record) || key === '__proto__') {
      const changed = copied(record, key, value);
      this.own.add(changed);
      return changed;
    }
    (record as Record<string, typeof value>)[key] = value;
    return record;
  };
}

function copied<Value>(
  record: Readonly<Record<string, Value>> | undefined,
  key: string,
  value: Value,
): Readonly<Record<string, Value>> {
  return { ...record, [key]: value };
}
