/** `cadre undo` with a selection, and the parts of `cadre show` and `cadre cancel` for such an undo. */
import { EXIT } from '../../../cli-kit/exit';
import type { CommonFlags } from '../../../cli-kit/options/connection-options';
import type { Repair } from '../../../cli-kit/repair/repair';
import type { Output } from '../../../cli-kit/output';
import type { Session } from '../../../cli-kit/session';
import { withTeam } from '../../../cli-kit/task/follow';
import { writeRange } from '../../../cli-kit/write-range';
import { CadreError } from '../../../core/errors/failures';
import { validToken } from '../client/selection/preview-records';
import { UndoRecords } from '../client/selection/undo-records';
import { followUndo } from '../client/selection/undo-selection';
import { type SelectionUndoReport, selectionUndoId } from '../core/selection-undo';
import { formatCounts, formatSelectionReport } from '../format/selection';
import { formatCommand, typedSelection } from './confirmation';
import { type UndoFlags, showPreview } from './show-preview';

export async function undoBySelection(flags: UndoFlags, output: Output): Promise<number> {
  if (!flags.yes) return showPreview(flags, output);
  if ((flags.out ?? flags.only) !== undefined)
    throw new CadreError(
      'InputInvalid',
      `${flags.only === undefined ? '--out' : '--only'} makes a new preview, so it cannot be combined with --yes. Leave out --yes, and then run the command that the preview prints`,
    );
  const selection = typedSelection('undo', flags);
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
    const causes = new Map<string, string>();
    const onReport = (report: SelectionUndoReport): void => {
      const line = `  ${formatCounts(report)}${report.counts.waiting > 0 ? '. See `cadre inbox`' : ''}`;
      if (line !== last) output.line((last = line));
      for (const { id, status, message } of report.runs)
        if (status === 'waiting' && message !== undefined && causes.get(id) !== message) {
          causes.set(id, message);
          output.line(`  ${id}: ${message}`);
        }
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
