import type { JSX } from 'preact';
import { type TimeRange, formatRange } from '../../../../core/time/time-range';

interface RangeNoteProps {
  readonly range: TimeRange;
  readonly typed?: TimeRange;
}

/** A range of time with its zone, and a warning if a typed time was read as UTC. */
export function RangeNote({ range, typed }: RangeNoteProps): JSX.Element {
  return (
    <>
      {formatRange(range, typed).map((line, index) => (
        <p key={line} class={index === 0 ? 'faint' : 'warning'}>
          {line}
        </p>
      ))}
    </>
  );
}
