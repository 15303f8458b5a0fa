/** The timeline of a task: steps, attempts, calls and waits as nested bars. */
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { truncate } from '../../../../core/text/one-line';
import type { TimelineSpan } from '../../../../core/timeline/span';
import { spanCost, spanDuration, spanLength, spanName, spanOutcome } from '../../../../format/timeline';
import type { TaskModel } from '../data/task-model';
import { useKept } from '../data/use-kept';
import { useNow } from '../data/use-now';
import type { TaskState } from '../../../../core/event-log/state';
import { Sign, type Tone, isStopping, stepLook } from './tone';
import type { Trace } from '../data/use-trace';
import { displayMessage } from '../../../../core/naming/display-names';
import { type ErrorPlaces, formatRowError } from '../../../../format/error-places';

/** Longer timelines have a search field. */
const SEARCH_MINIMUM = 20;
const ROWS_SHOWN = 300;
const DEPTH_MAXIMUM = 8;
const OUTCOME_MAXIMUM_LENGTH = 300;

const TONES: Readonly<Record<TimelineSpan['outcome'], Tone>> = {
  running: 'busy',
  completed: 'done',
  failed: 'bad',
  cancelled: 'stopped',
  unfinished: 'stopped',
};

interface TimelineProps {
  readonly model: TaskModel;
  readonly state: TaskState;
  /** Number of the last event of the chosen moment. Spans that began later are faint. */
  readonly at: number;
  readonly trace: Trace;
  readonly places: ErrorPlaces;
}

export function Timeline({ model, state, at, trace, places }: TimelineProps): JSX.Element | null {
  const { id, events } = model;
  const task = trace.rows[0]?.span;
  const now = useNow(task?.outcome === 'running');
  const [search, setSearch] = useKept(`timeline search ${id}`, '');
  const [range, setRange] = useState<readonly [from: number, to: number]>();
  const list = useRef<HTMLOListElement>(null);
  const selected = trace.call?.key ?? trace.rows.find(({ span }) => span.step === trace.step)?.key;
  useEffect(() => revealSelection(list.current), [selected, search, task === undefined]);
  if (task === undefined) return trace.error === undefined ? <p class="faint">Reading the calls…</p> : null;

  const nameOf = (span: TimelineSpan): string => spanName({ ...span, name: trace.spell(span.name) });
  const formatNote = (span: TimelineSpan): string => {
    const whole = spanOutcome(span);
    if (span.kind === 'step' && whole === 'running' && isStopping(state, span.step ?? ''))
      return 'is stopping';
    if (span.error === undefined || whole === span.outcome) return displayMessage(whole, id);
    const error = formatRowError(model.at(at), places, span.step, span.error);
    return error === undefined ? span.outcome : displayMessage(spanOutcome({ ...span, error }), id);
  };
  const isUndone = ({ kind, step = '', outcome }: TimelineSpan): boolean =>
    kind === 'step' && outcome === 'completed' && stepLook(state, step).text === 'undone';
  const wanted = search.trim().toLowerCase();
  const rows = trace.rows.filter(
    ({ span }) => wanted === '' || `${nameOf(span)} ${spanOutcome(span)}`.toLowerCase().includes(wanted),
  );
  const position = rows.findIndex(({ key }) => key === selected);
  const first = position < ROWS_SHOWN ? 0 : position - ROWS_SHOWN / 2;
  const [from, to] = range ?? [first, first + ROWS_SHOWN];
  const moment = at < events.length ? (events[at - 1]?.time ?? 0) : Infinity;
  const scale = { began: task.startedAt ?? 0, length: Math.max(1, spanLength(task, now) ?? 1), now };
  const select = ({ step, kind }: TimelineSpan, key: string): void => {
    setRange([from, to]);
    trace.select({ step, call: kind === 'model' || kind === 'tool' ? key : undefined });
  };
  return (
    <section class="timeline" aria-label="Timeline">
      {trace.rows.length > SEARCH_MINIMUM && (
        <input
          type="search"
          aria-label="Search the timeline"
          value={search}
          placeholder="Find a step, a tool, or “failed”"
          onInput={({ currentTarget }) => {
            setSearch(currentTarget.value);
            setRange(undefined);
          }}
        />
      )}
      {from > 0 && (
        <button
          type="button"
          class="quiet"
          onClick={() => setRange([Math.max(0, from - 3 * ROWS_SHOWN), to])}
        >
          {from.toLocaleString('en')} earlier
        </button>
      )}
      {rows.length === 0 && <p class="faint">Nothing matches.</p>}
      <ol ref={list}>
        {rows.slice(from, to).map(({ span, depth, key }) => (
          <li key={key} class={(span.startedAt ?? 0) > moment ? 'later' : ''}>
            <button
              type="button"
              class="span"
              aria-current={key === selected}
              onClick={() => select(span, key)}
            >
              <Row
                isUndone={isUndone(span)}
                note={formatNote(span)}
                name={nameOf(span)}
                span={span}
                depth={depth}
                scale={scale}
              />
            </button>
          </li>
        ))}
      </ol>
      {rows.length > to && (
        <button type="button" class="quiet" onClick={() => setRange([from, to + 3 * ROWS_SHOWN])}>
          {(rows.length - to).toLocaleString('en')} more
        </button>
      )}
    </section>
  );
}

/** Scrolls only the list. `scrollIntoView` would also move the page away from a waiting question. */
function revealSelection(list: HTMLElement | null): void {
  const row = list?.querySelector('[aria-current="true"]')?.getBoundingClientRect();
  if (list === null || row === undefined) return;
  const { top, bottom, height } = list.getBoundingClientRect();
  if (row.top < top || row.bottom > bottom) list.scrollBy(0, row.top - top - height / 2);
}

interface RowProps {
  readonly isUndone: boolean;
  readonly note: string;
  readonly name: string;
  readonly span: TimelineSpan;
  readonly depth: number;
  /** Start and duration of the task, and the current time, in ms. */
  readonly scale: { readonly began: number; readonly length: number; readonly now: number };
}

function Row({ isUndone, note, name, span, depth, scale: { began, length, now } }: RowProps): JSX.Element {
  const { kind, outcome, startedAt } = span;
  const isAsking = kind === 'wait' && outcome === 'running';
  const tone = isUndone ? 'undone' : isAsking ? 'asks' : span.reused ? 'stopped' : TONES[outcome];
  const share = (ms: number): number => Math.min(100, Math.max(0, (100 * ms) / length));
  const left = Math.min(99, share((startedAt ?? began) - began));
  const width = Math.min(100 - left, share(spanLength(span, now) ?? 0));
  const indent = { paddingInlineStart: `${Math.min(depth, DEPTH_MAXIMUM) * 0.7}rem` };
  return (
    <>
      <span class={`what of-${kind}`} style={indent} title={name}>
        <Sign tone={tone} /> {name}
        {isUndone && ' (undone)'}
      </span>
      <span class="track" aria-hidden="true">
        {startedAt !== undefined && (
          <span class={`bar of-${kind} ${tone}`} style={{ left: `${left}%`, width: `${width}%` }} />
        )}
      </span>
      <span class="took">{spanDuration(span, now)}</span>
      <span class="spent">{spanCost(span)}</span>
      {note !== '' && (
        <span
          class={
            note === outcome
              ? 'spoken'
              : `why ${outcome === 'completed' || outcome === 'cancelled' ? 'caution' : ''}`
          }
          style={indent}
        >
          {truncate(note, OUTCOME_MAXIMUM_LENGTH)}
        </span>
      )}
    </>
  );
}
