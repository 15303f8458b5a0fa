/**
 * Finds completed steps whose effects were undone later. They must run again if another task continues from
 * an earlier state.
 */
import { stepNeeds } from '../task/plan';
import { type TaskState, mustComplete, isUnwinding, stepState } from './state';
import { isDiscarded } from '../delegation/call-tree';
import { withCallers, rewindCalls } from '../delegation/rewind';
import { endingOf, stopOf } from '../engine/ending';
import { MAP_WORKFLOW } from '../naming/names';
import { isReplaced, listResultCompensations } from '../task/replacement';
import { listFailedWork } from '../saga/failed-work';
import { hasOpenEarlyUndo } from '../saga/compensation-stack';

/**
 * Returns the steps that a task in `state` has undone or will undo. If a person skipped a compensation, the
 * effect stays in place, so its step is not included. A skipped map is included, because its other rows were undone.
 */
export function undoneSteps(state: TaskState): ReadonlySet<string> {
  const { undoneMaps = [], phase } = state;
  // The task that resumes a terminated task undoes its steps.
  const unwinds = isUnwinding(state) || (phase.kind === 'terminated' && !mustComplete(state));
  // The undo of the whole task has not begun, because it waits for an early undo.
  const isHeldUp =
    hasOpenEarlyUndo(state) && stopOf(state, { running: new Set(), reassigns: true }) !== undefined;
  if (!unwinds && !isHeldUp) return new Set([...listUndoneEarly(state), ...undoneMaps]);
  const skipped = listResultCompensations(state)
    .filter(({ kind, agent }) => kind === 'skipped' && agent !== MAP_WORKFLOW)
    .map(({ step }) => step);
  // A task that has its result undoes only the steps that it gave up.
  const completes =
    !state.takenBack &&
    (state.calls !== undefined || state.stack?.some((entry) => isReplaced(state, entry)) === true) &&
    state.cancellation === undefined &&
    phase.kind !== 'terminated' &&
    endingOf(state).kind === 'completed' &&
    phase.kind !== 'compensated';
  // The undo of a replaced agent leaves the step's result in place.
  const stack = (state.stack ?? []).filter((entry) => !isReplaced(state, entry));
  const entries = completes ? stack.filter(({ step }) => isDiscarded(state, step)) : stack;
  return new Set([
    ...entries.map(({ step }) => step).filter((step) => !skipped.includes(step)),
    ...undoneMaps,
  ]);
}

function listUndoneEarly(state: TaskState): string[] {
  const { compensations = [], lateUndos = [] } = state;
  const begun = compensations.filter(({ kind, agent }) => kind !== 'skipped' || agent === MAP_WORKFLOW);
  const pending = listFailedWork(state, true).flatMap(({ entries }) => entries);
  return [...begun, ...lateUndos, ...pending]
    .filter((entry) => !isReplaced(state, entry))
    .map(({ step }) => step);
}

/**
 * Returns `state` with the steps in `undone` waiting again, and also the steps that used their outputs. Only
 * completed steps in `candidates` change. Default: all steps.
 */
export function withoutUndone(
  state: TaskState,
  undone: ReadonlySet<string>,
  candidates: ReadonlySet<string> = new Set(Object.keys(state.steps)),
): TaskState {
  const again = new Set([...withCallers(state, undone)].filter((id) => mayRunAgain(state, id, candidates)));
  if (again.size === 0) return state;
  const steps = state.plan?.steps ?? [];
  for (let before = 0; before < again.size;) {
    before = again.size;
    for (const step of steps) {
      if (stepNeeds(step).some((id) => again.has(id)) && mayRunAgain(state, step.id, candidates)) {
        again.add(step.id);
      }
    }
  }
  const rewound = rewindCalls(state, { undone: again, keeps: 'failures' });
  const ids = steps.filter(({ id, call }) => call === undefined && again.has(id)).map(({ id }) => id);
  return {
    ...rewound,
    steps: { ...rewound.steps, ...Object.fromEntries(ids.map((id) => [id, { kind: 'waiting' as const }])) },
    attempted: { ...state.attempted, ...Object.fromEntries(ids.map((id) => [id, true as const])) },
  };
}

function mayRunAgain(state: TaskState, id: string, candidates: ReadonlySet<string>): boolean {
  return candidates.has(id) && stepState(state, id).kind === 'completed';
}
