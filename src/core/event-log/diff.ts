/**
 * Compares two states of a task, or two logs. Only plans, decisions and outputs count. Times, runs, workers,
 * attempts, terms and the order of concurrent work are ignored.
 */
import { isRecord, valueAt } from '../values/json';
import { isToolAgentName } from '../naming/tool-agent';
import type { Plan, Step } from '../task/plan';
import type { StackEntry } from '../saga/compensation-stack';
import type { TaskEvent, TaskEventType } from './event';
import { foldTask } from './fold';
import type { LoggedTaskEvent } from './projection';
import { type StepState, type TaskState, isOpen, undoStep } from './state';
import { type VoteOutcome, ballotStep } from '../task/vote';
import { omitUndefined } from '../values/omit-undefined';
import { isChangesReference } from '../task/step-changes';

/**
 * A difference between two values at one path. If the `kind` of two objects differs, the difference contains
 * the whole objects.
 */
export interface Difference {
  /** Field names. Lists use their indexes from 0, and the steps of a plan use their ids. */
  readonly path: readonly string[];
  /** Absent if there is no value. */
  readonly before?: unknown;
  readonly after?: unknown;
}

/** The first difference between two logs. */
export interface Divergence {
  /**
   * The part of the task that differs: a step's id, `<step>/<voter>` for a ballot, `<step>/undo` for a
   * compensation, or `task`.
   */
  readonly part: string;
  /** The differing event in each log. Absent if a log has no such event. */
  readonly first?: LoggedTaskEvent;
  readonly second?: LoggedTaskEvent;
  /** Differences between the two events. Empty if one event is absent. */
  readonly differences: readonly Difference[];
}

/** The result of comparing two logs. */
export interface LogComparison {
  /** Absent if the logs do not contradict each other. */
  readonly parting?: Divergence;
  /**
   * Differences between the final states. Values that differ in every run are left out: root, deadline, terms
   * and attempts.
   */
  readonly ends: readonly Difference[];
}

/**
 * Returns the differences between two states of a task, in the order of their fields. The list is empty if
 * they are equal.
 */
export function diffStates(before: TaskState, after: TaskState): Difference[] {
  return diffJson(keyed(before), keyed(after));
}

/** Returns the first difference between two logs and the differences between their final states. */
export function compareLogs(
  first: readonly LoggedTaskEvent[],
  second: readonly LoggedTaskEvent[],
): LogComparison {
  const parting = firstDivergence(first, second);
  const known = knownOf([first, second]);
  const ends = diffJson(common(foldTask(first), known), common(foldTask(second), known));
  return { ...omitUndefined({ parting }), ends };
}

/**
 * Returns the first difference between two logs, or undefined if there is none. Each part of the task is
 * compared separately, so the order of concurrent work does not matter. Events that are missing because a log
 * has not ended are not a difference. If a log continues from an earlier state, such as the log of a fork,
 * that state replaces the earlier events.
 */
export function firstDivergence(
  first: readonly LoggedTaskEvent[],
  second: readonly LoggedTaskEvent[],
): Divergence | undefined {
  const known = knownOf([first, second]);
  const guarded = listGuarded([first, second]);
  const [ours, theirs] = [partsOf(first, known, guarded), partsOf(second, known, guarded)];
  const ended = [hasEnded(first), hasEnded(second)] as const;
  let found: Divergence | undefined;
  for (const part of new Set([...ours.keys(), ...theirs.keys()])) {
    const parting = divergenceOf(part, ours.get(part) ?? [], theirs.get(part) ?? [], ended);
    if (parting !== undefined && (found === undefined || positionOf(parting) < positionOf(found)))
      found = parting;
  }
  return found;
}

/** The relevant content of an event. */
interface PartContent {
  readonly event: LoggedTaskEvent;
  readonly says: Readonly<Record<string, unknown>>;
}

