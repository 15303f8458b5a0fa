/** The log of a task. Only the visible rows exist in the page, so 50,000 events are as fast as 50. */
import type { JSX, RefObject } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { LoggedTaskEvent } from '../../../../core/event-log/projection';
import { duration } from '../../../../format/units';
import { addsCall, whoOf } from '../../../../format/event';
import { displayStep } from '../../../../core/naming/display-names';
import { listEventNotes } from '../../../../format/notes';
import { useKept } from '../data/use-kept';

const ROW_HEIGHT = 30;
/** Rows above and below the visible ones, so that fast scrolling shows no gaps. */
const SPARE_ROWS = 20;

interface LogListProps {
  readonly id: string;
  readonly events: readonly LoggedTaskEvent[];
  readonly words: readonly string[];
  /** Number of the shown event. */
  readonly at: number;
  /** Shows only the events of this step. */
  readonly step: string | undefined;
  readonly onChange: (at: number) => void;
}

export function LogList({ id, events, words, at, step, onChange }: LogListProps): JSX.Element {
  const [search, setSearch] = useKept(`log search ${id}`, '');
  const frame = useRef<HTMLDivElement>(null);
  const [top, setTop] = useState(0);
  const height = useHeight(frame);
  const wanted = search.toLowerCase();
  const count = events.length;
  const rows = useMemo(() => {
    const numbers: number[] = [];
    for (const [index, event] of events.entries()) {
      const who = whoOf(event);
      if (step !== undefined && !isAboutStep(event, step)) continue;
      if (
        wanted === '' ||
        `${who} ${displayStep(who)} ${event.type} ${words[index]}`.toLowerCase().includes(wanted)
      )
        numbers.push(index);
    }
    return numbers;
    // The list grows in place, so its length tells whether it has changed.
  }, [events, count, wanted, step]);
  useEffect(() => {
    const row = rows.indexOf(at - 1);
    const list = frame.current;
    if (list === null || row < 0) return;
    const place = row * ROW_HEIGHT;
    const isVisible = place >= top && place + ROW_HEIGHT <= top + height;
    if (!isVisible) list.scrollTop = place - height / 2;
    // Scrolling by hand must not return to the shown event.
  }, [at, rows, height]);
  const first = Math.max(0, Math.floor(top / ROW_HEIGHT) - SPARE_ROWS);
  const last = Math.ceil((top + height) / ROW_HEIGHT) + SPARE_ROWS;
  const began = events[0]?.time ?? 0;
  return (
    <section class="log" aria-label="Log">
      <input
        type="search"
        placeholder={step === undefined ? 'Search the log' : `Search the events of ${displayStep(step)}`}
        aria-label="Search the log"
        value={search}
        onInput={({ currentTarget }) => setSearch(currentTarget.value)}
      />
      <div class="rows" ref={frame} onScroll={({ currentTarget }) => setTop(currentTarget.scrollTop)}>
        <ol style={{ height: `${rows.length * ROW_HEIGHT}px` }}>
          {rows.slice(first, last).map((index, place) => {
            const event = events[index] as LoggedTaskEvent;
            return (
              <li key={index} style={{ top: `${(first + place) * ROW_HEIGHT}px` }}>
                <button
                  type="button"
                  class={index === at - 1 ? 'shown' : index >= at ? 'later' : ''}
                  aria-current={index === at - 1 ? 'step' : undefined}
                  onClick={() => onChange(index + 1)}
                >
                  <span class="number">{event.number}</span>
                  <span class="when">{duration(event.time - began)}</span>
                  <span class="who">{displayStep(whoOf(event))}</span>
                  <span class={'failure' in event ? 'what problem' : 'what'} title={words[index]}>
                    {words[index]}
                  </span>
                </button>
              </li>
            );
          })}
        </ol>
        {rows.length === 0 && <p class="faint">{count === 0 ? 'No events yet' : 'No event matches'}</p>}
      </div>
    </section>
  );
}

function isAboutStep(event: LoggedTaskEvent, step: string): boolean {
  if (whoOf(event) === step || addsCall(event, step)) return true;
  return listEventNotes(event).some((note) => note.step === step);
}

/** Returns the height of an element. Reading it while the page changes would compute the layout of the whole page each time. */
function useHeight(element: RefObject<HTMLElement | null>): number {
  const [height, setHeight] = useState(400);
  useEffect(() => {
    if (element.current === null) return undefined;
    const observer = new ResizeObserver(([entry]) => setHeight(entry?.contentRect.height ?? 0));
    observer.observe(element.current);
    return () => observer.disconnect();
  }, [element]);
  return height;
}
