/** The report of an undo by selection, or its preview if it has not started. */
import type { JSX } from 'preact';
import { displayMessage } from '../../../../core/naming/display-names';
import { flagsOfSelection } from '../../../../format/selection-flags';
import type { RunUndoStatus, SelectedRun, SelectionUndoReport } from '../../../undo/core/selection-undo';
import { formatItem, formatStaying } from '../../../undo/format/preview';
import {
  countRestored,
  formatCounts,
  formatEffectCount,
  mayHaveEffects,
} from '../../../undo/format/selection';
import { Fact } from '../batch/fact';
import { call } from '../data/call';
import { taskPath } from '../data/route';
import { Commands } from '../parts/commands';
import { Link } from '../parts/link';
import { Badge, type Tone } from '../parts/tone';
import { CopyCommand } from './copy-command';
import { GrowingList } from './growing-list';
import { RangeNote } from './range-note';
import { ReportFrame } from './report-frame';
import { UndoEffects } from './undo-effects';
import { WholeWords } from './whole-words';

/** Tasks are listed in this order, so that problems come first. */
const LOOKS = {
  failed: { tone: 'bad', text: 'failed' },
  waiting: { tone: 'asks', text: 'waiting' },
  held: { tone: 'stopped', text: 'held up' },
  running: { tone: 'busy', text: 'running' },
  pending: { tone: 'idle', text: 'not started' },
  undone: { tone: 'undone', text: 'undone' },
  notStarted: { tone: 'idle', text: 'not started' },
  cancelled: { tone: 'stopped', text: 'cancelled' },
} as const satisfies Record<RunUndoStatus | SelectionUndoReport['status'], { tone: Tone; text: string }>;

export function UndoReport({ id }: { readonly id: string }): JSX.Element {
  return (
    <ReportFrame
      id={id}
      title="Undo by selection"
      read={() => call('selectionUndo', { id })}
      isFinal={({ status }) => status === 'undone'}
    >
      {(report) => <Report report={report} />}
    </ReportFrame>
  );
}

function Report({ report }: { readonly report: SelectionUndoReport }): JSX.Element {
  const { id, status, counts, message, preview } = report;
  const restored = countRestored(report);
  const flags = flagsOfSelection(preview.selection);
  const runs = report.runs.map((run, index) => ({ ...preview.runs[index], ...run }));
  const sorted = Object.keys(LOOKS).flatMap((one) => runs.filter((run) => run.status === one));
  return (
    <>
      <p class="report-state">
        <Badge {...LOOKS[status]} />
        <code>
          <WholeWords text={flags.join(' ')} />
        </code>
      </p>
      <RangeNote range={preview.selection} />
      {status === 'running' && <progress value={counts.undone} max={runs.length} aria-label="Undone tasks" />}
      {message !== undefined && (
        <p class="failure" role="alert">
          {message}
        </p>
      )}
      <dl class="facts">
        <Fact name="Tasks" value={formatCounts(report)} />
        <Fact name="Undone steps" value={String(report.undone)} />
        {restored > 0 && <Fact name="Undone changes to knowledge or files" value={String(restored)} />}
        {report.skipped > 0 && (
          <Fact name="Skipped steps, whose effects stay" value={String(report.skipped)} />
        )}
      </dl>
      {counts.waiting > 0 && (
        <p>
          <Link to="/inbox">See the undos that wait for a person</Link>
        </p>
      )}
      {status === 'running' && <CopyCommand label="Stop further starts" words={['cancel', id]} />}
      {status !== 'running' && status !== 'undone' && (
        <CopyCommand
          label={status === 'notStarted' ? 'Undo this list' : 'Undo the rest'}
          words={['undo', ...flags, '--yes', '--token', preview.token]}
        />
      )}
      <Part
        title="Warnings"
        items={preview.warnings ?? []}
        render={(warning) => <span class="warning">{renderText(warning.message)}</span>}
      />
      <UndoEffects report={report} />
      <Part
        title="It compensates"
        items={preview.undoes.map((item) => formatItem(item))}
        render={renderText}
      />
      <Part title="These effects stay" items={preview.stays.map(formatStaying)} render={renderText} />
      <Part
        title="These later turns stay, and may rely on undone effects"
        items={preview.laterTurns}
        render={renderTask}
      />
      <Part title="These forks stay, and rely on undone effects" items={preview.forks} render={renderTask} />
      <h2>Tasks, turns and batches</h2>
      <GrowingList items={sorted} first={20} class="report-rows">
        {(run) => (
          <>
            <Badge {...LOOKS[run.status]} />
            <div>
              {renderRun(run)} <span class="faint whole-word">· {formatEffectCount(run)}</span>
              {Boolean(run.skipped) && <span class="warning"> · {run.skipped} skipped</span>}
              {run.message !== undefined && <p>{displayMessage(run.message, run.id)}</p>}
            </div>
          </>
        )}
      </GrowingList>
      <Part
        title="Left alone"
        items={preview.left.toSorted((a, b) => Number(mayHaveEffects(b)) - Number(mayHaveEffects(a)))}
        render={(run) => (
          <>
            {renderRun(run)}: {renderText(run.message)}
          </>
        )}
      />
    </>
  );
}

function renderText(text: string): JSX.Element {
  return <Commands text={text} />;
}

function renderTask(id: string): JSX.Element {
  return <Link to={taskPath(id)}>{id}</Link>;
}

/** A deleted task has an empty `runId`. */
function renderRun({ id, runId, onlyAsCaller }: SelectedRun & { readonly runId?: string }): JSX.Element {
  return (
    <>
      {runId === '' ? id : renderTask(id)}
      {onlyAsCaller && ' (not selected itself, but the caller of selected work)'}
    </>
  );
}

interface PartProps<Item> {
  readonly title: string;
  readonly items: readonly Item[];
  readonly render: (item: Item) => JSX.Element;
}

function Part<Item>({ title, items, render }: PartProps<Item>): JSX.Element | null {
  if (items.length === 0) return null;
  return (
    <>
      <h2>{title}</h2>
      <GrowingList items={items} first={10}>
        {render}
      </GrowingList>
    </>
  );
}
