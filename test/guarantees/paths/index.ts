import { batchRow } from './batches';
import { inProcess } from './in-process';
import { mappedRow } from './mapped';
import type { Path } from './path';
import { calledTask, delegation, namedTask, queuedTask, sagaFile, turn } from './tasks';

/** The rows that CI runs on the paths whose whole column is left to `npm run test:long`. */
const shortRows = [
  'Result',
  'Recorded call',
  'Undo',
  'Failed delegate',
  'Cancel',
  'Requested undo',
  'Pivot',
  'Question',
  'Budget of calls',
  'Undo after a crash',
];

/** The columns of the table. */
export const PATHS = {
  run: { title: 'run', host: 'worker', open: (context) => namedTask('called', context) },
  delegation: { title: 'delegation', host: 'worker', open: delegation },
  nested: {
    title: 'called task',
    host: 'worker',
    shortRows: ['Result', 'Undo', 'Cancel', 'Question', 'Budget of calls', 'Undo after a crash'],
    open: calledTask,
  },
  planned: {
    title: 'planned task',
    host: 'worker',
    shortRows,
    open: (context) => namedTask('planned', context),
  },
  saga: { title: 'saga file', host: 'worker', shortRows, open: sagaFile },
  code: { title: 'workflow code', host: 'worker', shortRows, open: (context) => namedTask('coded', context) },
  row: { title: 'batch row', host: 'worker', open: (context) => batchRow(context, { asTask: false }) },
  'row-task': {
    title: 'row as a task',
    host: 'worker',
    open: (context) => batchRow(context, { asTask: true }),
  },
  mapped: {
    title: 'mapped row',
    host: 'worker',
    shortRows: ['Result', 'Cancel', 'Question', 'Budget of calls'],
    open: mappedRow,
  },
  queued: { title: 'queued task', host: 'worker', shortRows: ['Result'], open: queuedTask },
  thread: { title: 'turn of a thread', host: 'worker', open: turn },
  lambda: {
    title: 'Lambda function',
    host: 'lambda',
    shortRows,
    open: (context) => namedTask('planned', context),
  },
  // The worker only runs the child tasks of this path.
  call: { title: 'callTask', host: 'worker', shortRows, open: inProcess },
} as const satisfies Record<string, Path>;

export type PathId = keyof typeof PATHS;
export const PATH_IDS = Object.keys(PATHS) as PathId[];
