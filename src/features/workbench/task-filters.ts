/** The status filters of the task list. The server applies them, so that they cover all tasks. */
import type { TaskSummary } from '../../client/task/list-tasks';

interface TaskFilter {
  readonly label: string;
  readonly matches: (task: TaskSummary) => boolean;
  /** Present if no ended task matches. */
  readonly onlyRunning?: true;
}

export type FilterName = 'all' | 'running' | 'waiting' | 'failed' | 'ended' | 'batches';

const FAILED: readonly TaskSummary['status'][] = ['failed', 'terminated', 'timedOut'];

export const TASK_FILTERS: Readonly<Record<FilterName, TaskFilter>> = {
  all: { label: 'All', matches: () => true },
  running: { label: 'Running', matches: ({ status }) => status === 'running', onlyRunning: true },
  waiting: {
    label: 'Waiting for you',
    matches: ({ needsAttention }) => needsAttention !== undefined,
    onlyRunning: true,
  },
  failed: {
    label: 'Failed',
    matches: ({ status, rows }) => FAILED.includes(status) || (rows?.failed ?? 0) > 0,
  },
  ended: { label: 'Finished', matches: ({ status }) => status !== 'running' },
  batches: { label: 'Batches', matches: ({ kind }) => kind === 'batch' },
};

export const FILTER_NAMES = Object.keys(TASK_FILTERS) as readonly FilterName[];
