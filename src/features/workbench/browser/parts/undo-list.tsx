/** What a task has done that can be undone, and what it has undone, each in its order. */
import type { JSX } from 'preact';
import type { LoggedTaskEvent } from '../../../../core/event-log/projection';
import { type TimelineEntry, sagaTimeline } from '../../../../core/saga/saga-timeline';
import { countOf } from '../../../../core/text/count-of';
import { duration } from '../../../../format/units';
import { Badge, type Tone } from './tone';
import { displayAgent, displayMessage, displayStep } from '../../../../core/naming/display-names';

const LOOKS = {
  waiting: ['idle', 'waiting'],
  awaitingApproval: ['asks', 'waits for approval'],
  asking: ['asks', 'asks a question'],
  running: ['busy', 'running'],
  completed: ['done', 'done'],
  failed: ['bad', 'failed'],
  parked: ['asks', 'needs you'],
  skipped: ['stopped', 'skipped'],
  cancelled: ['stopped', 'cancelled'],
  undone: ['undone', 'undone'],
} as const satisfies Record<TimelineEntry['state'], readonly [Tone, string]>;

const TIMINGS = {
  early: 'early, before the task continued',
  late: 'late, while the task continued',
} as const;

interface UndoListProps {
  readonly events: readonly LoggedTaskEvent[];
  readonly onSelect: (step: string) => void;
}

export function UndoList({ events, onSelect }: UndoListProps): JSX.Element {
  const { up, down } = sagaTimeline(events);
  return (
    <div class="undo">
      <Column title="Done" entries={up} onSelect={onSelect} empty="No step has started." />
      <Column title="Undone, in this order" entries={down} onSelect={onSelect} empty="Nothing was undone." />
    </div>
  );
}

interface ColumnProps {
  readonly title: string;
  readonly entries: readonly TimelineEntry[];
  readonly empty: string;
  readonly onSelect: (step: string) => void;
}

function Column({ title, entries, empty, onSelect }: ColumnProps): JSX.Element {
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      {entries.length === 0 && <p class="faint">{empty}</p>}
      <ol>
        {entries.map((entry) => {
          const [tone, text] = LOOKS[entry.state];
          return (
            <li key={`${entry.step} ${entry.agent}`}>
              <button type="button" class="row" onClick={() => onSelect(entry.step)}>
                <strong>{displayStep(entry.step)}</strong>
                <Badge tone={tone} text={text} />
                <span class="faint">{formatAbout(entry)}</span>
                {entry.failure !== undefined && (
                  <span class="why">{displayMessage(entry.failure.message)}</span>
                )}
                {entry.note !== undefined && <span class="why">{entry.note}</span>}
              </button>
            </li>
          );
        })}
      </ol>
    </section>
  );
}

function formatAbout({
  agent,
  calledBy,
  kind,
  attempts,
  startedAt,
  endedAt,
  outcome,
  timing,
}: TimelineEntry): string {
  return [
    displayAgent(agent),
    ...(calledBy === undefined ? [] : [`called by ${displayStep(calledBy)}`]),
    ...(kind === undefined ? [] : [kind]),
    ...(timing === undefined ? [] : [TIMINGS[timing]]),
    ...(attempts > 1 ? [countOf(attempts, 'attempt')] : []),
    ...(startedAt === undefined || endedAt === undefined ? [] : [duration(endedAt - startedAt)]),
    ...(outcome === undefined || outcome === 'completed' ? [] : ['its outcome was unknown']),
  ].join(' · ');
}
