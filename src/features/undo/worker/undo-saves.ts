/**
 * The activity that takes back the knowledge which the completed rows of a batch have saved. It handles all ranges
 * together, because a row may have replaced the value of any other.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Context } from '@temporalio/activity';
import { ApplicationFailure } from '@temporalio/common';
import { READS_AT_ONCE } from '../../../activities/crdt/learned-steps';
import { REPLICA_STUCK, type SaveDependencies } from '../../../activities/crdt/save';
import { groupSaves, takeBackGroup } from '../../../activities/crdt/take-back';
import type { TaskSource } from '../../../client/task/task-source';
import type { Save } from '../../../core/crdt/saving/save-state';
import { mapConcurrently } from '../../../util/map-concurrently';
import { listRowSaves, readCompletedRows } from '../client/batch-undo';
import type { UndoSaves } from '../core/undo-range';

const HEARTBEAT_INTERVAL = 1000;
/** Time in ms between two checks of a replica. */
const CHECK_INTERVAL = 1000;
/** Number of checks after which the undo fails. They take about 20 minutes. */
const CHECKS_MAXIMUM = 800;

export function undoSavesActivity(dependencies: TaskSource & SaveDependencies): UndoSaves {
  return async (input) => {
    const activity = Context.current();
    const timer = setInterval(() => activity.heartbeat(), HEARTBEAT_INTERVAL);
    try {
      const ranges: Save[][] = [];
      for (let range = 0; range < input.batch.rangeCount; range += 1)
        ranges.push(listRowSaves(await readCompletedRows(dependencies, { ...input, range })));
      const failures = await mapConcurrently(groupSaves(ranges.flat()), READS_AT_ONCE, async (group) => {
        for (let checks = 0; ; checks += 1) {
          const result = await takeBackGroup(dependencies, group, { task: input.id, isSent: checks > 0 });
          if (result !== 'waits') return result;
          if (checks >= CHECKS_MAXIMUM) return { type: 'NoWorker', message: REPLICA_STUCK };
          await delay(CHECK_INTERVAL, undefined, { signal: activity.cancellationSignal });
        }
      });
      const failure = failures.find((one) => one !== undefined);
      if (failure === undefined) return;
      const message = `The rows are undone, but some of their knowledge could not be taken back. Fix the cause, and undo the batch again: ${failure.message}`;
      throw ApplicationFailure.nonRetryable(message, failure.type);
    } finally {
      clearInterval(timer);
    }
  };
}
