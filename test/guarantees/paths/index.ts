import { batchRow } from './batches';
import { inProcess } from './in-process';
import { mappedRow } from './mapped';
import type { Path } from './path';
import { calledTask, delegation, namedTask, queuedTask, sagaFile, turn } from './tasks';

/** The rows that CI runs on most paths. */
const BASICS = ['Result', 'Undo', 'Cancel', 'Question', 'Budget of calls', 'Undo after a crash'];

/** The rows that CI runs on a path that adds little to another one. */
const MINIMUM = ['Result', 'Undo', 'Budget of calls'];

/** The rows that CI runs on threads although `run` has them too. A turn has its own budget, approvals and context. */
const TURN_ROWS = [
  ...BASICS,
  'Requested undo',
  'Tool approval',
  'Refused tool call',
  'Cost',
  'Budget of tokens',
  'Budget of money',
  'Budget of steps',
  'Budget of depth',
  'Budget of time',
  'Budget of a tenant',
  'Budget after a crash',
  'Larger budget',
  'Recorded call after a crash',
  'Complete stream',
  'Context',
  'Memory',
];

/** The columns of the table. */
export const PATHS = {
  run: { title: 'run', host: 'worker', inCi: 'all', open: (context) => namedTask('called', context) },
  delegation: { title: 'delegation', host: 'worker', inCi: BASICS, open: delegation },
  nested: { title: 'called task', host: 'worker', inCi: MINIMUM, open: calledTask },
  planned: {
    title: 'planned task',
    host: 'worker',
    inCi: MINIMUM,
    open: (context) => namedTask('planned', context),
  },
  saga: { title: 'saga file', host: 'worker', inCi: BASICS, open: sagaFile },
  code: {
    title: 'workflow code',
    host: 'ownWorkflows',
    inCi: BASICS,
    open: (context) => namedTask('coded', context),
  },
  row: {
    title: 'batch row',
    host: 'worker',
    inCi: BASICS,
    open: (context) => batchRow(context, { asTask: false }),
  },
  'row-task': {
    title: 'row as a task',
    host: 'worker',
    inCi: MINIMUM,
    open: (context) => batchRow(context, { asTask: true }),
  },
  mapped: { title: 'mapped row', host: 'worker', inCi: MINIMUM, open: mappedRow },
  queued: {
    title: 'queued task',
    host: 'worker',
    inCi: ['Result', 'Queue', 'Queue after a failure'],
    open: queuedTask,
  },
  thread: { title: 'turn of a thread', host: 'worker', inCi: TURN_ROWS, open: turn },
  lambda: {
    title: 'Lambda function',
    host: 'lambda',
    inCi: BASICS,
    open: (context) => namedTask('called', context),
  },
  // The worker only runs the child tasks of this path.
  call: { title: 'callTask', host: 'worker', inCi: BASICS, open: inProcess },
  elected: {
    title: 'elected leader',
    host: 'elected',
    inCi: MINIMUM,
    open: (context) => namedTask('planned', context),
  },
} as const satisfies Record<string, Path>;

export type PathId = keyof typeof PATHS;
export const PATH_IDS = Object.keys(PATHS) as PathId[];
