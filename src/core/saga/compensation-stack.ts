/**
 * The stack of compensations that undo a task's steps, and their states.
 *
 * 1. A step is pushed before it starts, because a step whose outcome is unknown may have had its effect.
 * 2. A step that certainly never started is not on the stack.
 * 3. Steps are undone in reverse order of their starts. Steps that ran concurrently are undone together. No
 *    step is undone twice.
 *
 * `core/event-log/fold/steps.ts` pushes the steps. `TaskRun.fail` starts the undo in `workflows/saga/unwinding.ts`,
 * and `activities/agent-activity.ts` calls `compensate`. `early-undo.ts` undoes failed work while the task runs.
 */
import type { FailureInfo, FailureType } from '../errors/failures';
import { type FieldProblem, isRecord } from '../values/json';
import { isKey } from '../naming/key';
import { omitUndefined } from '../values/omit-undefined';

/**
 * How a step behaves if the saga fails after the step.
 *
 * - `compensable`: the step is undone if the saga fails.
 * - `pivot`: the point of no return. After it, the saga must complete.
 * - `retryable`: the step is never undone. If it runs out of attempts, a person decides, and the saga does
 *   not fail.
 *
 * Steps after a pivot are retryable. A step without a kind is undone if its agent has a `compensate`
 * function.
 */
export const STEP_KINDS = ['compensable', 'pivot', 'retryable'] as const;
export type StepKind = (typeof STEP_KINDS)[number];

/** Options for undoing a saga. */
export interface UnwindingOptions {
  /** Undoes steps that ran concurrently in parallel (default), or one at a time. */
  readonly groups?: 'together' | 'oneByOne';
  /**
   * The reaction if a compensation runs out of attempts: wait for a person (default), or continue with the
   * others.
   */
  readonly onFailure?: 'hold' | 'goOn';
}

/** Options of a task or saga that do not belong to a single step. */
export interface SagaOptions {
  readonly unwinding?: UnwindingOptions;
  /** Time in ms after which the completed steps are undone. From 1 second to 365 days. Default: no limit. */
  readonly timeLimit?: number;
  /**
   * A key that only one running saga of the cadre may hold at a time, such as `order-42`. 1 to 200
   * characters.
   */
  readonly lock?: string;
}

/** A step that was started and can be undone. */
export interface StackEntry {
  readonly step: string;
  readonly agent: string;
}

/** An entry with its group. Entries of the same group ran at the same time. */
export interface StackedEntry extends StackEntry {
  readonly group: number;
}

/** An early undo without which its task has continued. */
export interface LateUndo extends StackEntry {
  /** Present if it has taken too long, and so puts its task into the inbox while it runs. */
  readonly asks?: true;
  /** Present if a person has released the writes that waited for it. */
  readonly released?: true;
}

/** What is known about the step to undo: it returned its output, or its outcome is unknown. */
export type StepOutcome = 'completed' | 'unknown';

/** The state of a step's compensation. */
export type Compensation = StackEntry & {
  readonly outcome: StepOutcome;
  /** Present if the task has undone failed work in order to continue. */
  readonly early?: true;
} & (
    | { readonly kind: 'running' }
    | { readonly kind: 'undone' }
    /** All attempts failed. A person has to decide. */
    | { readonly kind: 'failed'; readonly failure: FailureInfo }
    /** A person chose to retry it. */
    | { readonly kind: 'retry' }
    /** A person chose to continue without it. */
    | { readonly kind: 'skipped'; readonly failure: FailureInfo; readonly note: string }
  );

/**
 * A person's choices for a step or compensation that ran out of attempts. `retry` tries again. `skip`
 * continues without it. `fail` is only for a step that had no effect: the step fails and earlier steps are
 * undone. `accept` is only for a caller whose code has reworded its calls: their recorded results count.
 * `release` is only for a late undo: the writes that wait for it start, and the undo continues.
 */
export const RESOLUTIONS = ['retry', 'skip', 'fail', 'accept', 'release'] as const;
export type Resolution = (typeof RESOLUTIONS)[number];

/**
 * Returns the stack with `entry` on top, or the same stack if it already contains `entry`. The entry joins
 * the top group if every step of that group is still in flight according to `inFlight`.
 */
export function pushEntry(
  stack: readonly StackedEntry[],
  { step, agent }: StackEntry,
  inFlight: (step: string) => boolean,
): readonly StackedEntry[] {
  if (stack.some((one) => sameEntry(one, { step, agent }))) return stack;
  const top = stack.at(-1)?.group ?? 0;
  const beside = stack.filter((one) => one.group === top);
  const joins = beside.length > 0 && beside.every((one) => one.step !== step && inFlight(one.step));
  return [...stack, { step, agent, group: joins ? top : top + 1 }];
}

