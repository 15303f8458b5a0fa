/** Warns if the workers cannot do what a preview promises. Workers come and go, so these warnings are not in the token. */
import { askCurrentWorkers } from '../../../../client/deployment/ask-workers';
import {
  findStoppedVersions,
  formatStoppedVersion,
  workerCommand,
} from '../../../../client/deployment/pinned-version';
import { countOf } from '../../../../core/text/count-of';
import { taskQueue } from '../../../../core/naming/names';
import { mapConcurrently } from '../../../../util/map-concurrently';
import type { SelectionUndoPreview, UndoWarning } from '../../core/selection-undo';
import { findMissing, mayMiss } from './missing-compensations';
import { READS_AT_ONCE } from './run-undo';
import type { UndoClient } from './undo-records';

type List = Pick<SelectionUndoPreview, 'runs' | 'left' | 'undoes'>;

const KINDS: readonly string[] = ['workersNotChecked', 'missingCompensation', 'stoppedVersion'];

export async function checkWorkers(client: UndoClient, list: List): Promise<UndoWarning[]> {
  const running = list.left.filter(({ reason }) => reason === 'running').map(({ id }) => id);
  const [missing, stopped] = await Promise.all([
    checkCompensations(client, list),
    findStoppedVersions(client.temporal, running),
  ]);
  return [
    ...missing,
    ...stopped.map((version) => ({
      kind: 'stoppedVersion',
      message: `${formatStoppedVersion(version)}. Start one with the code of that version: \`${workerCommand(version)}\``,
    })),
  ];
}

/** Removes the warnings of {@link checkWorkers}. After the start, the runs report their own obstacles. */
export function dropWorkerWarnings(preview: SelectionUndoPreview): SelectionUndoPreview {
  const warnings = preview.warnings?.filter(({ kind }) => !KINDS.includes(kind));
  return warnings === undefined ? preview : { ...preview, warnings };
}

async function checkCompensations(client: UndoClient, list: List): Promise<UndoWarning[]> {
  if (list.undoes.every(({ subject }) => subject !== undefined)) return [];
  const answer = await askCurrentWorkers(client.temporal, taskQueue(client.cadre));
  if ('unknown' in answer) {
    const message = `Could not check that the workers have each compensation, because ${answer.unknown}`;
    return [{ kind: 'workersNotChecked', message }];
  }
  if (!mayMiss(list, answer.activities)) return [];
  const names = (
    await mapConcurrently(list.runs, READS_AT_ONCE, (run) => findMissing(client, run, answer.activities))
  ).flat();
  return [...new Set(names)].map((name) => ({
    kind: 'missingCompensation',
    message: `The current workers have no compensation for ${name}, so the undo of ${countOf(names.filter((one) => one === name).length, 'run')} will not start. Deploy a version that has it first`,
  }));
}
