/** Limits of calls. They keep the state of a task small enough for a continue-as-new. */
import { CadreError } from '../errors/failures';
import { jsonBytes } from '../values/json';
import { INLINE_MINIMUM_BYTES, PLAN_MAXIMUM_STEPS, type Step } from '../task/plan';
import { type TaskState, pivotPassed, stepState } from '../event-log/state';
import { callStep, callerState, callsOf, isClosed } from './call-tree';
import { isRowRoot } from '../task/rows';
import type { CallLimit, CallRoom } from './types';
import { DEPTH_MAXIMUM, measureDepth } from './handoff-limits';

export const CALLS_MAXIMUM = PLAN_MAXIMUM_STEPS;
export const STEPS_MAXIMUM_BYTES = 640 * 1024;
const FIRST_INLINE_BYTES = 16 * 1024;
/** Room that models leave, so that code can still make calls after they have answered. */
const RESERVED_CALLS = 20;
const RESERVED_BYTES = 20 * 1024;
/** Size of a step with a large inline input. */
const ESTIMATED_STEP_BYTES = 1024;
/** Requests do not report room for more calls than this. */
const REPORTED_ROOM_MAXIMUM = 200;
const ADVICE = 'Use a `schedule` for work that repeats, and `map` or `cadre batch` for many items';

export const LIMIT_REASONS: Readonly<Record<CallLimit, string>> = {
  size: 'the task has no room for more steps',
  depth: 'the task allows no more levels of delegation',
};

/** Returns the size in bytes up to which the values of the step at `position` stay in history. */
export function inlineBytesAt(position: number): number {
  return Math.max(INLINE_MINIMUM_BYTES, Math.floor(FIRST_INLINE_BYTES / Math.max(1, position)));
}

export function tooManyCalls(): CadreError {
  return taskFull(`Expected at most ${CALLS_MAXIMUM} calls and waits in a task, got more`);
}

export function callsTooLarge(bytes: number): CadreError {
  return taskFull(
    `Expected the options of all calls to have at most ${STEPS_MAXIMUM_BYTES} bytes, got ${bytes}: move long text from \`instruction\` into the input`,
  );
}

/** Returns the error of a model that lacked the room to finish its work. */
export function noRoomForWork({ message }: CadreError): CadreError {
  return new CadreError('TaskFull', `The task has no room for more steps. ${ADVICE}. ${message}`);
}

function taskFull(problem: string): CadreError {
  return new CadreError('TaskFull', `${problem}. ${ADVICE}`);
}

/** Returns the error if `caller` may not add these steps. `parksAtLimit`: the field of its suspension. */
export function callsProblem(
  state: TaskState,
  caller: string,
  added: readonly Step[],
  parksAtLimit = false,
): CadreError | undefined {
  const problem = findProblem(state, caller, added);
  return problem?.type === 'TaskFull' && !parksAtLimit ? invalid(problem.message) : problem;
}

function findProblem(state: TaskState, caller: string, added: readonly Step[]): CadreError | undefined {
  if (added.length === 0) return undefined;
  const fresh = added.filter(({ id }) => callStep(state, id)?.call?.by !== caller);
  const all = [...(state.plan?.steps ?? []), ...fresh];
  if (countCalls(all) > CALLS_MAXIMUM) return tooManyCalls();
  const bytes = sumBytes(all);
  if (bytes > STEPS_MAXIMUM_BYTES) return callsTooLarge(bytes);
  const taken = fresh.find(({ id }) => Object.hasOwn(state.steps, id));
  if (taken !== undefined)
    return invalid(`Two steps have the id "${taken.id}": give the call another \`id\``);
  const depth = measureDepth(state, caller);
  if (depth > DEPTH_MAXIMUM)
    return invalid(
      `Expected at most ${DEPTH_MAXIMUM} levels of delegation, got ${depth} at step "${caller}"`,
    );
  const pivot = added.find(({ kind }) => kind === 'pivot');
  if (pivot !== undefined && state.mapped !== undefined) return pivotInRow(pivot);
  const map = added.find((step) => step.map !== undefined);
  if (map !== undefined && isRowRoot(state.root))
    return invalid(`Step "${map.id}" is a map in a row of a batch: use \`call\` for each item`);
  if (pivot !== undefined && callStep(state, caller) !== undefined)
    return invalid(
      `Step "${pivot.id}" is a pivot in a called task, so the steps of its caller could not be undone: call the pivot from the outermost task`,
    );
  return pivotProblem(state, added);
}

