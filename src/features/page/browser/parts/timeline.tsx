/** The timeline of a task: steps, attempts, calls and waits as nested bars. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { truncate } from '../../../../core/one-line';
import { type TimelineSpan, flatSpans } from '../../../../core/timeline/span';
import { spanCost, spanDuration, spanLength, spanName, spanOutcome } from '../../../../format/timeline';
import { call } from '../data/call';
import type { TaskModel } from '../data/task-model';
import { useNow } from '../data/use-now';
import { usePolled } from '../data/use-polled';
import { Failure } from './failure';
import { Sign, type Tone } from './tone';

/** Interval in ms between two readings of a running task. Calls cause no events. */
const READ_INTERVAL = 3000;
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
  /** Number of the last event of the chosen moment. Spans that began later are faint. */
  readonly at: number;
  readonly selected: string | undefined;
  readonly onSelect: (span: TimelineSpan) => void;
}

export function Timeline({ model, at, selected, onSelect }: TimelineProps): JSX.Element {
  const { id, ended, events } = model;
  const { value: task, error } = usePolled(
    () => call('timeline', { id }),
    id,
    ended ? undefined : READ_INTERVAL,
  );
  const now = useNow(task?.outcome === 'running');
  const [limit, setLimit] = useState(ROWS_SHOWN);
  if (task === undefined)
    return error === undefined ? <p class="faint">Reading the calls…</p> : <Failure failure={error} />;
  const rows = flatSpans(task);
  const moment = at < events.length ? (events[at - 1]?.time ?? 0) : Infinity;
  const scale = { began: task.startedAt ?? 0, length: Math.max(1, spanLength(task, now) ?? 1), now };
  return (
    <section class="timeline" aria-label="Timeline">
      {error !== undefined && <Failure failure={error} />}
      <ol>
        {rows.slice(0, limit).map(({ span, depth }, index) => {
          const { step, kind, startedAt = 0 } = span;
          const row = <Row span={span} depth={depth} scale={scale} />;
          const marks = [kind === 'step' && step === selected && 'chosen', startedAt > moment && 'later'];
          return (
            <li key={index} class={marks.filter(Boolean).join(' ')}>
              {step === undefined ? (
                <div class="span">{row}</div>
              ) : (
                <button type="button" class="span" onClick={() => onSelect(span)}>
                  {row}
                </button>
              )}
            </li>
          );
        })}
      </ol>
      {rows.length > limit && (
        <button type="button" class="quiet" onClick={() => setLimit(limit + 3 * ROWS_SHOWN)}>
          {(rows.length - limit).toLocaleString('en')} more
        </button>
      )}
    </section>
  );
}

interface RowProps {
  readonly span: TimelineSpan;
  readonly depth: number;
  /** Start and duration of the task, and the current time, in ms. */
  readonly scale: { readonly began: number; readonly length: number; readonly now: number };
}

function Row({ span, depth, scale: { began, length, now } }: RowProps): JSX.Element {
  const { kind, outcome, startedAt } = span;
  const tone = kind === 'wait' && outcome === 'running' ? 'asks' : TONES[outcome];
  const share = (ms: number): number => Math.min(100, Math.max(0, (100 * ms) / length));
  const left = Math.min(99, share((startedAt ?? began) - began));
  const width = Math.min(100 - left, share(spanLength(span, now) ?? 0));
  const indent = { paddingInlineStart: `${Math.min(depth, DEPTH_MAXIMUM) * 0.9}rem` };
  const note = spanOutcome(span);
  return (
    <>
      <span class={`what of-${kind}`} style={indent} title={spanName(span)}>
        <Sign tone={tone} /> {spanName(span)}
      </span>
      <span class="track" aria-hidden="true">
        {startedAt !== undefined && (
          <span class={`bar of-${kind} ${tone}`} style={{ left: `${left}%`, width: `${width}%` }} />
        )}
      </span>
      <span class="took">{spanDuration(span, now)}</span>
      <span class="spent">{spanCost(span)}</span>
      {note !== '' && (
        <span class={note === outcome ? 'spoken' : 'why'} style={indent}>
          {truncate(note, OUTCOME_MAXIMUM_LENGTH)}
        </span>
      )}
    </>
  );
}
