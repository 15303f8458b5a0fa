/**
 * Drives an undo by selection. The list and the progress are in the artifact store. The undos of the runs are not its
 * children, so a cancellation does not reach them.
 */
import { CancellationScope, continueAsNew, proxyActivities, sleep, workflowInfo } from '@temporalio/workflow';
import { CadreError } from '../../../core/errors/failures';
import { toApplicationFailure } from '../../../core/errors/failure-info';
import { UNDO_ROUND_ACTIVITY } from '../../../core/naming/names';
import { DEFAULT_HEARTBEAT_TIMEOUT } from '../../../core/attempt/policy';
import { followCurrentVersion } from '../../../workflows/versions';
import type { UndoRound, UndoSelectionInput } from '../core/selection-undo';

/** While only people can make progress, the pause is this share of the time without a change, within limits in ms. */
const PAUSE = { share: 0.1, minimum: 1000, maximum: 30_000 };
const ROUNDS_PER_RUN = 200;

const { [UNDO_ROUND_ACTIVITY]: runRound } = proxyActivities<{ [UNDO_ROUND_ACTIVITY]: UndoRound }>({
  startToCloseTimeout: '1 day',
  heartbeatTimeout: DEFAULT_HEARTBEAT_TIMEOUT,
  cancellationType: 'WAIT_CANCELLATION_COMPLETED',
  retry: { initialInterval: '1 second', maximumInterval: '1 minute' },
});

export async function cadreUndoSelection(input: UndoSelectionInput, unchangedSince?: number): Promise<void> {
  let since = unchangedSince ?? Date.now();
  for (let round = 0; round < ROUNDS_PER_RUN; round += 1) {
    const { status, hasChanged } = await runRound({ ...input, start: workflowInfo().firstExecutionRunId });
    if (status === 'undone') return;
    if (status === 'failed')
      throw toApplicationFailure(new CadreError('UndoIncomplete', 'Some runs are not undone'));
    if (hasChanged) since = Date.now();
    const pause = Math.min(Math.max((Date.now() - since) * PAUSE.share, PAUSE.minimum), PAUSE.maximum);
    await sleep(status === 'waiting' ? Math.round(pause) : 1, { summary: 'check the undos' });
  }
  // A new run would lose a cancellation that has arrived together with the last timer.
  const scope = CancellationScope.current();
  if (scope.consideredCancelled) await scope.cancelRequested;
  await continueAsNew<typeof cadreUndoSelection>(input, since);
}

followCurrentVersion(cadreUndoSelection);
