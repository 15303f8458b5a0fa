import type { JSX } from 'preact';
import type { ThreadName } from '../../api';
import { taskPath, threadPath } from '../data/route';
import { Link } from './link';
import { parseRowId } from '../../../../core/task/rows';

interface TrailProps {
  readonly id: string;
  readonly thread?: ThreadName | undefined;
}

/** Links from a task to its list, and to its batch or thread. */
export function Trail({ id, thread }: TrailProps): JSX.Element {
  if (thread !== undefined) {
    return (
      <p class="trail">
        <Link to="/threads">Threads</Link> / <Link to={threadPath(thread.key)}>{thread.id}</Link> / {id}
      </p>
    );
  }
  const of = parseRowId(id);
  return (
    <p class="trail">
      <Link to="/">Tasks</Link> /{' '}
      {of === undefined ? (
        id
      ) : (
        <>
          <Link to={taskPath(of.batch)}>{of.batch}</Link>.row-{of.row}
        </>
      )}
    </p>
  );
}
