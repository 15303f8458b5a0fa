import type { ChatJob } from 'cadre/chat';
import type { ReactNode } from 'react';

interface Counts {
  total: number;
  completed: number;
  failed: number;
}

/** The progress of an open background job. */
export function Job({ job }: { job: ChatJob }): ReactNode {
  const counts = job.parts.find(({ type }) => type === 'data-map')?.data as Counts | undefined;
  const ended = counts && counts.completed + counts.failed;
  return (
    <div className="job">
      <code>{job.name}</code>
      <progress aria-label={job.name} max={counts?.total} value={ended} />
      <span>{counts ? `${ended} of ${counts.total}` : 'Starting'}</span>
    </div>
  );
}
