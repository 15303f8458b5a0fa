/** The status filters of the task list. The server applies them, so that they cover all tasks. */
import type { TaskSummary } from '../../client/task/list-tasks';

interface TaskFilter {
  readonly label: string;
  readonly matches: (task: TaskSummary) => boolean;
  /** Present if no ended task matches. */
  readonly onlyRunning?: true;
}

export type FilterName =
  | 'all'
  | 'running'
  | 'waiting'
  | 'completed'
  | 'warnings'
  | 'failed'
  | 'undone'
  | 'cancelled'
  | 'ended'
  | 'batches';

const FAILED: readonly TaskSummary['status'][] = ['failed', 'terminated', 'timedOut'];

export const TASK_FILTERS: Readonly<Record<FilterName, TaskFilter>> = {
  all: { label: 'All', matches: () => true },
  running: { label: 'Running', matches: ({ status }) => status === 'running', onlyRunning: true },
  waiting: {
    label: 'Waiting for you',
    matches: ({ needsAttention }) => needsAttention !== undefined,
    onlyRunning: true,
  },
  completed: {
    label: 'Completed',
    matches: ({ status, undo, undone }) => status === 'completed' && !undo && !undone,
  },
  warnings: {
    label: 'With warnings',
    matches: ({ warnings, rows }) => (warnings ?? rows?.warnings) !== undefined,
  },
  failed: {
    label: 'Failed',
    matches: ({ status, rows }) => FAILED.includes(status) || (rows?.failed ?? 0) > 0,
  },
  undone: { label: 'Undone', matches: ({ undo, undone }) => (undo ?? undone) !== undefined },
  cancelled: { label: 'Cancelled', matches: ({ status }) => status === 'cancelled' },
  ended: { label: 'Finished', matches: ({ status }) => status !== 'running' },
  batches: { label: 'Batches', matches: ({ kind }) => kind === 'batch' },
};

export const FILTER_NAMES = Object.keys(TASK_FILTERS) as readonly FilterName[];
