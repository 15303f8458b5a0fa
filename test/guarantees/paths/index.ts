import { batchRow } from './batches';
import { inProcess } from './in-process';
import type { Path } from './path';
import { delegation, namedTask, sagaFile, turn } from './tasks';

/** Calls are ordinary steps, so `npm test` runs only the rows in which the caller plays a part. */
const shortRows = ['Result', 'Reassignment', 'Failed delegate', 'Cancel', 'Pivot', 'Budget of steps'];

/** The columns of the table. */
export const PATHS = {
  run: { title: 'run', host: 'worker', shortRows, open: (context) => namedTask('called', context) },
  delegation: { title: 'delegation', host: 'worker', shortRows, open: delegation },
  planned: { title: 'planned task', host: 'worker', open: (context) => namedTask('planned', context) },
  saga: { title: 'saga file', host: 'worker', open: sagaFile },
  code: { title: 'workflow code', host: 'worker', open: (context) => namedTask('coded', context) },
  row: { title: 'batch row', host: 'worker', open: (context) => batchRow(context, { asTask: false }) },
  'row-task': {
    title: 'row as a task',
    host: 'worker',
    open: (context) => batchRow(context, { asTask: true }),
  },
  thread: { title: 'turn of a thread', host: 'worker', shortRows, open: turn },
  lambda: { title: 'Lambda function', host: 'lambda', open: (context) => namedTask('planned', context) },
  // The worker only runs the child tasks of this path.
  call: { title: 'callTask', host: 'worker', open: inProcess },
} as const satisfies Record<string, Path>;

export type PathId = keyof typeof PATHS;
export const PATH_IDS = Object.keys(PATHS) as PathId[];
