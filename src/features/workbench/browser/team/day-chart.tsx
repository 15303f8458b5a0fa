import type { JSX } from 'preact';
import type { TeamDay } from '../../list-api';

export interface Measure {
  readonly title: string;
  /** Names of the pale bar and of the solid bar in front of it. Absent if there is only one bar. */
  readonly legend?: readonly [string, string];
  /** Returns the heights of the bars, the largest first. Empty if the day has no data. */
  readonly read: (day: TeamDay) => readonly number[];
  readonly formatScale: (value: number) => string;
  readonly formatDay: (day: TeamDay) => string;
}

interface DayChartProps {
  readonly measure: Measure;
  readonly days: readonly TeamDay[];
  /** The day whose figures are shown above the bars. */
  readonly chosen: TeamDay;
  readonly onChoose: (day: string | undefined) => void;
}

/** A bar per day, on a linear scale from zero. */
export function DayChart({ measure, days, chosen, onChoose }: DayChartProps): JSX.Element {
  const { title, legend, read, formatScale, formatDay } = measure;
  const highest = Math.max(0, ...days.flatMap(read));
  return (
    <figure class={`day-chart of-${title.toLowerCase()}`}>
      <figcaption>
        <span class="faint">
          {title}, {chosen === days.at(-1) ? 'today so far' : formatDate(chosen)}
        </span>
        <strong>{formatDay(chosen)}</strong>
      </figcaption>
      <div class="day-scale" aria-hidden="true">
        <span>{formatScale(highest)}</span>
        <span>
          {legend?.map((name) => (
            <span key={name} class="day-key">
              {name}
            </span>
          ))}
        </span>
      </div>
      <div
        class="day-bars"
        role="img"
        aria-label={`${title} per day. The table below has the figures.`}
        onMouseLeave={() => onChoose(undefined)}
      >
        {days.map((day) => (
          <div key={day.day} data-chosen={day === chosen} onMouseEnter={() => onChoose(day.day)}>
            {read(day).map((value, index) => (
              <span
                key={index}
                style={{ height: value === 0 ? 0 : `max(2px, ${(100 * value) / highest}%)` }}
              />
            ))}
          </div>
        ))}
      </div>
      <div class="day-scale" aria-hidden="true">
        <span>{days[0] && formatDate(days[0])}</span>
        <span>today</span>
      </div>
    </figure>
  );
}

export function formatDate({ day }: TeamDay): string {
  return new Date(day).toLocaleDateString(undefined, { month: 'short', day: 'numeric', timeZone: 'UTC' });
}
