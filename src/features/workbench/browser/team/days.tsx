/** Cost, failures and latency per day, as charts and as a table. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { countOf } from '../../../../core/text/count-of';
import { duration } from '../../../../format/units';
import { dollars, formatCost } from '../../../../format/usage';
import type { TeamDay, TeamDays } from '../../list-api';
import { call } from '../data/call';
import { useKept } from '../data/use-kept';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Gaps, shortenWhileLoading } from './cost-gaps';
import { DayChart, type Measure, formatDate } from './day-chart';

const INTERVAL = shortenWhileLoading(30_000);
const PERIODS = [7, 14, 30];
const NO_DATA = 'no data';

const OF_WHOLE_DAYS: readonly Measure[] = [
  {
    title: 'Cost',
    read: ({ microUsd }) => (microUsd === undefined ? [] : [microUsd]),
    formatScale: dollars,
    formatDay: ({ microUsd, unpriced, unseen = 0 }) =>
      microUsd === undefined
        ? NO_DATA
        : `${unpriced ? 'at least ' : ''}${formatCost([{ microUsd, unseen }])}`,
  },
  {
    title: 'Failures',
    read: ({ ended, failed }) => (ended === 0 ? [] : [failed]),
    formatScale: (count) => countOf(count, 'task'),
    formatDay: ({ ended, failed }) => (ended === 0 ? NO_DATA : `${failed} of ${countOf(ended, 'task')}`),
  },
  {
    title: 'Latency',
    legend: ['p95', 'median'],
    read: ({ latency }) => (latency ? [latency.p95, latency.median] : []),
    formatScale: duration,
    formatDay: ({ latency }) =>
      latency ? `median ${duration(latency.median)}, p95 ${duration(latency.p95)}` : NO_DATA,
  },
];

const MEASURES = OF_WHOLE_DAYS.map(
  (measure): Measure => ({
    ...measure,
    formatDay(day) {
      const text = measure.formatDay(day);
      if (!day.partial) return text;
      return text === NO_DATA ? 'not read' : `${text} (partial)`;
    },
  }),
);

export function Days(): JSX.Element {
  const { value, error } = usePolled<TeamDays>(() => call('days'), 'days', INTERVAL);
  const [period, setPeriod] = useKept('days', 14);
  const [pointedAt, setPointedAt] = useState<string>();
  const days = value?.days.slice(-period) ?? [];
  const chosen = days.find(({ day }) => day === pointedAt) ?? days.at(-1);
  return (
    <section class="card days" aria-label="Per day">
      <div class="filters">
        <h2>Per day</h2>
        <div role="group" aria-label="Period">
          {PERIODS.map((one) => (
            <button key={one} type="button" aria-pressed={one === period} onClick={() => setPeriod(one)}>
              {one} days
            </button>
          ))}
        </div>
      </div>
      {error !== undefined && <Failure failure={error} />}
      {value === undefined && error === undefined && <p class="faint">Reading…</p>}
      {value && chosen && (
        <>
          <div class="day-charts">
            {MEASURES.map((measure) => (
              <DayChart
                key={measure.title}
                measure={measure}
                days={days}
                chosen={chosen}
                onChoose={setPointedAt}
              />
            ))}
          </div>
          <Gaps {...value.gaps} />
          {days.some(({ unpriced }) => unpriced) && (
            <p class="warning">The cost lacks the calls of models without a price.</p>
          )}
          <p class="faint">
            Days are in UTC, and a task counts with its whole cost on the day it ended. A dotted day has no
            data. Tasks past the server's retention are missing, and batches count only in the cost.
          </p>
          <DayTable days={days} />
        </>
      )}
    </section>
  );
}

function DayTable({ days }: { readonly days: readonly TeamDay[] }): JSX.Element {
  return (
    <details>
      <summary>Table and definitions</summary>
      <p class="faint">
        A task or turn counts on the day on which it ended. The cost of running tasks counts today. Failures
        include terminated and timed-out tasks, but not cancelled ones. Latency is the duration of completed
        tasks, including waits for people. A resumed task counts once, with the outcome and duration of its
        last resume.
      </p>
      <table>
        <thead>
          <tr>
            <th scope="col">Day</th>
            {MEASURES.map(({ title }) => (
              <th key={title} scope="col">
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {days.toReversed().map((day) => (
            <tr key={day.day}>
              <th scope="row">
                <time dateTime={day.day}>{formatDate(day)}</time>
              </th>
              {MEASURES.map(({ title, formatDay }) => (
                <td key={title}>{formatDay(day)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </details>
  );
}