function divergenceOf(
  part: string,
  first: readonly PartContent[],
  second: readonly PartContent[],
  [firstEnded, secondEnded]: readonly [boolean, boolean],
): Divergence | undefined {
  for (let index = 0; index < Math.max(first.length, second.length); index += 1) {
    const [one, other] = [first[index], second[index]];
    if (one === undefined) {
      return firstEnded && other !== undefined ? { part, second: other.event, differences: [] } : undefined;
    }
    if (other === undefined) return secondEnded ? { part, first: one.event, differences: [] } : undefined;
    const differences = diffJson(one.says, other.says);
    if (differences.length > 0) return { part, first: one.event, second: other.event, differences };
  }
  return undefined;
}

/** Returns the position of a difference: the lower of its two event numbers. */
function positionOf({ first, second }: Divergence): number {
  return Math.min(first?.number ?? Infinity, second?.number ?? Infinity);
}

function hasEnded(events: readonly LoggedTaskEvent[]): boolean {
  return !isOpen(foldTask(events).phase);
}

/**
 * Returns the steps that were completed before one of the logs begins, and `plan` if the plan already
 * existed. The set is empty if both logs begin with a new task.
 */
function knownOf(logs: readonly (readonly LoggedTaskEvent[])[]): ReadonlySet<string> {
  const known = new Set<string>();
  for (const [event] of logs) {
    if (event?.type !== 'taskResumed') continue;
    known.add(PLAN);
    for (const [id, { kind }] of Object.entries(event.snapshot.steps))
      if (kind === 'completed') known.add(id);
  }
  return known;
}

/** Cannot be a step's id. */
const PLAN = '/plan';

/**
 * Returns the relevant content of a log, by part. For the steps in `known`, only the outputs are included,
 * because one of the logs does not have the rest.
 */
function partsOf(
  events: readonly LoggedTaskEvent[],
  known: ReadonlySet<string>,
  guarded: ReadonlySet<string>,
): ReadonlyMap<string, readonly PartContent[]> {
  const parts = new Map<string, PartContent[]>();
  for (const [index, event] of events.entries()) {
    const add = (part: string, says: PartContent['says']): void => {
      if (parts.get(part)?.push({ event, says }) === undefined) parts.set(part, [{ event, says }]);
    };
    // Each call counts in its own part, because timing decides which calls share an event.
    for (const call of callsIn(event, index)) if (!known.has(call.id)) add(call.id, { ...commonCall(call) });
    const all = index === 0 ? opening(event) : [event];
    for (const one of all.map((each) => withoutReasons(each, known))) {
      const saying = isUnknownTo(one, known) || isOfGuard(one, guarded) ? undefined : contentOf(one);
      if (saying !== undefined) add(saying.part, saying.says);
    }
  }
  return parts;
}

/** Returns the calls that the event at `index` adds to its log. */
function callsIn(event: TaskEvent, index: number): readonly Step[] {
  if (event.type === 'stepSuspended') return event.calls;
  const steps = index === 0 && event.type === 'taskResumed' ? event.snapshot.plan?.steps : undefined;
  return (steps ?? []).filter(({ call }) => call !== undefined && !call.spare);
}

/**
 * Returns a step without the end of its wait and its place among the results, which depend on timing. A fork may add
 * an approval to a call, so only the events of a call's approval count.
 */
function commonCall({ call, wait: _wait, ...step }: Step): Step & { readonly calledBy?: string } {
  if (call === undefined) return step;
  const { approval: _approval, ...rest } = step;
  return { ...withoutToolCallId(rest), calledBy: call.by };
}

/** Returns the step of a tool without the id of the model's call, and any other step unchanged. */
export function withoutToolCallId(step: Step): Step {
  const isOfTool = step.agent !== undefined && isToolAgentName(step.agent);
  return isOfTool && step.input !== undefined ? { ...step, input: withoutCallId(step.input) } : step;
}

/** A provider gives each tool call a new id. */
function withoutCallId(request: unknown): unknown {
  if (!isRecord(request)) return request;
  const { toolCallId: _id, ...rest } = request;
  return rest;
}

