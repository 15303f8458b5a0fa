/** The paths that run the steps as the only row of a batch. */
import { randomUUID } from 'node:crypto';
import type { BatchHandle, BatchOptions, RowResult } from '../../../src/features/batch/client';
import { resumeId } from '../../../src/core/naming/names';
import { totalOf } from '../../../src/core/budget/usage';
import { pollServer } from '../stage/poll-server';
import type { Outcome, PathContext, Run, Start } from './path';
import { Person } from './person';
import { followUndo, outcomeOfError } from './tasks';
import { rowTaskId } from '../../../src/core/task/rows';

/** With `asTask`, the second step needs an approval. The first step then runs in the batch, and the others in a task. */
export function batchRow(context: PathContext, { asTask }: { readonly asTask: boolean }): Start {
  const { client, cell } = context;
  return async (given, { answers, ...limits } = {}) => {
    const gate = asTask ? given[1] : undefined;
    if (asTask && gate === undefined) throw new Error('Expected a scenario with two or more steps');
    const steps = given.map((step) => (step === gate ? { ...step, approval: {} } : step));
    const id = `${cell}-${randomUUID().slice(0, 8)}`;
    const options: BatchOptions = {
      id,
      task: 'row',
      rows: [{ cell, steps }],
      ...limits,
    };
    const task = client.task(rowTaskId(id, 1));
    const person = new Person(task, context);
    const begin = async (more: Pick<BatchOptions, 'budget'> = {}): Promise<Run> => {
      const batch = await client.batch({ ...options, ...more });
      // A step that a budget has stopped asks for its approval again.
      const approving = gate && person.asked(gate.id, 'approval').then(() => person.answer(gate.id, 'yes'));
      // On a busy machine, the time can be up before the row asks.
      if (limits.budget?.wallTime === undefined) await approving;
      else approving?.catch(() => undefined);
      return {
        outcome: () => outcomeOf(batch),
        cost: async () => totalOf(Object.values((await batch.status()).usage).flat()),
        cancel: async () => void (await batch.cancel({ undo: true })),
        parked: (step) => person.asked(step, 'parked'),
        resolve: (step, how) => task.resolve(step, how, 'checked'),
        resume: (budget) => begin({ budget }),
        undo: async () => followUndo(await client.task(id).undo(), client.task(resumeId(task.id)), context),
      };
    };
    const run = await begin();
    await person.answerAll(answers);
    return run;
  };
}

/** Returns the outcome of the row, and checks that the batch counts it. */
async function outcomeOf(batch: BatchHandle): Promise<Outcome> {
  const results: RowResult[] = [];
  try {
    for await (const result of batch) results.push(result);
  } catch (error) {
    return outcomeOfError(error);
  }
  expect(results).toHaveLength(1);
  const row = results[0] as RowResult;
  // The counts of a running batch can lag behind its results.
  await pollServer(async () => (await batch.status()).status !== 'running');
  const status = await batch.status();
  expect(status).toMatchObject({ completed: 0, failed: 0, [row.kind]: 1 });
  expect(totalOf(row.usage)).toEqual(totalOf(Object.values(status.usage).flat()));
  return row.kind === 'completed' ? { result: row.output } : { failed: row.failure.type };
}
