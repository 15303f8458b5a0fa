/** The lines of the preview and the report of an undo by selection. */
import { countOf } from '../../../core/text/count-of';
import type {
  LeftRun,
  RunToUndo,
  RunUndoStatus,
  SelectedRun,
  SelectionUndoPreview,
  SelectionUndoReport,
} from '../core/selection-undo';
import { countRows } from './effect-rows';
import { formatForks, formatItem, formatStaying } from './preview';
import { displayMessage } from '../../../core/naming/display-names';

const RUN_STATUS: Readonly<Record<RunUndoStatus, string>> = {
  undone: 'undone',
  running: 'being undone',
  waiting: 'waiting for a person or a queue',
  failed: 'failed',
  held: 'held up',
  pending: 'not started',
};

const STATUS: Readonly<Record<SelectionUndoReport['status'], string>> = {
  notStarted: 'has not started',
  running: 'is running',
  undone: 'has completed',
  failed: 'has failed',
  cancelled: 'was cancelled',
};

/** Maximum number of runs or warnings of one kind in a list of a preview. */
const LINES_SHOWN = 20;

/** The totals and the warnings come last, next to the command. */
export function formatSelectionPreview(preview: SelectionUndoPreview): string[] {
  const { runs, undoes, left } = preview;
  if (runs.length + left.length === 0)
    return ['No task, turn or batch matches the selection.', ...formatWarnings(preview)];
  const kinds = (['task', 'turn', 'batch'] as const).flatMap((kind) => {
    const { length } = runs.filter((run) => run.kind === kind);
    return length === 0 ? [] : countOf(length, kind, kind === 'batch' ? 'batches' : undefined);
  });
  return [
    ...section(
      `The undo takes back ${kinds.join(', ')}, newest first:`,
      limitLines(runs.map((run) => `${formatRun(run)}: ${formatEffectCount(run)}`)),
    ),
    ...section('It compensates:', undoes.map(formatItem)),
    ...formatRemains(preview),
    runs.length === 0
      ? 'There is nothing to undo.'
      : 'Each one is undone as a whole, including its correct effects.',
  ];
}

export function formatSelectionReport(report: SelectionUndoReport): string[] {
  const { id, status, runs, counts, undone, skipped, message, preview } = report;
  const restored = countRestored(report);
  const open = runs.filter(
    (run) => run.status !== 'undone' && (run.status !== 'pending' || status !== 'running'),
  );
  return [
    ...(status === 'notStarted'
      ? formatSelectionPreview(preview)
      : [
          ...formatRemains({ ...preview, left: preview.left.filter(mayHaveEffects) }),
          ...section(
            'A person has skipped compensations, so their effects stay:',
            runs.flatMap((run) => (run.skipped ? `${run.id}: ${countOf(run.skipped, 'step')}` : [])),
          ),
          ...section(
            'Not undone:',
            open.map(
              (run) =>
                `${run.id}: ${RUN_STATUS[run.status]}${run.message ? `: ${displayMessage(run.message)}` : ''}`,
            ),
          ),
        ]),
    ...(counts.waiting > 0 ? ['`cadre inbox` lists the undos that wait for a person.'] : []),
    ...(message === undefined ? [] : [message]),
    `${id} ${STATUS[status]}: ${formatCounts(report)} (${countOf(undone, 'step')}${restored > 0 ? `, ${countOf(restored, 'change')} to knowledge or files` : ''}${skipped > 0 ? `, ${skipped} skipped` : ''}).`,
  ];
}

export function formatCounts({ counts, runs }: SelectionUndoReport): string {
  const others = (['running', 'waiting', 'failed', 'held'] as const).filter((status) => counts[status] > 0);
  return [
    `${counts.undone} of ${runs.length} undone`,
    ...others.map((status) => `${counts[status]} ${RUN_STATUS[status]}`),
  ].join(', ');
}

function formatRemains(preview: SelectionUndoPreview): string[] {
  const { stays, left, laterTurns } = preview;
  const forks = formatForks(preview);
  const summarise = (wanted: string, text: string, runs = left): string[] => {
    const ids = runs.filter(({ reason }) => reason === wanted).map(({ id }) => id);
    return ids.length === 0 ? [] : [`${ids.length} ${text}: ${formatIds(ids)}`];
  };
  return [
    ...section('These effects stay:', stays.map(formatStaying)),
    ...section('Left alone:', [
      ...limitLines(left.filter(mayHaveEffects).map((run) => `${formatRun(run)}: ${run.message}`)),
      ...summarise('undone', 'already undone'),
      ...summarise(
        'nothingToUndo',
        'with only effects that stay',
        left.filter(({ rows }) => rows),
      ),
      ...summarise(
        'nothingToUndo',
        'with nothing to undo',
        left.filter(({ rows }) => !rows),
      ),
    ]),
    ...(laterTurns.length > 0
      ? [`! These later turns stay, and may rely on undone effects: ${formatIds(laterTurns)}`]
      : []),
    ...(forks === undefined ? [] : [`! ${forks}`]),
    ...formatWarnings(preview),
  ];
}

/** Many warnings of one kind must not hide those of another. */
function formatWarnings({ warnings = [] }: SelectionUndoPreview): string[] {
  return [...new Set(warnings.map(({ kind }) => kind))].flatMap((kind) =>
    limitLines(warnings.filter((one) => one.kind === kind).map(({ message }) => `! ${message}`)),
  );
}

function limitLines(lines: readonly string[]): readonly string[] {
  const hidden = lines.length - LINES_SHOWN;
  return hidden > 0 ? [...lines.slice(0, LINES_SHOWN), `and ${hidden} more, which \`--json\` lists`] : lines;
}

/** Previews of earlier releases have no rows. */
export function formatEffectCount(run: SelectedRun & Partial<RunToUndo>): string {
  return countOf(run.rows ? countRows([run]).undone : (run.effects ?? 0), 'effect');
}

/** Counts the changes to knowledge and files in the runs that are undone without a skip. */
export function countRestored({ runs, preview }: SelectionUndoReport): number {
  return countRows(
    preview.runs.filter((_run, index) => runs[index]?.status === 'undone' && !runs[index]?.skipped),
  ).restored;
}

export function mayHaveEffects({ reason }: LeftRun): boolean {
  return reason !== 'undone' && reason !== 'nothingToUndo';
}

function formatRun({ id, called, onlyAsCaller }: SelectedRun): string {
  return called
    ? `${id} (${onlyAsCaller ? 'not selected itself, but ' : ''}the caller of ${formatIds(called)})`
    : id;
}

function formatIds(ids: readonly string[]): string {
  return ids.slice(0, 3).join(', ') + (ids.length > 3 ? ` and ${ids.length - 3} more` : '');
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)];
}
