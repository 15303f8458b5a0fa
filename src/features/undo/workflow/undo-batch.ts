/** Undoes the completed rows of a batch, the last range first. Rows that wait for a person do not hold up the others. */
import { continueAsNew, proxyActivities, sleep, workflowInfo } from '@temporalio/workflow';
import { backoff } from '../../../core/time/backoff';
import { UNDO_RANGE_ACTIVITY, UNDO_SAVES_ACTIVITY } from '../../../core/naming/names';
import { DEFAULT_HEARTBEAT_TIMEOUT } from '../../../core/attempt/policy';
import {
  type UndoBatchInput,
  type UndoRange,
  type UndoRangeRequest,
  type UndoSaves,
  NOTHING_UNDONE,
  addUndone,
  type UndoTotals,
} from '../core/undo-range';

type Part = Pick<UndoRangeRequest, 'range' | 'rows'>;

interface Progress extends UndoTotals {
  readonly queue: readonly Part[];
  /** Rows that are checked again after the queue. */
  readonly waiting: readonly Part[];
  readonly rounds: number;
  readonly hasSaves?: true | undefined;
}

/** First and longest time in ms between two checks of the rows that wait for a person. */
const CHECK_INTERVALS = [1000, 30_000] as const;

const { [UNDO_RANGE_ACTIVITY]: undoRange, [UNDO_SAVES_ACTIVITY]: undoSaves } = proxyActivities<{
  [UNDO_RANGE_ACTIVITY]: UndoRange;
  [UNDO_SAVES_ACTIVITY]: UndoSaves;
}>({
  startToCloseTimeout: '30 days',
  heartbeatTimeout: DEFAULT_HEARTBEAT_TIMEOUT,
  retry: { initialInterval: '1 second', maximumInterval: '1 minute' },
});

export async function cadreUndoBatch(input: UndoBatchInput, progress?: Progress): Promise<UndoTotals> {
  const ranges = Array.from({ length: input.batch.rangeCount }, (_, range) => ({ range })).toReversed();
  let { queue, waiting, rounds, hasSaves, ...totals }: Progress = progress ?? {
    queue: ranges,
    waiting: [],
    rounds: 0,
    ...NOTHING_UNDONE,
  };
  while (queue.length + waiting.length > 0) {
    if (workflowInfo().continueAsNewSuggested)
      await continueAsNew<typeof cadreUndoBatch>(input, { queue, waiting, rounds, hasSaves, ...totals });
    const [part, ...rest] = queue;
    if (part === undefined) {
      await sleep(backoff((rounds += 1), ...CHECK_INTERVALS), { summary: 'check the waiting rows' });
      [queue, waiting] = [waiting, []];
      continue;
    }
    const outcome = await undoRange({ ...input, ...part });
    queue = rest;
    if (outcome.waiting.length > 0) waiting = [...waiting, { range: part.range, rows: outcome.waiting }];
    totals = addUndone(totals, outcome);
    hasSaves ??= outcome.hasSaves;
  }
  // The task of a map takes back the saves of its rows together with its own.
  if (hasSaves && !input.batch.mapped) await undoSaves(input);
  return input.batch.mapped ? totals : { undone: totals.undone, skipped: totals.skipped };
}
