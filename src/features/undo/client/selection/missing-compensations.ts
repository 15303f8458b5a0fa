/** Finds the compensations that an undo needs, and that a worker does not have. */
import { lastState } from '../../../../client/task/last-state';
import type { TaskSource } from '../../../../client/task/task-source';
import { displayAgent } from '../../../../core/naming/display-names';
import { isCadreError } from '../../../../core/errors/failures';
import { BATCH_WORKFLOW, compensateActivityName } from '../../../../core/naming/names';
import type { StackEntry } from '../../../../core/saga/compensation-stack';
import { type TaskState, planStep } from '../../../../core/event-log/state';
import type { UndoEffects } from '../../core/preview';
import type { RunToUndo } from '../../core/selection-undo';
import { undoRefused } from '../refusal';
import { previewUndo } from '../undo';
import { describeChain } from './run-undo';

/** Returns the steps that agents still have to undo. The rows of a map have their own undos. */
export function listOpenEntries(state: TaskState): StackEntry[] {
  const isSettled = ({ step, agent }: StackEntry): boolean =>
    (state.compensations ?? []).some(
      (one) => one.step === step && one.agent === agent && (one.kind === 'undone' || one.kind === 'skipped'),
    );
  return (state.stack ?? []).filter((entry) => !isSettled(entry) && !planStep(state, entry.step)?.map);
}

/** Returns the names of the agents and tools that cannot undo their steps of `state`. `activities`: those of the worker. */
export function listMissing(state: TaskState, activities: ReadonlySet<string>): string[] {
  return listOpenEntries(state).flatMap(({ step, agent }) => {
    const compensate = planStep(state, step)?.compensate;
    const other = compensate ? compensate.agent : undefined;
    return activities.has(other ?? compensateActivityName(agent)) ? [] : displayAgent(other ?? agent);
  });
}

/** Returns false if each agent of the preview has its `compensate`. No run has to be read then. */
export function mayMiss({ undoes }: Pick<UndoEffects, 'undoes'>, activities: ReadonlySet<string>): boolean {
  return undoes.some(({ name, subject }) => !subject && !activities.has(compensateActivityName(name)));
}

/** Like {@link listMissing}, for a run with its jobs and rows. */
export async function findMissing(
  source: TaskSource,
  run: RunToUndo,
  activities: ReadonlySet<string>,
): Promise<string[]> {
  const missing = new Set<string>();
  const add = (state: TaskState): void => {
    for (const name of listMissing(state, activities)) missing.add(name);
  };
  for (const { id } of [run, ...(run.jobs ?? [])]) {
    const { work, undoing } = await describeChain(source.temporal, id);
    if (work === undefined) continue;
    const state =
      work.type === BATCH_WORKFLOW
        ? undefined
        : await lastState(source.temporal, (undoing ?? work).workflowId);
    if (state !== undefined) add(state);
    if (state === undefined || state.plan?.steps.some(({ map }) => map))
      await previewUndo({ ...source, onRow: add }, id).catch(unlessRefused);
  }
  return [...missing].sort();
}

/** Throws UndoRefused if the undo would stop halfway for lack of a compensation. */
export async function refuseMissing(
  source: TaskSource,
  run: RunToUndo,
  activities: ReadonlySet<string>,
): Promise<void> {
  const missing = await findMissing(source, run, activities);
  if (missing.length > 0)
    throw undoRefused(
      run.id,
      `the current workers have no compensation for ${missing.join(', ')}. Deploy a version that has it, and repeat the command`,
    );
}

/** The start of the undo reports a refusal. */
function unlessRefused(error: unknown): void {
  if (!isCadreError(error) || (error.type !== 'UndoRefused' && error.type !== 'TaskNotFound')) throw error;
}
