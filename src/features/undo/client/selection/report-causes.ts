/** Explains in a report why runs wait, and why the undo has stopped. */
import { mapConcurrently } from '../../../../util/map-concurrently';
import type { RunProgress, SelectionUndoPreview } from '../../core/selection-undo';
import { readCause } from './find-waits';
import { READS_AT_ONCE, isOutage } from './run-undo';
import type { UndoClient } from './undo-records';

/** Maximum number of waiting runs whose cause is read. Each one costs the read of a history. */
const CAUSES = { report: 100, followed: 5 };

/** `isFollowed`: the report is read again in a moment. */
export async function addCauses(
  { temporal }: UndoClient,
  preview: SelectionUndoPreview,
  runs: readonly RunProgress[],
  isFollowed: boolean,
): Promise<RunProgress[]> {
  const explained = [...runs];
  const waiting = [...preview.runs.entries()]
    .filter(([index]) => runs[index]?.status === 'waiting')
    .slice(-(isFollowed ? CAUSES.followed : CAUSES.report));
  await mapConcurrently(waiting, READS_AT_ONCE, async ([index, run]) => {
    const cause = await readCause(temporal, run).catch((error: unknown) =>
      isOutage(error) ? Promise.reject(error) : undefined,
    );
    const message = [cause, runs[index]?.message].filter(Boolean).join('. ');
    if (message !== '') explained[index] = { status: 'waiting', message };
  });
  return explained;
}

export function formatStop(failures: number, runs: readonly RunProgress[]): string {
  const last =
    runs.findLast(({ status, message }) => status === 'waiting' && message) ??
    runs.findLast(({ status }) => status === 'failed');
  return [
    `The undo starts no more runs, because ${failures} have failed in a row.`,
    ...(last?.message === undefined ? [] : [`The last failure: ${last.message}.`]),
    'Fix the cause, and repeat the command. It retries the waiting runs, and continues with the others.',
  ].join(' ');
}
