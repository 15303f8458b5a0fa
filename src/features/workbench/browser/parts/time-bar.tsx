import type { JSX } from 'preact';
import type { LoggedTaskEvent } from '../../../../core/event-log/projection';
import { duration } from '../../../../format/units';

interface TimeBarProps {
  readonly events: readonly LoggedTaskEvent[];
  /** Number of the shown event. Undefined while the page follows the task. */
  readonly at: number | undefined;
  readonly onChange: (at: number | undefined) => void;
}

/** A slider over the log. Everything above it shows the chosen moment. */
export function TimeBar({ events, at, onChange }: TimeBarProps): JSX.Element {
  const shown = at ?? events.length;
  const event = events[shown - 1];
  const began = events[0]?.time ?? 0;
  const words =
    event === undefined
      ? 'before the first event'
      : `event ${shown} of ${events.length}, after ${duration(event.time - began)}`;
  return (
    <div class="time-bar">
      <button
        type="button"
        aria-label="Previous event"
        disabled={shown === 0}
        onClick={() => onChange(shown - 1)}
      >
        ‹
      </button>
      <input
        type="range"
        aria-label="Moment"
        aria-valuetext={words}
        min={0}
        max={events.length}
        value={shown}
        onInput={({ currentTarget }) => {
          const chosen = Number(currentTarget.value);
          onChange(chosen === events.length ? undefined : chosen);
        }}
      />
      <button
        type="button"
        aria-label="Next event"
        disabled={at === undefined}
        onClick={() => onChange(shown + 1 >= events.length ? undefined : shown + 1)}
      >
        ›
      </button>
      <output>{words}</output>
      <button type="button" disabled={at === undefined} onClick={() => onChange(undefined)}>
        Now
      </button>
    </div>
  );
}