export function dropEntry(stack: readonly StackedEntry[], entry: StackEntry): readonly StackedEntry[] {
  return stack.filter((one) => !sameEntry(one, entry));
}

/**
 * Computes the order in which a stack is undone. It remembers settled entries between calls of {@link next}.
 * Searching all compensations for every entry would take cubic time in the number of steps.
 */
export class UndoOrder {
  /** The stack without the settled entries on top. */
  private readonly left: StackedEntry[];
  /** The compensations passed to the last call. */
  private known: readonly Compensation[] = [];
  private readonly kinds = new Map<string, Compensation['kind']>();

  /** `stack` must be final: no step may start after this call. */
  constructor(stack: readonly StackedEntry[]) {
    this.left = [...stack];
  }

  /**
   * Returns the entries to undo next, the latest start first: the unsettled entries of one group, or one of
   * them. The list is empty if there is nothing to start now. With `onFailure: 'hold'`, a failed entry blocks
   * the entries below it until a person decides.
   */
  next(
    compensations: readonly Compensation[],
    { groups = 'together', onFailure = 'hold' }: UnwindingOptions = {},
  ): readonly StackEntry[] {
    this.learn(compensations);
    while (isSettled(this.kindOf(this.left.at(-1)))) this.left.pop();
    const next: StackEntry[] = [];
    let top: number | undefined;
    for (const entry of this.left.toReversed()) {
      const kind = this.kindOf(entry);
      if (isSettled(kind) || (kind === 'failed' && onFailure === 'goOn')) continue;
      if (entry.group !== (top ??= entry.group)) break;
      if (kind !== 'failed') next.push({ step: entry.step, agent: entry.agent });
      if (groups === 'oneByOne') break;
    }
    return next;
  }

  private learn(compensations: readonly Compensation[]): void {
    for (const [index, one] of compensations.entries()) {
      if (one !== this.known[index]) this.kinds.set(entryKey(one), one.kind);
    }
    this.known = compensations;
  }

  private kindOf(entry: StackEntry | undefined): Compensation['kind'] | undefined {
    return entry === undefined ? undefined : this.kinds.get(entryKey(entry));
  }
}

/** The fields of a task's state that describe its undo. */
interface UndoState {
  readonly stack?: readonly StackedEntry[];
  readonly compensations?: readonly Compensation[];
  readonly lateUndos?: readonly StackEntry[];
}

/** Returns the entries of the stack that are neither undone nor skipped. */
export function listUnsettled({ stack = [], compensations = [] }: UndoState): StackedEntry[] {
  const settled = new Set(compensations.filter(({ kind }) => isSettled(kind)).map(entryKey));
  return stack.filter((entry) => !settled.has(entryKey(entry)));
}

export function findCompensation({ compensations }: UndoState, entry: StackEntry): Compensation | undefined {
  return compensations?.findLast((one) => sameEntry(one, entry));
}

/** Returns true if an early undo runs, or waits for a person. */
export function hasOpenEarlyUndo({ compensations = [] }: UndoState): boolean {
  return compensations.some(({ early, kind }) => early && !isSettled(kind));
}

/** Returns true if a compensation of `step` waits for a person. */
export function hasFailedUndo({ compensations = [] }: UndoState, step: string): boolean {
  return compensations.some((one) => one.step === step && one.kind === 'failed');
}

/** Returns true if the task has continued without the undo of `entry`, which has not ended yet. */
export function isLate({ lateUndos = [] }: UndoState, entry: StackEntry): boolean {
  return lateUndos.some((one) => sameEntry(one, entry));
}

/** Returns true if the compensation never runs again. */
function isSettled(kind: Compensation['kind'] | undefined): boolean {
  return kind === 'undone' || kind === 'skipped';
}

/** Returns a unique key. A space is a safe separator because step ids and agent names contain none. */
export function entryKey({ step, agent }: StackEntry): string {
  return `${step} ${agent}`;
}

/** Returns the compensations with `change` added, or in place of the entry for the same step and agent. */
export function withCompensation(
  compensations: readonly Compensation[],
  change: Compensation,
): readonly Compensation[] {
  // Most changes concern the newest entries, so search from the end.
  const index = compensations.findLastIndex((one) => sameEntry(one, change));
  return index < 0 ? [...compensations, change] : compensations.with(index, change);
}

/** Returns true if the agent certainly did not start in any attempt. */
export function neverBegan({ type, message, began, short }: FailureInfo): boolean {
  const before =
    FAILURES_BEFORE_START.some((one) => one === type) ||
    short?.limit === 'steps' ||
    (type === 'TimedOut' && /SCHEDULE_TO_START/.test(message));
  return before && began !== true;
}

/** Failures that occur before the agent starts. */
export const FAILURES_BEFORE_START: readonly FailureType[] = [
  'AgentUnknown',
  'AgentInputInvalid',
  'BreakerOpen',
];

