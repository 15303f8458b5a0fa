/** Warns of work that acted within the range of a selection, but that the selection does not find. */
import { checkRetention } from '../../../../client/listing/retention';
import { type SelectionSource, selectEarlierTasks } from '../../../../client/listing/select-tasks';
import { countOf } from '../../../../core/text/count-of';
import { originalId } from '../../../../core/naming/names';
import type { FixedSelection } from '../../../../core/task/selection';
import { firstFew } from '../../../../util/first-few';
import { mapConcurrently } from '../../../../util/map-concurrently';
import type { SelectedRun, UndoWarning } from '../../core/selection-undo';
import { readRunEffects } from '../effects/run-effects';
import { findOutermost } from './find-callers';
import { READS_AT_ONCE, isOutage } from './run-undo';
import type { UndoClient } from './undo-records';

export const RANGE_WARNINGS: readonly string[] = ['earlierWork', 'retention'];

export async function warnOfRange(
  client: UndoClient & SelectionSource,
  selection: FixedSelection,
  selected: readonly SelectedRun[],
): Promise<UndoWarning[]> {
  const listed = new Set(selected.map(({ id }) => id));
  const starts = new Map<string, number>();
  for await (const task of selectEarlierTasks(client, client.cadre, selection)) {
    const id = originalId(task.id);
    const run = task.unreadable ? id : await findOutermost(client, id, task.kind === 'batch');
    if (!listed.has(run)) starts.set(run, Math.min(task.startedAt, starts.get(run) ?? Infinity));
  }
  const newestFirst = [...starts].sort(([, a], [, b]) => b - a);
  const earlier = await mapConcurrently(newestFirst, READS_AT_ONCE, async ([run, startedAt]) => {
    const acted = await describeEffects(client, run, selection);
    if (acted === undefined) return [];
    const message = `${run} began before the range, at ${new Date(startedAt).toISOString()}, and ${acted}. It is not in this list. To include it, use an earlier --since`;
    return { kind: 'earlierWork', run, message };
  });
  const message = await checkRetention(client.temporal, selection);
  return [...earlier.flat(), ...(message === undefined ? [] : [{ kind: 'retention', message }])];
}

/** Returns undefined if no effect from the range is still in place. */
async function describeEffects(
  client: UndoClient,
  run: string,
  { since = -Infinity, until = Infinity }: FixedSelection,
): Promise<string | undefined> {
  try {
    const effects = await readRunEffects(client, run);
    const tools = effects
      .filter(({ time, fate }) => fate !== 'gone' && time >= since && time <= until)
      .map(({ tool }) => tool);
    if (tools.length === 0) return undefined;
    return `had ${countOf(tools.length, 'effect')} within it (${firstFew([...new Set(tools)])})`;
  } catch (error) {
    if (isOutage(error)) throw error;
    return 'may have acted within it: its effects cannot be read';
  }
}
