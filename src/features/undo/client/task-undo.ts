/**
 * Undoes one completed task or row.
 *
 * 1. The undo is the next task in the chain `ID.resume`. Its id is used once, so all callers get the same undo.
 * 2. A terminated undo is resumed like any terminated task.
 */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { listEffects, staysAfterUndo } from '../../../client/task/effects';
import { lastState } from '../../../client/task/last-state';
import { resumeExecution, startResume } from '../../../client/task/resume';
import { type TaskLineage, readLineage } from '../../../client/task/task-lineage';
import { describeResumes, resumesEarlierRun, undoStatusOf } from '../../../client/task/undo-status';
import { canBeDismissed, formatDismissHint } from '../../../client/task/user-wait';
import { sharedSteps } from '../../../client/saga/undone';
import { executionStatus } from '../../../client/listing/execution-status';
import type { TaskSource } from '../../../client/task/task-source';
import { callStep } from '../../../core/delegation/call-tree';
import { originalId, resumeId } from '../../../core/naming/names';
import type { Resume } from '../../../core/task/resume-input';
import { readResume } from '../../../core/task/resume';
import { type TaskState, pivotPassed, rootOfStep } from '../../../core/event-log/state';
import { takenBackState } from '../../../core/saga/take-back';
import type { CallStore } from '../../../storage/calls/call-places';
import { Tally, type UndoItem, type UndoPreview, type UndoEffects } from '../core/preview';
import { hasSaves } from '../../../core/crdt/saving/saves';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { previewSaves } from './preview-saves';
import type { PreviewSource } from './preview-source';
import { undoRefused } from './refusal';
import { previewFiles } from './turn-files';
import { mapBatchId } from '../../../core/delegation/map';

type Execution = Parameters<typeof startResume>[1];

/**
 * Throws UndoRefused. For a task whose undo has begun, it lists the remaining steps. `previewMap` returns the effects in
 * the batch of a map, or undefined if there is no such batch.
 */
export async function previewTask(
  source: PreviewSource,
  first: WorkflowExecutionDescription,
  previewMap: (batch: string) => Promise<UndoEffects | undefined>,
): Promise<UndoPreview> {
  const { temporal, artifacts } = source;
  const id = first.workflowId;
  const last = await findLast(temporal, first);
  const state = await (undoStatusOf(last)
    ? lastState(temporal, last.workflowId)
    : readUndoable(source, id, last));
  const { undoes, stays } = await previewState(state, artifacts);
  const undone = new Set(undoes.flatMap(({ step }) => step ?? []));
  const forks: string[] = [];
  for (const fork of listForks(await readLineage(temporal, id), originalId(id)))
    if ([...(await sharedSteps(temporal, fork))].some((step) => undone.has(step))) forks.push(fork);
  const shared = await sharedSteps(temporal, id);
  const explained = stays.map((item) =>
    shared.has(item.step ?? '') ? { ...item, reason: 'shared' as const } : item,
  );
  const steps = await withRows(state, { undoes, stays: explained }, previewMap);
  const files = await previewFiles(source, state);
  return { id, undoes: [...steps.undoes, ...files.undoes], stays: [...steps.stays, ...files.stays], forks };
}

/** Replaces each map with the effects of its rows, under the id of its step. */
async function withRows(
  state: TaskState,
  { undoes, stays }: UndoEffects,
  previewMap: (batch: string) => Promise<UndoEffects | undefined>,
): Promise<UndoEffects> {
  const maps = new Map<string | undefined, UndoEffects>();
  const saving = Object.keys(state.rowSaves ?? {});
  for (const step of new Set([...[...undoes, ...stays].map((item) => item.step ?? ''), ...saving])) {
    const map = callStep(state, step)?.map;
    const rows = map && (await previewMap(mapBatchId(map, { root: rootOfStep(state, step), step })));
    const inStep = <Item extends UndoItem>(item: Item): Item => ({ ...item, step });
    if (rows !== undefined)
      maps.set(step, { undoes: rows.undoes.map(inStep), stays: rows.stays.map(inStep) });
  }
  const isSave = ({ subject }: UndoItem): boolean => subject !== undefined;
  const saves = saving.flatMap((step) => maps.get(step)?.undoes.filter(isSave) ?? []);
  return {
    undoes: [
      ...undoes.flatMap((item) => maps.get(item.step)?.undoes.filter((one) => !isSave(one)) ?? item),
      ...saves,
    ],
    stays: [
      ...stays.filter(({ step }) => !maps.has(step)),
      ...[...maps.values()].flatMap((rows) => rows.stays),
    ],
  };
}

/** Starts the undo, unless it has begun. Returns its id. Throws UndoRefused. */
export async function undoTask(source: TaskSource, first: WorkflowExecutionDescription): Promise<string> {
  const { temporal } = source;
  const last = await findLast(temporal, first);
  if (undoStatusOf(last)) return continueUndo(temporal, last);
  return startUndo(temporal, last, await readUndoable(source, first.workflowId, last));
}