export function sameEntry(a: StackEntry, b: StackEntry): boolean {
  return a.step === b.step && a.agent === b.agent;
}

/** The fields of a step that determine whether it can be undone. */
interface StepWithKind {
  readonly id: string;
  readonly kind?: StepKind | undefined;
  readonly compensate?: unknown;
}

/**
 * Returns the first problem with the position of the plan's pivot, if there is one. No step may run
 * concurrently with the pivot, and no step after it may be compensable. `needs` must have no cycles.
 */
export function pivotProblem(
  steps: readonly StepWithKind[],
  needs: ReadonlyMap<string, readonly string[]>,
): { step: string; message: string } | undefined {
  const pivots = steps.filter(({ kind }) => kind === 'pivot');
  const [pivot, second] = pivots;
  if (pivot === undefined) return undefined;
  if (second !== undefined) {
    const message = `Two steps are pivots ("${pivot.id}" and "${second.id}"): nothing can be undone after the first, so make the second retryable`;
    return { step: second.id, message };
  }
  const before = reachable(pivot.id, needs);
  for (const step of steps) {
    if (step === pivot || before.has(step.id)) continue;
    if (!reachable(step.id, needs).has(pivot.id)) {
      const message = `Step "${step.id}" may run at the same time as the pivot "${pivot.id}": make one of them need the other`;
      return { step: step.id, message };
    }
    if (step.kind === 'compensable' || step.compensate) {
      const message = `Step "${step.id}" comes after the pivot "${pivot.id}" and is never undone: make it retryable`;
      return { step: step.id, message };
    }
  }
  return undefined;
}

/** Returns all direct and indirect needs of `from`. */
function reachable(from: string, needs: ReadonlyMap<string, readonly string[]>): ReadonlySet<string> {
  const found = new Set<string>();
  const open = [...(needs.get(from) ?? [])];
  for (let id = open.pop(); id !== undefined; id = open.pop()) {
    if (found.has(id)) continue;
    found.add(id);
    open.push(...(needs.get(id) ?? []));
  }
  return found;
}

const TIME_LIMIT_RANGE = [1000, 365 * 24 * 60 * 60 * 1000] as const;

/** How a saga is undone, as callers write it. States and histories have the older names of {@link UnwindingOptions}. */
export interface GivenUnwinding {
  /** Steps that ran in parallel are undone in parallel (`together`, the default) or one after the other. */
  readonly groups?: UnwindingOptions['groups'] | 'sequential';
  /** After a compensation that failed for good: wait for a person (`hold`, the default) or continue with the others. */
  readonly onFailure?: UnwindingOptions['onFailure'] | 'continue';
}

/** The options of a task or saga, as callers write them. */
export interface GivenSagaOptions extends Omit<SagaOptions, 'unwinding'> {
  readonly unwinding?: GivenUnwinding;
}

/** Returns options with the names that states and histories use. */
export function storedSagaOptions({ unwinding, timeLimit, lock }: GivenSagaOptions): SagaOptions {
  const { groups, onFailure } = unwinding ?? {};
  const stored = omitUndefined({
    groups: groups === 'sequential' ? 'oneByOne' : groups,
    onFailure: onFailure === 'continue' ? 'goOn' : onFailure,
  });
  return omitUndefined({ unwinding: unwinding && stored, timeLimit, lock });
}

/** Returns the problems of `candidate` as {@link GivenSagaOptions}. Other fields are ignored. */
export function sagaOptionProblems(candidate: Readonly<Record<string, unknown>>): FieldProblem[] {
  const { unwinding, timeLimit, lock } = candidate;
  const problems: FieldProblem[] = [];
  const [least, most] = TIME_LIMIT_RANGE;
  if (
    timeLimit !== undefined &&
    !(typeof timeLimit === 'number' && timeLimit >= least && timeLimit <= most)
  ) {
    problems.push([['timeLimit'], `milliseconds from ${least} to ${most}`]);
  }
  if (lock !== undefined && !isKey(lock)) {
    problems.push([['lock'], '1 to 200 characters without control characters']);
  }
  if (unwinding === undefined) return problems;
  if (!isRecord(unwinding)) return [...problems, [['unwinding'], 'an object']];
  for (const [field, value] of Object.entries(unwinding)) {
    const choices = Object.hasOwn(UNWINDING, field) ? UNWINDING[field as keyof UnwindingOptions] : undefined;
    const expected =
      choices === undefined
        ? `left out (the fields are ${Object.keys(UNWINDING).join(', ')})`
        : choices.join(' or ');
    if (!choices?.some((choice) => choice === value)) problems.push([['unwinding', field], expected]);
  }
  return problems;
}

const UNWINDING = {
  groups: ['together', 'sequential', 'oneByOne'],
  onFailure: ['hold', 'continue', 'goOn'],
} as const satisfies Record<keyof GivenUnwinding, readonly string[]>;
