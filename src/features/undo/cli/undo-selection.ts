/** `cadre undo` with a selection, and the parts of `cadre show` and `cadre cancel` for such an undo. */
import { EXIT } from '../../../cli/exit';
import type { CommonFlags } from '../../../cli/options/connection-options';
import { formatUnknownNames } from '../../../cli/options/selection-flags';
import type { Repair } from '../../../cli/repair/repair';
import type { Output } from '../../../cli/output';
import { type Session, openSessionWithServer } from '../../../cli/session';
import { withTeam } from '../../../cli/task/follow';
import { writeRange } from '../../../cli/write-range';
import type { TaskSelection } from '../../../core/selection';
import { validToken } from '../client/selection/preview-records';
import { UndoRecords } from '../client/selection/undo-records';
import { followUndo } from '../client/selection/undo-selection';
import { type SelectionUndoReport, selectionUndoId } from '../core/selection-undo';
import { formatCounts, formatSelectionPreview, formatSelectionReport } from '../format/selection';
import { type ConfirmFlags, formatCommand, typedSelection } from './confirmation';

export async function undoBySelection(flags: ConfirmFlags, output: Output): Promise<number> {
  const selection = typedSelection('undo', flags);
  if (!flags.yes) return showPreview(selection, flags, output);
  const options = { token: validToken(flags.token), atOnce: flags.atOnce };
  const run = async (session: Session, signal: AbortSignal): Promise<number> => {
    const started = await (await session.client.undo(selection, options)).report();
    writeRange(started.preview.selection, flags, output);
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

async function showPreview(selection: TaskSelection, flags: ConfirmFlags, output: Output): Promise<number> {
  const session = await openSessionWithServer(flags, output);
  try {
    const preview = await session.client.previewUndo(selection);
    writeRange(preview.selection, flags, output);
    for (const line of formatSelectionPreview(preview)) output.line(line);
    if (preview.runs.length + preview.left.length === 0)
      for (const line of formatUnknownNames(selection, session.config)) output.line(line);
    const command = preview.runs.length === 0 ? undefined : formatCommand('undo', preview, flags);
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
  const command = report.status === 'undone' ? undefined : formatCommand('undo', report.preview, flags);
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
