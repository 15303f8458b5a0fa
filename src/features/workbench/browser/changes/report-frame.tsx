import type { ComponentChildren, JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';

const INTERVAL = 2000;
/** A large report is read at most a fifth of the time. */
const REST_FACTOR = 4;

interface ReportFrameProps<Report> {
  readonly id: string;
  readonly title: string;
  readonly read: () => Promise<Report>;
  /** Returns true if no command can continue the work. */
  readonly isFinal: (report: Report) => boolean;
  readonly children: (report: Report) => ComponentChildren;
}

/** Shows a report, and keeps it current until it is final. */
export function ReportFrame<Report>({
  id,
  title,
  read,
  isFinal,
  children,
}: ReportFrameProps<Report>): JSX.Element {
  const last = useRef<{ report: Report; until: number } | undefined>(undefined);
  const refresh = async (): Promise<Report> => {
    const start = Date.now();
    if (last.current && start < last.current.until) return last.current.report;
    const report = await read();
    const now = Date.now();
    last.current = { report, until: isFinal(report) ? Infinity : now + REST_FACTOR * (now - start) };
    return report;
  };
  const { value, error } = usePolled(refresh, id, INTERVAL);
  return (
    <main class="change-report">
      <header class="head">
        <p class="trail">
          <Link to="/reports">Reports</Link> / {id}
        </p>
        <h1>{title}</h1>
      </header>
      {error !== undefined && <Failure failure={error} />}
      {value === undefined && error === undefined && <p class="faint">Reading…</p>}
      {value !== undefined && children(value)}
    </main>
  );
}