/** Returns `added` without the calls of a model that do not fit. Calls of code are always kept. */
export function selectFittingCalls(state: TaskState, caller: string, added: readonly Step[]): Step[] {
  let { calls, bytes } = measureRoom(state);
  return added.filter((step) => {
    // A spare call is already in the plan.
    if (callStep(state, step.id)?.call?.by === caller) return true;
    calls -= 1;
    bytes -= bytesOf(step);
    return !isModelCall(step) || (calls >= 0 && bytes >= 0);
  });
}

/** Returns the room for calls of the model of `caller`, or undefined if no limit is near. */
export function estimateRoom(state: TaskState, caller: string): CallRoom | undefined {
  if (measureDepth(state, caller) > DEPTH_MAXIMUM) return 'depth';
  if (callerState(state, caller)?.full) return 'size';
  const { calls, bytes } = measureRoom(state);
  const own = callsOf(state, caller);
  const stepBytes = Math.max(ESTIMATED_STEP_BYTES, sumBytes(own.slice(-1)));
  const spare = own.filter(({ call }) => call?.spare).length;
  const room = spare + Math.max(0, Math.min(calls, Math.floor(bytes / stepBytes)));
  return room > REPORTED_ROOM_MAXIMUM ? undefined : room;
}

export function isModelCall({ call }: Step): boolean {
  return call?.place !== undefined;
}

function measureRoom({ plan }: TaskState): { calls: number; bytes: number } {
  const steps = plan?.steps ?? [];
  return {
    calls: CALLS_MAXIMUM - RESERVED_CALLS - countCalls(steps),
    bytes: STEPS_MAXIMUM_BYTES - RESERVED_BYTES - sumBytes(steps),
  };
}

function countCalls(steps: readonly Step[]): number {
  return steps.length - (steps[0]?.run ? 1 : 0);
}

function sumBytes(steps: readonly Step[]): number {
  return steps.reduce((sum, step) => sum + bytesOf(step), 0);
}

export function pivotInRow({ id }: Step): CadreError {
  return invalid(
    `Step "${id}" is a pivot in a row of \`map\`, so the row could not be undone with its task: call the pivot after the map`,
  );
}

function pivotProblem(state: TaskState, added: readonly Step[]): CadreError | undefined {
  const undoable = added.find(({ kind, compensate }) => kind === 'compensable' || compensate);
  if (undoable !== undefined && pivotPassed(state))
    return invalid(`Step "${undoable.id}" comes after the pivot and is never undone: make it retryable`);
  const pivots = added.filter(({ kind }) => kind === 'pivot');
  if (pivots.length === 0) return undefined;
  // Another pivot may replace one that failed without an effect.
  const standing = (state.plan?.steps ?? []).filter(
    ({ id, kind }) =>
      kind === 'pivot' &&
      id !== pivots[0]?.id &&
      (stepState(state, id).kind === 'completed' ||
        !(isClosed(state, id) || stepState(state, id).kind === 'failed')),
  );
  const [first, second] = [...standing, ...pivots];
  return (
    second && invalid(`Two steps are pivots ("${first?.id}" and "${second.id}"): make the second retryable`)
  );
}

const sizes = new WeakMap<Step, number>();

function bytesOf(step: Step): number {
  let bytes = sizes.get(step);
  if (bytes === undefined) sizes.set(step, (bytes = jsonBytes(step)));
  return bytes;
}

function invalid(message: string): CadreError {
  return new CadreError('CallInvalid', message);
}
