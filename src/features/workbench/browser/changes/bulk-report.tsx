/** The report of a retry, a cancellation or a dismissal by selection. */
import type { JSX } from 'preact';
import { displayStep } from '../../../../core/naming/display-names';
import { flagsOfSelection } from '../../../../format/selection-flags';
import type { AnyAction, BulkReport, BulkStatus } from '../../../bulk/core/bulk';
import { formatBulkCounts, formatStatus } from '../../../bulk/format/bulk';
import { call } from '../data/call';
import { taskPath } from '../data/route';
import { Link } from '../parts/link';
import { Badge, type Tone } from '../parts/tone';
import { CopyCommand } from './copy-command';
import { GrowingList } from './growing-list';
import { RangeNote } from './range-note';
import { ReportFrame } from './report-frame';
import { WholeWords } from './whole-words';

/** Items are listed in this order, so that problems come first. */
const TONES = {
  failed: 'bad',
  changed: 'asks',
  pending: 'idle',
  requested: 'done',
  unneeded: 'stopped',
} as const satisfies Record<BulkStatus, Tone>;

const TITLES = {
  retry: 'Retry',
  cancel: 'Cancellation',
  dismiss: 'Dismissal',
  accept: 'Acceptance',
} as const;

export function BulkReportView({
  id,
  action,
}: {
  readonly id: string;
  readonly action: AnyAction;
}): JSX.Element {
  return (
    <ReportFrame
      id={id}
      title={`${TITLES[action]} by selection`}
      read={() => call('bulkReport', { id })}
      isFinal={({ complete }) => complete}
    >
      {(report) => <Report report={report} />}
    </ReportFrame>
  );
}

function Report({ report }: { readonly report: BulkReport<AnyAction> }): JSX.Element {
  const { action, token, selection, counts, items } = report;
  const flags = flagsOfSelection(selection);
  const sorted = Object.keys(TONES).flatMap((one) => items.filter(({ status }) => status === one));
  return (
    <>
      <p class="report-state">
        <code>
          <WholeWords text={flags.join(' ')} />
        </code>
      </p>
      <RangeNote range={selection} />
      <p>{formatBulkCounts(report)}.</p>
      {counts.failed + counts.pending > 0 && (
        <CopyCommand label="Continue" words={[action, ...flags, '--yes', '--token', token]} />
      )}
      <GrowingList items={sorted} first={20} class="report-rows">
        {({ id, step, status }) => (
          <>
            <Badge tone={TONES[status]} text={formatStatus(action, status)} />
            <div>
              <Link to={taskPath(id)}>{id}</Link>
              {step !== undefined && <span class="faint"> · {displayStep(step)}</span>}
            </div>
          </>
        )}
      </GrowingList>
    </>
  );
}
