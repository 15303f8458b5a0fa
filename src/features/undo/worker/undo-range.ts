/**
 * The activity that undoes the completed rows of one range. Each row's undo is a task, `BATCH.row-N.resume`, so the
 * activity keeps no state, and a retry finds the tasks that earlier attempts have started.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Context } from '@temporalio/activity';
import type { Client } from '@temporalio/client';
import { lastState } from '../../../client/task/last-state';
import type { TaskSource } from '../../../client/task/task-source';
import { describeResumes, undoStatusOf } from '../../../client/task/undo-status';
import { backoff } from '../../../core/time/backoff';
import { NEEDS_ATTENTION, TASK_WORKFLOW } from '../../../core/naming/names';
import { rowTaskId } from '../../../core/task/rows';
import type { TaskState } from '../../../core/event-log/state';
import { countUndone } from '../../../core/saga/take-back';
import { mapConcurrently } from '../../../util/map-concurrently';
import { listRowSaves, readCompletedRows } from '../client/batch-undo';
import { continueUndo, hasStepsToUndo, startUndo } from '../client/task-undo';
import { type UndoRange, NOTHING_UNDONE, addUndone, type UndoTotals } from '../core/undo-range';
import { usageMemo } from '../../../core/budget/cost';

const HEARTBEAT_INTERVAL = 1000;
/** First and longest time in ms between two checks of a row's undo. */
const CHECK_INTERVALS = [100, 2000] as const;
/** Limit for `atOnce`, because each row is a workflow here. */
const ROWS_AT_ONCE = 50;

export function undoRangeActivity(source: TaskSource): UndoRange {
  return async (request) => {
    const activity = Context.current();
    const timer = setInterval(() => activity.heartbeat(), HEARTBEAT_INTERVAL);
    const waiting: number[] = [];
    let totals = NOTHING_UNDONE;
    try {
      const rows = await readCompletedRows(source, request);
      await mapConcurrently(rows, Math.min(request.batch.atOnce, ROWS_AT_ONCE), async (one) => {
        if (one.stays !== undefined) totals = addUndone(totals, { ...NOTHING_UNDONE, stuck: 1 });
        if (one.stays !== undefined || !hasStepsToUndo(one.state)) return;
        const result = await undoRow(source.temporal, rowTaskId(request.id, one.row), one.state, activity);
        if (result === undefined) waiting.push(one.row);
        else totals = addUndone(totals, result);
      });
      return { ...totals, waiting, ...(listRowSaves(rows).length > 0 && { hasSaves: true }) };
    } finally {
      clearInterval(timer);
    }
  };
}

/** Resolves when the row is undone. Resolves to undefined if its undo waits for a person. */
async function undoRow(
  temporal: Client,
  id: string,
  { usage: _ofBatch, saves: _withAllRows, ...state }: TaskState,
  { info, cancellationSignal: signal }: Context,
): Promise<UndoTotals | undefined> {
  for (let checks = 1; ; checks += 1) {
    signal.throwIfAborted();
    // An earlier task of the row may have been terminated and resumed.
    const last = (await describeResumes(temporal, id)).at(-1);
    const status = last && undoStatusOf(last);
    if (last === undefined || status === undefined) {
      const before = { workflowId: id, runId: '', type: TASK_WORKFLOW, taskQueue: info.taskQueue };
      await startUndo(temporal, last ?? before, state);
    } else if (status === 'done') return totalsOf(await lastState(temporal, last.workflowId));
    else if (last.status.name !== 'RUNNING') await continueUndo(temporal, last);
    else if (last.memo?.[NEEDS_ATTENTION]) return undefined;
    await delay(backoff(checks, ...CHECK_INTERVALS), undefined, { signal });
  }
}

function totalsOf(state: TaskState): UndoTotals {
  return { ...countUndone(state), usage: usageMemo(state) ?? {} };
}