/** Returns the calls before which one of the logs asks because they may repeat an effect. */
function listGuarded(logs: readonly (readonly LoggedTaskEvent[])[]): ReadonlySet<string> {
  const calls = logs.flatMap((events) => events.flatMap(callsIn));
  return new Set(calls.flatMap(({ id, call }) => (call?.mayRepeat === undefined ? [] : id)));
}

/** Returns true for the question before a guarded call, and for its yes. They change nothing that the call does. */
function isOfGuard(event: TaskEvent, guarded: ReadonlySet<string>): boolean {
  if (event.type === 'approvalAnswered') return event.answer === 'yes' && guarded.has(event.step);
  return event.type === 'approvalRequested' && guarded.has(event.step);
}

/** Returns true for an event before the completion of a step that one of the logs only knows as completed. */
function isUnknownTo(event: TaskEvent, known: ReadonlySet<string>): boolean {
  if (!('step' in event) || typeof event.step !== 'string') return false;
  return known.has(event.step) && event.type !== 'stepCompleted' && !event.type.startsWith('compensat');
}

/** Removes the decisions of a plan, because a state does not always contain them. */
function withoutReasons(event: TaskEvent, known: ReadonlySet<string>): TaskEvent {
  if (event.type !== 'planned' || !known.has(PLAN)) return event;
  const { decisions: _reasons, ...planned } = event;
  return planned;
}

/** Returns events that lead to the state that a log continues from. */
function opening(event: LoggedTaskEvent): TaskEvent[] {
  if (event.type !== 'taskResumed') return [event];
  const { goal, docs, options, plan, plannedBy: by = '', policies, term, root, steps } = event.snapshot;
  const started: TaskEvent = {
    type: 'taskStarted',
    root,
    goal,
    ...omitUndefined({ docs, encoding: event.snapshot.encoding, options }),
  };
  if (plan === undefined) return [started];
  const done = Object.entries(steps).flatMap(([step, now]): TaskEvent[] =>
    now.kind === 'completed' ? [{ type: 'stepCompleted', step, output: now.output }] : [],
  );
  const caught = callsIn(event, 0).flatMap(({ id: step }): TaskEvent[] => {
    const now = steps[step];
    return now?.kind === 'failed' ? [{ type: 'stepFailed', step, failure: now.failure }] : [];
  });
  const declared = { ...plan, steps: plan.steps.filter(({ call }) => call === undefined) };
  return [started, { type: 'planned', plan: declared, policies, by, term }, ...done, ...caught];
}

/** Returns the relevant content of an event, or undefined if there is none. */
function contentOf(event: TaskEvent): { part: string; says: PartContent['says'] } | undefined {
  const fields: readonly string[] | undefined = COUNTED[event.type];
  if (fields === undefined) return undefined;
  const values: Readonly<Record<string, unknown>> = { ...event };
  const says = Object.fromEntries(fields.map((field) => [field, withoutTiming(values[field])]));
  const plan = event.type === 'planned' ? { plan: planById(event.plan) } : {};
  const about = event.type === 'questionAsked' ? valueAt(event.about, ['value']) : undefined;
  // The hash of a tool's question covers the id of its call.
  const request =
    isRecord(about) && 'toolCallId' in about ? { hash: undefined, about: withoutCallId(about) } : {};
  return { part: partOf(event), says: { type: event.type, ...says, ...plan, ...request } };
}

function partOf(event: TaskEvent): string {
  if (!('step' in event)) return 'task';
  if (typeof event.step !== 'string') return event.step.id;
  if (event.type.startsWith('compensat')) return undoStep(event.step);
  return 'voter' in event ? ballotStep(event.step, event.voter) : event.step;
}

/**
 * Returns a vote's outcome without its tally and term, which depend on timing. Returns any other value
 * unchanged.
 */
function withoutTiming(value: unknown): unknown {
  if (!isRecord(value)) return value;
  if ('value' in value) return { ...value, value: withoutTiming(value['value']) };
  if (!VOTE_OUTCOME.every((field) => field in value)) return value;
  const { term: _term, tally: _tally, ...outcome } = value;
  return outcome;
}