/** Throws UndoRefused if {@link undoTask} would, or if the undo would only restore files. */
export async function checkEffects(source: TaskSource, first: WorkflowExecutionDescription): Promise<void> {
  const last = await findLast(source.temporal, first);
  if (!undoStatusOf(last)) await readUndoable(source, first.workflowId, last, { countsFiles: false });
}

/** Returns the id of the workflow that runs the undo `last`, or that has ended it. */
export async function continueUndo(temporal: Client, last: WorkflowExecutionDescription): Promise<string> {
  if (!['terminated', 'timedOut'].includes(executionStatus(last))) return last.workflowId;
  return (await resumeExecution(temporal, last.taskQueue, last.workflowId)).id;
}

/** Starts the undo of `state` as the next task after `last`. Returns its id. */
export async function startUndo(temporal: Client, last: Execution, state: TaskState): Promise<string> {
  return (await startResume(temporal, last, resumeOf(last, state))).id;
}

/** Returns false if a workflow would reject the state. A row may have larger inputs than a task. */
export function fitsTask(state: TaskState): boolean {
  return readResume(JSON.parse(JSON.stringify(resumeOf({ workflowId: '', runId: '' }, state)))) !== undefined;
}

export function hasStepsToUndo({ stack = [], compensations = [] }: TaskState): boolean {
  return compensations.length < stack.length;
}

/** `calls`: the store with the calls of a row. */
export async function previewState(
  state: TaskState,
  artifacts: ArtifactStore,
  calls: CallStore = artifacts,
): Promise<UndoEffects> {
  const effects = await listEffects(state, calls);
  const itemOf = ({ name, step }: Omit<UndoItem, 'count'>): UndoItem => ({
    name,
    count: 1,
    ...(step && { step }),
  });
  const steps = effects.filter(({ undo, kind }) => undo === 'undoable' && kind === 'step').map(itemOf);
  const stays = effects.filter(staysAfterUndo).map((one) => ({ ...itemOf(one), reason: one.kind }));
  const saves = await previewSaves(state, artifacts);
  return {
    undoes: [...steps.toReversed(), ...saves.undoes],
    stays: [...new Tally<UndoPreview['stays'][number]>().add(stays).list(), ...saves.stays],
  };
}

/** Returns the last workflow in the chain of the task `first`. Throws UndoRefused. */
async function findLast(
  temporal: Client,
  first: WorkflowExecutionDescription,
): Promise<WorkflowExecutionDescription> {
  const { workflowId: id, runId } = first;
  const resumes = await describeResumes(temporal, id);
  if (resumesEarlierRun(resumes[0], runId))
    throw undoRefused(
      id,
      `${resumeId(id)} belongs to an earlier task with this id. Try again when it has expired`,
    );
  return resumes.at(-1) ?? first;
}

function resumeOf(
  { workflowId, runId }: Pick<Execution, 'workflowId' | 'runId'>,
  state: TaskState,
): Resume<TaskState> {
  const origin = { kind: 'terminated', workflowId, runId, at: Date.now() } as const;
  return { snapshot: takenBackState(state), origin, overrides: {} };
}

/** Returns the last state of the task `id`, whose chain ends with `last`. Throws UndoRefused. */
async function readUndoable(
  source: PreviewSource,
  id: string,
  last: WorkflowExecutionDescription,
  { countsFiles = true } = {},
): Promise<TaskState> {
  const { workflowId } = last;
  const status = executionStatus(last);
  if (status === 'running' && (await canBeDismissed(source.temporal, workflowId)))
    throw undoRefused(id, `it has not ended, and ${formatDismissHint(workflowId)}`);
  if (status === 'running')
    throw undoRefused(id, `it has not ended. To stop and undo it, run \`cadre cancel ${workflowId}\``);
  if (status === 'terminated' || status === 'timedOut')
    throw undoRefused(id, `it was terminated. To undo its steps, run \`cadre saga resume ${workflowId}\``);
  if (status !== 'completed')
    throw undoRefused(
      id,
      `it ${status === 'failed' ? 'has failed' : 'was cancelled'}. To see which of its steps were undone, run \`cadre show ${workflowId}\``,
    );
  const state = await lastState(source.temporal, workflowId);
  if (pivotPassed(state)) {
    const pivot = state.plan?.steps.find(({ kind }) => kind === 'pivot');
    throw undoRefused(id, `it has passed its pivot "${pivot?.id}", the point of no return`);
  }
  if (!hasStepsToUndo(state) && !hasSaves(state)) {
    const files = countsFiles ? await previewFiles(source, state) : undefined;
    if (files?.stays.length)
      throw undoRefused(id, 'a later turn has changed files too. Undo that turn first');
    if (!files?.undoes.length)
      throw undoRefused(
        id,
        'none of its remaining steps has `compensate`, and it has saved no knowledge that can be taken back',
      );
  }
  if (!fitsTask(state)) throw undoRefused(id, 'its history is not that of a task or saga');
  return state;
}

/** Returns the direct and indirect forks of the task `id` and of its resumes. */
function listForks({ id: own, forkedAt, children }: TaskLineage, id: string): string[] {
  const isFork = forkedAt !== undefined && own.startsWith(`${id}.`);
  return [...(isFork ? [own] : []), ...children.flatMap((child) => listForks(child, id))];
}
