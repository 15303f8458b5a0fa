/** Reads the effects of a task, turn or batch, with those of its maps and jobs. */
import type { Client } from '@temporalio/client';
import { unlessNotFound } from '../../../../client/connection/grpc-status';
import { readThreadOfTask } from '../../../../client/listing/read-thread';
import { sharedSteps } from '../../../../client/saga/undone';
import { lastState, noteStepTime, readLastRun, readTimedRuns } from '../../../../client/task/last-state';
import { mapBatchId } from '../../../../core/delegation/map';
import { idempotencyKey } from '../../../../core/attempt/envelope';
import { BATCH_MEMO, BATCH_WORKFLOW } from '../../../../core/naming/names';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { rowTaskId } from '../../../../core/task/rows';
import { type TaskState, rootOfStep } from '../../../../core/event-log/state';
import { jobOfTask } from '../../../../core/thread/job';
import { callStoreOfRow } from '../../../../storage/calls/call-places';
import { isInIndex } from '../../../../storage/task-index';
import { mapConcurrently } from '../../../../util/map-concurrently';
import { BatchIndex } from '../../../batch/client/batch-index';
import { BatchReader } from '../../../batch/client/batch-reader';
import { type BatchInput, batchRoot } from '../../../batch/core/batch';
import { RowState } from '../../../batch/core/row-state';
import { type Fate, isUndone } from '../../core/effect-rows';
import { jobOfStep } from '../../core/job-of-step';
import { READS_AT_ONCE, describeChain } from '../selection/run-undo';
import type { UndoClient } from '../selection/undo-records';
import { fitsTask, hasStepsToUndo } from '../task-undo';
import { readFileEffect } from './file-effect';
import { type FoundEffect, type TimedState, effectKey, readTaskEffects } from './task-effects';

/** Returns the effects, newest first. Returns none if the run was deleted or has expired. */
export async function readRunEffects(client: UndoClient, id: string): Promise<FoundEffect[]> {
  const found = await readChainEffects(client, id).catch(unlessNotFound);
  if (!found?.length) return [];
  const { thread, owner: user } = await readThreadOfTask(client, client.cadre, id);
  return found
    .map((effect) => ({ ...effect, ...omitUndefined({ thread, user }) }))
    .toReversed()
    .sort((a, b) => b.time - a.time);
}

/** Gives another fate to the effects that an undo would take back. */
export function withFate(effects: readonly FoundEffect[], fate: FoundEffect['fate']): FoundEffect[] {
  return effects.map((one) => (one.fate !== 'gone' && isUndone(one.fate) ? { ...one, fate } : one));
}

async function readChainEffects(client: UndoClient, id: string): Promise<FoundEffect[]> {
  const { temporal, artifacts } = client;
  const { work, undoing } = await describeChain(temporal, id);
  if (work === undefined) return [];
  const isDone = undoing?.status.name === 'COMPLETED';
  if (work.type === BATCH_WORKFLOW) {
    const effects = await readBatchEffects(client, id, work.memo?.[BATCH_MEMO] as BatchInput);
    return isDone ? withFate(effects, 'gone') : effects;
  }
  const { state: ended, ...timing } = await readTimedState(temporal, id, work.workflowId);
  const state = undoing ? await lastState(temporal, undoing.workflowId) : ended;
  const hasUsedOnce = (step: string): Promise<boolean> => {
    const action = idempotencyKey({ root: rootOfStep(state, step), step, kind: 'act' });
    const owner = { namespace: temporal.options.namespace, cadre: client.cadre, id };
    return isInIndex(artifacts, owner, { kind: 'action', action });
  };
  const effects = [
    ...(await readTreeEffects(
      client,
      { ...timing, state, calls: artifacts, hasUsedOnce },
      await sharedSteps(temporal, id),
    )),
    ...(await readFileEffect(artifacts, id, ended, work.closeTime?.getTime() ?? timing.startedAt)),
  ];
  if (isDone) return withFate(effects, 'gone');
  // The undo of a turn resumes a terminated job, which then undoes its steps.
  const isResumed = jobOfTask(id) !== undefined && ['TERMINATED', 'TIMED_OUT'].includes(work.status.name);
  if (work.status.name === 'COMPLETED' || isResumed) return effects;
  return withFate(effects, work.status.name === 'RUNNING' ? 'running' : 'leftAlone');
}