const VOTE_OUTCOME = ['choice', 'by', 'term', 'tally', 'voters'] satisfies (keyof VoteOutcome)[];

/**
 * Returns the state without values that differ in every run. Decisions about the parts in `known` are also
 * removed, because one of the logs does not have them.
 */
function common(state: TaskState, known: ReadonlySet<string>): Record<string, unknown> {
  const {
    root: _root,
    deadline: _deadline,
    attempted: _attempted,
    guardsRepeats: _guardsRepeats,
    isOriginalOpen: _isOriginalOpen,
    restarted: _restarted,
    continued: _continued,
    standingEffects: _standingEffects,
    leftovers: _leftovers,
    term: _term,
    learning: _learning,
    lateUndos: _lateUndos,
    warnedRows: _warnedRows,
    ...rest
  } = keyed(state);
  const { planDecisions, defined: _defined, approvals: _approvals, timeUsed: _timeUsed, ...others } = rest;
  const steps = Object.entries(state.steps).map(([id, step]) => [id, commonStep(step, known.has(id))]);
  const aggregated = state.aggregated === undefined ? {} : { aggregated: { ...state.aggregated, term: 0 } };
  return {
    ...others,
    plan: planById({ steps: (state.plan?.steps ?? []).map(commonCall) }),
    mailbox: (state.mailbox?.unread ?? []).map(({ name, data }) => ({ name, data })),
    ...(known.has(PLAN) ? {} : { planDecisions }),
    steps: Object.fromEntries(steps) as unknown,
    ...aggregated,
    stack: byEntry((state.stack ?? []).map((entry) => ({ ...entry, group: 0 }))),
  };
}

function commonStep(step: StepState, isKnown: boolean): unknown {
  if (step.kind === 'awaitingApproval') return { kind: step.kind, hash: step.hash };
  if (step.kind !== 'completed') return step;
  const { decisions, knowledge: stored, ...rest } = step;
  // The hash of such changes depends on the order of other steps and tasks.
  const knowledge = isChangesReference(stored) ? 'changed' : stored;
  return { ...rest, output: withoutTiming(step.output), ...(isKnown ? {} : { decisions, knowledge }) };
}

/**
 * Returns the state with its lists converted to objects by key. An added or removed entry then does not shift
 * the others.
 */
function keyed(state: TaskState): Record<string, unknown> {
  // The steps and the phase already show failures, cancellations and the progress of callers.
  const {
    plan,
    stack = [],
    compensations = [],
    failures: _failures,
    cancellation: _why,
    calls: _calls,
    changedInOrder: _changedInOrder,
    // The ids and the order of notes differ in each run.
    board: _board,
    // The names of receipts and of stored answers differ in each run.
    storedAnswers: _storedAnswers,
    saves: _saves,
    rowSaves: _rowSaves,
    ...rest
  } = state;
  return {
    ...rest,
    plan: planById(plan ?? { steps: [] }),
    stack: byEntry(stack),
    compensations: byEntry(compensations),
  };
}

function planById({ steps }: Plan): Record<string, unknown> {
  return { steps: Object.fromEntries(steps.map(({ id, ...step }) => [id, step])) };
}

function byEntry(entries: readonly StackEntry[]): Record<string, unknown> {
  return Object.fromEntries(
    entries.map(({ step, agent, ...entry }) => [`${step} by ${agent}`, { step, agent, ...entry }]),
  );
}

/**
 * Returns the differences between two JSON values, in the order of their fields. It does not recurse, so deep
 * values cannot overflow the stack.
 */
function diffJson(before: unknown, after: unknown): Difference[] {
  const differences: Difference[] = [];
  const open: Difference[] = [{ path: [], before, after }];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const { path, before: one, after: other } = next;
    if (Object.is(one, other)) continue;
    const inner = comparable(one, other);
    if (inner === undefined) {
      const was = one === undefined ? {} : { before: one };
      differences.push({ path, ...was, ...omitUndefined({ after: other }) });
      continue;
    }
    const names = new Set(inner.flatMap((fields) => Object.keys(fields)));
    for (const name of [...names].toReversed()) {
      const [was, is] = inner.map((fields) => (Object.hasOwn(fields, name) ? fields[name] : undefined));
      open.push({ path: [...path, name], before: was, after: is });
    }
  }
  return differences;
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Returns the fields to compare if both values are lists, or both are objects of the same `kind`. Otherwise,
 * returns undefined.
 */
