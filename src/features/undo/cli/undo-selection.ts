/** `cadre undo` with a selection, and the parts of `cadre show` and `cadre cancel` for such an undo. */
import { EXIT } from '../../../cli/exit';
import type { CommonFlags } from '../../../cli/options/connection-options';
import {
  type SelectionFlags,
  formatUnknownNames,
  selectionOfFlags,
} from '../../../cli/options/selection-flags';
import { type WorkerFlags, formatWorkerFlag } from '../../../cli/options/worker-flags';
import type { Repair } from '../../../cli/repair/repair';
import { flagsOfSelection } from '../../../format/selection-flags';
import type { Output } from '../../../cli/output';
import { type Session, openSessionWithServer } from '../../../cli/session';
import { withTeam } from '../../../cli/task/follow';
import { CadreError } from '../../../core/failures';
import { omitUndefined } from '../../../core/omit-undefined';
import type { TaskSelection } from '../../../core/selection';
import { shellWord } from '../../../format/shell-word';
import { fixUndoSelection } from '../client/selection/preview-selection';
import { UndoRecords } from '../client/selection/undo-records';
import { followUndo, validToken } from '../client/selection/undo-selection';
import { type SelectionUndoPreview, type SelectionUndoReport, selectionUndoId } from '../core/selection-undo';
import { formatCounts, formatSelectionPreview, formatSelectionReport } from '../format/selection';

export interface UndoFlags extends CommonFlags, SelectionFlags, WorkerFlags {
  readonly yes?: boolean;
  readonly token?: string;
  readonly atOnce?: number;
  readonly detach?: boolean;
}

export async function undoBySelection(flags: UndoFlags, output: Output): Promise<number> {
  const { since, until } = flags;
  // The times stay as they were typed, so that the same duration matches its preview later.
  const selection = { ...fixUndoSelection(selectionOfFlags(flags)), ...omitUndefined({ since, until }) };
  if (!flags.yes) return showPreview(selection, flags, output);
  const options = { token: validToken(flags.token), atOnce: flags.atOnce };
  const run = async (session: Session, signal: AbortSignal): Promise<number> => {
    const started = await (await session.client.undo(selection, options)).report();
    output.line(`  undo    ${started.id}`);
    if (flags.detach) {
      output.value(started);
      return EXIT.done;
    }
    let last = '';
    const onReport = (report: SelectionUndoReport): void => {
      const line = `  ${formatCounts(report)}${report.counts.waiting > 0 ? '. See `cadre inbox`' : ''}`;
      if (line !== last) output.line((last = line));
    };
    const report = await followUndo(session.client, started.preview, { signal, onReport });
    showSelectionUndo(report, flags, output);
    if (report.status === 'undone') return EXIT.done;
    return signal.aborted ? EXIT.interrupted : EXIT.failed;
  };
  const repair = (session: Session): Promise<Repair> => readRepair(session, options.token);
  return withTeam(flags, output, run, { leader: false, keepsLinks: false, repair });
}

async function readRepair({ client }: Session, token: string): Promise<Repair> {
  const { runs = [] } = (await new UndoRecords(client, token).readPreview())?.preview ?? {};
  const ended = runs.flatMap((run) => [run, ...(run.jobs ?? [])].map(({ id }) => id));
  return { ids: [selectionUndoId(token)], ended };
}

async function showPreview(selection: TaskSelection, flags: UndoFlags, output: Output): Promise<number> {
  if (flags.token !== undefined)
    throw new CadreError('InputInvalid', '--token needs --yes. To make a new preview, leave out both');
  const session = await openSessionWithServer(flags, output);
  try {
    const preview = await session.client.previewUndo(selection);
    for (const line of formatSelectionPreview(preview)) output.line(line);
    if (preview.runs.length + preview.left.length === 0)
      for (const line of formatUnknownNames(selection, session.config)) output.line(line);
    const command = preview.runs.length === 0 ? undefined : formatCommand(preview, flags);
    if (command !== undefined)
      for (const line of ['To undo exactly this list, run:', `  ${command}`]) output.line(line);
    output.value({ ...preview, command });
    return EXIT.done;
  } finally {
    await session.close();
    await session.server.stop();
  }
}

export function showSelectionUndo(report: SelectionUndoReport, flags: CommonFlags, output: Output): void {
  for (const line of formatSelectionReport(report)) output.line(line);
  const command = report.status === 'undone' ? undefined : formatCommand(report.preview, flags);
  const verb = report.status === 'running' ? 'follow' : 'continue';
  if (command !== undefined) for (const line of [`To ${verb} it, run:`, `  ${command}`]) output.line(line);
  output.value({ ...report, command });
}

export async function cancelSelectionUndo(
  { client }: Session,
  { id, status }: SelectionUndoReport,
  output: Output,
): Promise<number> {
  const cancelRequested = status === 'running';
  if (cancelRequested) await client.task(id).cancel();
  output.line(
    cancelRequested
      ? `${id} starts no further undos. Those that have started continue.`
      : `${id} is not running.`,
  );
  output.value({ task: id, cancelRequested });
  return EXIT.done;
}

function formatCommand({ selection, token }: SelectionUndoPreview, flags: Partial<UndoFlags>): string {
  const { address, namespace, profile, cadre, config, atOnce } = flags;
  const values = { address, namespace, profile, cadre, config, 'at-once': atOnce };
  const workerFlag = formatWorkerFlag(flags);
  return [
    'npx --no-install cadre undo',
    ...flagsOfSelection(selection),
    ...Object.entries(values).flatMap(([name, value]) =>
      value === undefined ? [] : `--${name} ${shellWord(String(value))}`,
    ),
    ...(workerFlag === undefined ? [] : [workerFlag]),
    ...(flags.detach ? ['--detach'] : []),
    `--yes --token ${token}`,
  ].join(' ');
}
