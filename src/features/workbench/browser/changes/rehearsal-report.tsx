/** The report of a rehearsal. Each difference links to its recorded calls. */
import type { JSX } from 'preact';
import { countOf } from '../../../../core/text/count-of';
import { displayMessage, displayStep } from '../../../../core/naming/display-names';
import type { CallAnswer } from '../../../rehearsal/call/types';
import type { CallGroup, RehearsalComparison } from '../../../rehearsal/client/rehearsal';
import { formatCost } from '../../../rehearsal/format/cost';
import {
  formatSame,
  formatUnscored,
  listChangedSections,
  listExcusedSections,
  shortenSummary,
} from '../../../rehearsal/format/summary';
import type { ShownRehearsal } from '../../list-api';
import { Fact } from '../batch/fact';
import { call } from '../data/call';
import { taskPath } from '../data/route';
import { Commands } from '../parts/commands';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { ShortTime } from '../parts/short-time';
import { Badge } from '../parts/tone';
import { Value } from '../parts/value';
import { Section } from '../team/section';
import { GrowingList } from './growing-list';
import { ReportFrame } from './report-frame';
import { RangeNote } from './range-note';

/** A finished rehearsal may have failed its gate, so it is not green. */
export const REHEARSAL_TONES = {
  running: 'busy',
  finished: 'idle',
  incomplete: 'asks',
  unreadable: 'bad',
} as const;

export function RehearsalReport({ id }: { readonly id: string }): JSX.Element {
  return (
    <ReportFrame
      id={id}
      title="Rehearsal"
      read={() => call('rehearsal', { id })}
      isFinal={({ state }) => state === 'finished'}
    >
      {(report) => <Report report={report} />}
    </ReportFrame>
  );
}

function Report({ report }: { readonly report: ShownRehearsal }): JSX.Element {
  const { state, calls, baseline, answers, stopped, problems } = report;
  return (
    <>
      <p class="report-state">
        {state === 'finished' && !report.passed ? (
          <Badge tone="bad" text="did not pass" />
        ) : (
          <Badge tone={REHEARSAL_TONES[state]} text={state} />
        )}
        <ShortTime at={report.startedAt} />
      </p>
      <RangeNote range={report.range ?? {}} />
      {state === 'running' && (
        <progress value={calls - report.pending} max={calls} aria-label="Answered calls" />
      )}
      {stopped && <Failure failure={{ ...stopped, message: displayMessage(stopped.message) }} />}
      {state !== 'running' &&
        problems.map((problem) => (
          <p key={problem} class="problem">
            <Commands text={`${problem}.`} />
          </p>
        ))}
      {report.warnings?.map((warning) => (
        <p key={warning}>
          <Commands text={`${warning}.`} />
        </p>
      ))}
      {state === 'incomplete' && (
        <p>
          If its command has ended, run it again{stopped?.type === 'BudgetReached' && ' with a larger budget'}{' '}
          to continue. Answered calls are not paid again.
        </p>
      )}
      <dl class="facts">
        <Fact name="Changed" value={`${report.changed} of ${countOf(report.steps, 'step')}`} />
        <Fact name="Compared" value={`${report.compared} of ${countOf(calls, 'call')}`} />
        <Fact name="Cost" value={formatCost(report.usage)} />
        <Fact name="Recorded cost" value={formatCost(report.recordedUsage)} />
      </dl>
      <h2>Differences</h2>
      <Comparison comparison={report} />
      {answers && (
        <div class="report-answers">
          <Answer title="Recorded" answer={answers.recorded} />
          <Answer title="Rehearsed" answer={answers.rehearsed} />
        </div>
      )}
      {baseline && (
        <>
          <h2>Baseline, with the unchanged requests</h2>
          <Comparison comparison={baseline} />
          {baseline.withLocalSettings > 0 && (
            <p class="faint">
              {countOf(baseline.withLocalSettings, 'call')} used the local tools and options, because the
              record has none.
            </p>
          )}
        </>
      )}
    </>
  );
}

function Comparison({ comparison }: { readonly comparison: RehearsalComparison }): JSX.Element {
  const { unscored, notRehearsed, failed, pending } = comparison;
  const same = formatSame(comparison);
  return (
    <>
      {same && <p>{same}.</p>}
      {[...listChangedSections(comparison), ...listExcusedSections(comparison)].map(({ title, groups }) => (
        <Groups key={title} title={title} groups={groups} />
      ))}
      {unscored > 0 && (
        <p class="faint">
          <Commands text={`${formatUnscored(unscored)}.`} />
        </p>
      )}
      <Groups title="Not rehearsed" groups={notRehearsed} />
      <Groups title="Changes that the rehearsal cannot try" groups={comparison.untried ?? []} />
      <Groups title="Failed" groups={failed} />
      {pending > 0 && <p class="faint">{countOf(pending, 'call')} left.</p>}
    </>
  );
}

function Groups({
  title,
  groups,
}: {
  readonly title: string;
  readonly groups: readonly CallGroup[];
}): JSX.Element | null {
  if (groups.length === 0) return null;
  return (
    <>
      <h3>{title}</h3>
      <GrowingList items={groups} first={10} class="report-rows">
        {(group) => (
          <>
            <span class="faint">{countOf(group.calls.length, 'call')}</span>
            <div>
              <strong>{shortenSummary(group)}</strong>
              <GrowingList items={group.calls} first={3}>
                {({ task, step, call: number }) => (
                  <Link to={`${taskPath(task)}?step=${encodeURIComponent(step)}&call=${number}`}>
                    {task}, call {number} of {displayStep(step)}
                  </Link>
                )}
              </GrowingList>
            </div>
          </>
        )}
      </GrowingList>
    </>
  );
}

function Answer({ title, answer }: { readonly title: string; readonly answer: CallAnswer }): JSX.Element {
  return (
    <Section title={title}>
      <p class="faint">{answer.model}</p>
      {answer.text !== '' && <Value value={answer.text} />}
      {answer.toolCalls.map(({ name, input }, index) => (
        <div key={index}>
          <h3>{name}</h3>
          <Value value={input} />
        </div>
      ))}
    </Section>
  );
}
