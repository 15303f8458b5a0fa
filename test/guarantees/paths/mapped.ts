import type { TaskHandle } from '../../../src/assembly/task-handle';
import { mapBatchId } from '../../../src/core/delegation/map';
import { resumeId } from '../../../src/core/naming/names';
import { rowTaskId } from '../../../src/core/task/rows';
import type { RowOutcome } from '../team/job';
import type { PathContext, Run, Start } from './path';
import { Person } from './person';
import { followUndo, outcomeOfError } from './tasks';

/** Runs the steps as the only row of a `map`. People answer the row, and all other requests go to its task. */
export function mappedRow(context: PathContext): Start {
  const { client, cell } = context;
  return async (steps, { answers, ...options } = {}) => {
    const job = { cell, steps: [{ id: 'map', agent: 'reader', rows: [steps] }] };
    const first = await client.start('called', job, options);
    const { root } = (await first.describe()).state;
    const batch = mapBatchId({ task: 'row', atOnce: 1 }, { root, step: 'map' });
    const row = client.task(rowTaskId(batch, 1));
    const person = new Person(row, context);
    const follow = (task: TaskHandle<unknown>): Run => ({
      outcome: () => task.result().then((outcomes) => (outcomes as [RowOutcome])[0], outcomeOfError),
      cost: async () => (await task.cost()).total,
      cancel: () => task.cancel(),
      parked: (step) => person.asked(step, 'parked'),
      resolve: (step, how) => row.resolve(step, how, 'checked'),
      resume: async (budget) => follow(await task.resume({ budget })),
      undo: async () => followUndo(await task.undo(), client.task(resumeId(row.id)), context),
    });
    await person.answerAll(answers);
    return follow(first);
  };
}
