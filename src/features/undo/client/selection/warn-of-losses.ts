/** The warnings about correct work that an undo may destroy, or cannot bring back. */
import { countOf } from '../../../../core/text/count-of';
import { BATCH_WORKFLOW, originalId } from '../../../../core/naming/names';
import type { FixedSelection } from '../../../../core/task/selection';
import { mapConcurrently } from '../../../../util/map-concurrently';
import type { UndoWarning } from '../../core/selection-undo';
import type { TaskSource } from '../../../../client/task/task-source';
import { withSharedReads } from '../../../../client/task/shared-reads';
import type { UndoPreview } from '../../core/preview';
import { previewUndo } from '../undo';
import { warnOfLaterWork } from './later-work';
import { warnOfOtherVersions } from './other-versions';
import type { UndoClient } from './preview-records';
import type { RunPreview } from './preview-run';
import { TraceReader, type Traces, readTask } from './run-traces';
import { READS_AT_ONCE, describeChain } from './run-undo';

/** Maximum number of later tasks that a preview reads. */
const LATER_MAXIMUM = { selection: 2000, single: 200 } as const;

export async function warnOfLosses(
  client: UndoClient,
  { deployment, buildId }: FixedSelection,
  previews: readonly RunPreview[],
): Promise<UndoWarning[]> {
  const undoable = previews.filter((one) => one.kind === 'undoable');
  const runs = undoable.map(({ run, keys }) => ({ id: run.id, keys }));
  const ofVersions =
    deployment === undefined || buildId === undefined
      ? []
      : await mapConcurrently(undoable, READS_AT_ONCE, ({ run }) =>
          warnOfOtherVersions(client.temporal, run, { deployment, buildId }),
        );
  return [
    ...(await warnOfLaterWork(client, runs, LATER_MAXIMUM.selection)),
    ...previews.flatMap(({ run, removed }) => (removed ? warnOfRemovals(run.id, removed) : [])),
    ...ofVersions.flat(),
  ];
}

/** Previews the undo of one task, turn or batch. Throws TaskNotFound, UndoRefused. */
export async function previewWithWarnings(source: TaskSource, id: string): Promise<UndoPreview> {
  const reader = new TraceReader();
  const temporal = withSharedReads(source.temporal);
  const preview = await previewUndo({ ...source, temporal, onRow: reader.add }, id);
  const run = originalId(id);
  const { work } = await describeChain(temporal, run);
  if (work === undefined || preview.undoes.length === 0) return preview;
  const task = work.type === BATCH_WORKFLOW ? undefined : await readTask(temporal, work);
  if (task !== undefined) reader.add(task.state);
  const { keys, removed } = await reader.read(source.artifacts, task?.at ?? work.startTime.getTime());
  const client = { ...source, cadre: work.taskQueue };
  const warnings = [
    ...(await warnOfLaterWork(client, [{ id: run, keys }], LATER_MAXIMUM.single)),
    ...warnOfRemovals(run, removed),
  ];
  return warnings.length === 0 ? preview : { ...preview, warnings };
}

function warnOfRemovals(run: string, { memory, knowledge }: Traces['removed']): UndoWarning[] {
  const warnings: UndoWarning[] = [];
  if (memory > 0) {
    const message = `${run} has forgotten ${countOf(memory, 'fact')} about a user. The undo does not restore forgotten facts, so ask the user again`;
    warnings.push({ kind: 'forgottenFact', run, message });
  }
  if (knowledge > 0) {
    const message = `${run} has removed ${countOf(knowledge, 'entry', 'entries')} from the team's knowledge. The undo does not restore removed entries`;
    warnings.push({ kind: 'removedKnowledge', run, message });
  }
  return warnings;
}
