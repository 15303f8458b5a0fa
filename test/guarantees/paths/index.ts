import { batchRow } from './batches';
import { inProcess } from './in-process';
import type { Path } from './path';
import { namedTask, sagaFile } from './tasks';

/** The columns of the table. */
export const PATHS = {
  planned: { title: 'planned task', host: 'worker', open: (context) => namedTask('planned', context) },
  saga: { title: 'saga file', host: 'worker', open: sagaFile },
  code: { title: 'workflow code', host: 'worker', open: (context) => namedTask('coded', context) },
  row: { title: 'batch row', host: 'worker', open: (context) => batchRow(context, { asTask: false }) },
  'row-task': {
    title: 'row as a task',
    host: 'worker',
    open: (context) => batchRow(context, { asTask: true }),
  },
  lambda: { title: 'Lambda function', host: 'lambda', open: (context) => namedTask('planned', context) },
  // The worker only runs the child tasks of this path.
  call: { title: 'callTask', host: 'worker', open: inProcess },
} as const satisfies Record<string, Path>;

export type PathId = keyof typeof PATHS;
export const PATH_IDS = Object.keys(PATHS) as PathId[];
