/** What a task has done that can be undone, and what it has undone, each in its order. */
import type { JSX } from 'preact';
import type { LoggedTaskEvent } from '../../../../core/event-log/projection';
import { type TimelineEntry, sagaTimeline } from '../../../../core/saga/saga-timeline';
import { countOf } from '../../../../core/text/count-of';
import { duration } from '../../../../format/units';
import { Badge, type Tone } from './tone';
import { displayAgent, displayMessage, displayStep } from '../../../../core/naming/display-names';
import type { TaskState } from '../../../../core/event-log/state';
import { type ErrorPlaces, formatRowError } from '../../../../format/error-places';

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
  readonly state: TaskState;
  readonly places: ErrorPlaces;
  readonly events: readonly LoggedTaskEvent[];
  /** The log of the task's undo. Empty if there is none. */
  readonly undoEvents: readonly LoggedTaskEvent[];
  readonly onSelect: (step: string) => void;
}

export function UndoList({ events, undoEvents, ...shared }: UndoListProps): JSX.Element {
  const { up, down: own } = sagaTimeline(events);
  // The undo starts with the state of the task, so it repeats the task's own compensations.
  const later = sagaTimeline(undoEvents).down.filter(
    ({ step, agent }) => !own.some((one) => one.step === step && one.agent === agent),
  );
  const down = [...own, ...later];
  return (
    <div class="undo">
      <Column title="Done" entries={up} {...shared} empty="No step has started." />
      <Column title="Undone, in this order" entries={down} {...shared} empty="Nothing was undone." />
    </div>
  );
}

interface ColumnProps extends Omit<UndoListProps, 'events' | 'undoEvents'> {
  readonly title: string;
  readonly entries: readonly TimelineEntry[];
  readonly empty: string;
}

function Column({ title, entries, empty, state, places, onSelect }: ColumnProps): JSX.Element {
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      {entries.length === 0 && <p class="faint">{empty}</p>}
      <ol>
        {entries.map((entry) => {
          const [tone, text] = LOOKS[entry.state];
          const message = entry.failure?.message;
          const error =
            message && entry.direction === 'up'
              ? formatRowError(state, places, entry.step, message)
              : message;
          return (
            <li key={`${entry.step} ${entry.agent}`}>
              <button type="button" class="row" onClick={() => onSelect(entry.step)}>
                <strong>{displayStep(entry.step)}</strong>
                <Badge tone={tone} text={text} />
                <span class="faint">{formatAbout(entry)}</span>
                {error !== undefined && <span class="why">{displayMessage(error)}</span>}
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