function comparable(one: unknown, other: unknown): [Fields, Fields] | undefined {
  if (Array.isArray(one) && Array.isArray(other))
    return [Object.fromEntries(one.entries()), Object.fromEntries(other.entries())];
  return isRecord(one) && isRecord(other) && one['kind'] === other['kind'] ? [one, other] : undefined;
}

type CountedFields = {
  readonly [Type in TaskEventType]: readonly (keyof Extract<TaskEvent, { type: Type }>)[] | undefined;
};

/** Fields to compare, by event type. Undefined for events that only concern time, place or attempts. */
const COUNTED = {
  taskStarted: ['goal', 'docs', 'encoding', 'options'],
  taskResumed: undefined,
  planRequested: undefined,
  planned: ['by', 'plan', 'decisions'],
  planFailed: ['failure'],
  pinned: undefined,
  stepAdded: ['step'],
  stepSuspended: undefined,
  stepRechecked: undefined,
  // The output of `receive` has the data, and the final state has the unread messages.
  messageArrived: undefined,
  messageIgnored: undefined,
  // The order of notes depends on the timing of their authors.
  notePosted: undefined,
  noteIgnored: undefined,
  messageRead: undefined,
  messageRejected: ['problem'],
  queueRequested: undefined,
  queued: undefined,
  dequeued: undefined,
  rowsCounted: ['completed', 'failed'],
  lockRequested: undefined,
  lockAcquired: undefined,
  lockRefused: ['failure'],
  approvalRequested: ['hash'],
  approvalAnswered: ['answer'],
  approvalTimedOut: [],
  approvalWithdrawn: undefined,
  questionAsked: ['question', 'hash'],
  questionAnswered: ['answer', 'by'],
  questionExpired: [],
  questionWithdrawn: undefined,
  leaderWorkReturned: undefined,
  assignRequested: undefined,
  assigned: ['agent', 'reason'],
  notAssigned: ['reason'],
  assignFailed: ['failure'],
  stepScheduled: undefined,
  stepStarted: undefined,
  stepRetried: undefined,
  decisionsRecorded: ['decisions'],
  stepCompleted: ['output'],
  stepFailed: ['failure'],
  stepParked: ['failure'],
  stepResolved: ['how'],
  stepCancelled: [],
  stepStopped: ['by'],
  stepRefused: undefined,
  stepFellBack: ['agent', 'from'],
  ballotRefused: undefined,
  stepHandedBack: undefined,
  ballotRequested: undefined,
  ballotCast: ['agent', 'choice', 'reason'],
  ballotSpoiled: ['agent', 'failure'],
  ballotWithdrawn: undefined,
  voteTimedOut: [],
  arbitrationRequested: ['why'],
  arbitrationFailed: ['failure'],
  voteDecided: ['outcome'],
  aggregateRequested: undefined,
  aggregated: ['outputs', 'decisions'],
  aggregateFailed: ['failure'],
  compensationScheduled: ['agent', 'outcome'],
  compensationStarted: undefined,
  compensationLate: undefined,
  compensated: ['agent'],
  compensationFailed: ['agent', 'failure'],
  compensationResolved: ['how'],
  remembered: undefined,
  rememberFailed: undefined,
  saveResolved: ['how'],
  savesUndone: [],
  cancelRequested: [],
  timeLimitReached: [],
  continuedAsNew: undefined,
  taskCompleted: [],
  taskFailed: ['failure'],
  taskCancelled: [],
  taskTerminated: ['how'],
} as const satisfies CountedFields;

/** All event types of a task. */
export const TASK_EVENT_TYPES: readonly string[] = Object.keys(COUNTED);
