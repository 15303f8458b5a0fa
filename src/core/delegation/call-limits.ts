/** Limits of calls. They keep the state of a task small enough for a continue-as-new. */
import { CadreError } from '../failures';
import { jsonBytes } from '../json';
import { INLINE_MINIMUM_BYTES, PLAN_MAXIMUM_STEPS, type Step } from '../task/plan';
import { type TaskState, pivotPassed, stepState } from '../task/state';
import { callStep, callersOf, isClosed, isMainFunction } from './call-tree';
import { isRowRoot } from '../rows';

export const CALLS_MAXIMUM = PLAN_MAXIMUM_STEPS;
/** Maximum number of agents and called tasks above a delegate. */
const DEPTH_MAXIMUM = 5;
export const STEPS_MAXIMUM_BYTES = 640 * 1024;
const FIRST_INLINE_BYTES = 16 * 1024;

/** Returns the size in bytes up to which the values of the step at `position` stay in history. */
export function inlineBytesAt(position: number): number {
  return Math.max(INLINE_MINIMUM_BYTES, Math.floor(FIRST_INLINE_BYTES / Math.max(1, position)));
}

export function tooManyCalls(): CadreError {
  return new CadreError(
    'CallInvalid',
    `Expected at most ${CALLS_MAXIMUM} calls and waits in a task, got more: run the items as rows of a batch, with \`map\`, \`cadre batch\` or \`client.batch()\``,
  );
}

export function callsTooLarge(bytes: number): CadreError {
  return new CadreError(
    'CallInvalid',
    `Expected the options of all calls to have at most ${STEPS_MAXIMUM_BYTES} bytes, got ${bytes}: move long text from \`instruction\` into the input, or use a batch`,
  );
}

/** Returns the error if `caller` may not add these steps. */
export function callsProblem(
  state: TaskState,
  caller: string,
  added: readonly Step[],
): CadreError | undefined {
  if (added.length === 0) return undefined;
  const fresh = added.filter(({ id }) => callStep(state, id)?.call?.by !== caller);
  const all = [...(state.plan?.steps ?? []), ...fresh];
  if (all.length - (all[0]?.run ? 1 : 0) > CALLS_MAXIMUM) return tooManyCalls();
  const bytes = all.reduce((sum, step) => sum + bytesOf(step), 0);
  if (bytes > STEPS_MAXIMUM_BYTES) return callsTooLarge(bytes);
  const taken = fresh.find(({ id }) => Object.hasOwn(state.steps, id));
  if (taken !== undefined)
    return invalid(`Two steps have the id "${taken.id}": give the call another \`id\``);
  const depth = callersOf(state, caller).filter((step) => !isMainFunction(step)).length + 1;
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
