import { batchRow } from './batches';
import { inProcess } from './in-process';
import { mappedRow } from './mapped';
import type { Path } from './path';
import { calledTask, delegation, namedTask, queuedTask, sagaFile, turn } from './tasks';

/** The rows that CI runs on most paths whose whole column is left to `npm run test:long`. */
const BASICS = ['Result', 'Undo', 'Cancel', 'Question', 'Budget of calls', 'Undo after a crash'];

/** The columns of the table. */
export const PATHS = {
  run: { title: 'run', host: 'worker', inCi: 'all', open: (context) => namedTask('called', context) },
  delegation: { title: 'delegation', host: 'worker', inCi: BASICS, open: delegation },
  nested: { title: 'called task', host: 'worker', inCi: BASICS, open: calledTask },
  planned: {
    title: 'planned task',
    host: 'worker',
    inCi: BASICS,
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
    inCi: BASICS,
    open: (context) => batchRow(context, { asTask: true }),
  },
  mapped: { title: 'mapped row', host: 'worker', inCi: BASICS, open: mappedRow },
  queued: {
    title: 'queued task',
    host: 'worker',
    inCi: ['Result', 'Queue', 'Queue after a failure'],
    open: queuedTask,
  },
  thread: { title: 'turn of a thread', host: 'worker', inCi: 'all', open: turn },
  lambda: {
    title: 'Lambda function',
    host: 'lambda',
    inCi: BASICS,
    open: (context) => namedTask('called', context),
  },
  // The worker only runs the child tasks of this path.
  call: { title: 'callTask', host: 'worker', inCi: BASICS, open: inProcess },
  elected: {
    title: 'defineConfig',
    host: 'elected',
    inCi: BASICS,
    open: (context) => namedTask(context.needsSharing ? 'sharing' : 'planned', context),
  },
} as const satisfies Record<string, Path>;

export type PathId = keyof typeof PATHS;
export const PATH_IDS = Object.keys(PATHS) as PathId[];
