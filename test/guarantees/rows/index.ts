import { BUDGETS } from './budgets';
import { CONTEXT } from './context';
import { CRASHES } from './crashes';
import { EDITS } from './edits';
import { FRAMEWORKS } from './frameworks';
import type { Guarantee } from './guarantee';
import { HOOKS } from './hooks';
import { JOBS, JOB_CRASHES } from './jobs';
import { MAPS, MAP_CRASHES } from './maps';
import { MEMORY, MEMORY_CRASHES } from './memory';
import { UNDONE_SAVES, UNDONE_SAVES_CRASHES } from './undone-saves';
import { PEOPLE } from './people';
import { QUEUES, QUEUE_CRASHES } from './queues';
import { REQUESTED_UNDO } from './requested-undo';
import { SHARING, SHARING_CRASHES } from './sharing';
import { STALLS } from './stalls';
import { STEPS } from './steps';
import { STREAMS } from './streams';
import { THROTTLES, THROTTLE_CRASHES } from './throttles';
import { TOOL_APPROVAL } from './tool-approval';
import { UNDO } from './undo';
import { WORKSPACES, WORKSPACE_CRASHES } from './workspaces';

/** The rows in which no process fails. */
export const PLAIN_ROWS: readonly Guarantee[] = [
  ...STEPS,
  ...UNDO,
  ...REQUESTED_UNDO,
  ...EDITS,
  ...PEOPLE,
  ...TOOL_APPROVAL,
  ...HOOKS,
  ...BUDGETS,
  ...FRAMEWORKS,
  ...STREAMS,
  ...CONTEXT,
  ...WORKSPACES,
  ...SHARING,
  ...MEMORY,
  ...UNDONE_SAVES,
  ...THROTTLES,
  ...MAPS,
  ...QUEUES,
  ...JOBS,
];

/** The rows that kill a worker. */
export const CRASH_ROWS: readonly Guarantee[] = [
  ...CRASHES,
  ...WORKSPACE_CRASHES,
  ...SHARING_CRASHES,
  ...MEMORY_CRASHES,
  ...UNDONE_SAVES_CRASHES,
  ...THROTTLE_CRASHES,
  ...MAP_CRASHES,
  ...QUEUE_CRASHES,
  ...JOB_CRASHES,
];

/** The rows of the table. */
export const GUARANTEES: readonly Guarantee[] = [...PLAIN_ROWS, ...CRASH_ROWS, ...STALLS];