/** `shared`: the steps that a fork shares with its original. */
async function readTreeEffects(
  client: UndoClient,
  task: TimedState,
  shared: ReadonlySet<string> = new Set(),
): Promise<FoundEffect[]> {
  const { state } = task;
  const all: FoundEffect[][] = [];
  for (const [{ id: step, map }, own] of await readTaskEffects(task, client.artifacts)) {
    const job = jobOfStep(state, step);
    let effects = own;
    if (map !== undefined) effects = await readMapEffects(client, state, step, map);
    else if (job !== undefined) {
      const ofJob = (await readChainEffects(client, job)).map((one) => ({ task: job, ...one }));
      // The start of a job is a row only if the job has nothing else to undo.
      const hasUndo = ofJob.some(({ fate }) => fate === 'gone' || isUndone(fate));
      effects = hasUndo ? ofJob : [...own, ...ofJob];
    }
    const isShared = ({ fate }: FoundEffect): boolean =>
      shared.has(step) && fate !== 'gone' && !isUndone(fate);
    all.push(effects.map((one) => (isShared(one) ? { ...one, fate: 'shared' } : one)));
  }
  return all.flat();
}

async function readMapEffects(
  client: UndoClient,
  state: TaskState,
  step: string,
  map: Parameters<typeof mapBatchId>[0],
): Promise<FoundEffect[]> {
  const id = mapBatchId(map, { root: rootOfStep(state, step), step });
  const known = await new BatchIndex(client).byId(id);
  const effects = known ? await readBatchEffects(client, id, known.input) : [];
  const settled = state.compensations?.find((one) => one.step === step)?.kind;
  if (settled === 'undone' || settled === 'skipped')
    return withFate(effects, settled === 'undone' ? 'gone' : settled);
  const isStacked = state.stack?.some((one) => one.step === step) || state.rowSaves?.[step] !== undefined;
  return isStacked ? effects : withFate(effects, 'leftAlone');
}

async function readBatchEffects(client: UndoClient, id: string, batch: BatchInput): Promise<FoundEffect[]> {
  const { temporal, artifacts } = client;
  const reader = new BatchReader(temporal, artifacts, batchRoot(id, batch), batch);
  const all: FoundEffect[][][] = [];
  for (let range = 0; range < batch.rangeCount; range += 1) {
    const { results, entries } = await reader.history(range);
    const rows = [...new Set([...results.keys(), ...entries.keys()])].sort((a, b) => a - b);
    const readRow = async (row: number): Promise<FoundEffect[]> => {
      const [record, own] = [results.get(row), entries.get(row) ?? []];
      const run = new RowState(own);
      const times = new Map<string, number>();
      for (const { at, events } of own) for (const event of events) noteStepTime(times, event, at);
      const startedAt = own[0]?.at ?? 0;
      // The journal has no event for the end of a row.
      const state: TaskState = {
        ...run.snapshot(),
        ...(record?.kind === 'completed' && { phase: { kind: 'completed' } }),
      };
      let task = { state, times, startedAt, calls: callStoreOfRow(run, artifacts) };
      const name = rowTaskId(id, row);
      if (record?.kind === 'task') {
        const later = await readTimedState(temporal, record.task, record.task).catch(unlessNotFound);
        if (later === undefined)
          return [{ key: effectKey(name), task: name, time: startedAt, tool: batch.task, fate: 'expired' }];
        task = {
          state: later.state,
          times: new Map([...times, ...later.times]),
          startedAt,
          calls: artifacts,
        };
      }
      const effects = (await readTreeEffects(client, task)).map((one) => ({ task: name, ...one }));
      const fate = findRowObstacle(task.state);
      return fate === undefined ? effects : withFate(effects, fate);
    };
    all.push(await mapConcurrently(rows, READS_AT_ONCE, readRow));
  }
  return all.flat(2);
}

function findRowObstacle(state: TaskState): Fate | undefined {
  if (state.phase.kind !== 'completed') return 'leftAlone';
  return hasStepsToUndo(state) && !fitsTask(state) ? 'tooLarge' : undefined;
}

/** Reads the state of the workflow `last`, which is `first` or has resumed it. */
async function readTimedState(
  temporal: Client,
  first: string,
  last: string,
): Promise<Omit<TimedState, 'calls'>> {
  const lastRun = await readLastRun(temporal, last);
  const { state } = lastRun;
  const times = new Map(lastRun.times);
  let { startedAt } = lastRun;
  // Earlier runs and workflows have the times of the steps that the last one has started with.
  if (Object.entries(state.steps).some(([id, { kind }]) => kind === 'completed' && !times.has(id)))
    for (const id of new Set([first, last])) {
      const all = await readTimedRuns(temporal, id).catch(unlessNotFound);
      startedAt = Math.min(startedAt, all?.startedAt ?? Infinity);
      for (const [step, time] of all?.times ?? []) times.set(step, Math.max(time, times.get(step) ?? 0));
    }
  return { state, times, startedAt };
}
