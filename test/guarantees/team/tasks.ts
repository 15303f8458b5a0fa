/** The tasks of the paths. Each turns a job into its own kind of steps. */
import { type PlannedStep, type RunContext, type Task, defineTask, step } from 'cadre';
import { z } from 'zod';
import { agentNamed, callSteps } from './agents';
import type { Job } from './job';
import { coded } from './workflows';

const input = z.custom<Job>();

function plan({ cell, steps }: Job): PlannedStep {
  let last: PlannedStep | undefined;
  for (const { agent: name, ...options } of steps) {
    last = step(agentNamed(name), { cell, id: options.id, previous: last?.output ?? null }, options);
  }
  return last as PlannedStep;
}

const row = defineTask({ name: 'row', description: 'Calls the steps of a row', input, run: callSteps });

/** Like `callSteps`, but also runs maps. */
async function runSteps({ cell, steps }: Job, { call, map }: RunContext): Promise<unknown> {
  let previous: unknown = null;
  for (const { agent: name, rows, ...options } of steps) {
    const { id } = options;
    if (rows === undefined) previous = await call(agentNamed(name), { cell, id, previous }, options);
    else {
      const jobs = rows.map((own) => ({ cell, steps: own }));
      previous = await call(agentNamed(name), (await map(row, jobs, { id, atOnce: 1 })).rows);
    }
  }
  return previous;
}

const called = defineTask({
  name: 'called',
  description: 'Calls the steps from a function',
  input,
  run: runSteps,
});

export const errand = defineTask({
  name: 'errand',
  description: 'Calls the steps in a background job',
  // A model needs a JSON schema, which `z.custom` lacks.
  input: z.object({ cell: z.string(), steps: z.array(z.any()).readonly() }),
  run: runSteps,
});

export const tasks: readonly Task<Job>[] = [
  errand,
  row,
  called,
  defineTask({ name: 'planned', description: 'Runs the steps as a plan', input, plan }),
  defineTask({
    name: 'queued',
    description: 'Calls the steps in the turn of its key',
    input,
    queue: ({ cell, key }) => `${cell}/${key}`,
    run: runSteps,
  }),
  defineTask({
    name: 'nesting',
    description: 'Calls a task that calls the steps',
    input,
    run: (job, { call }) => call(called, job, { id: 'inner' }),
  }),
  defineTask({
    name: 'delegated',
    description: 'Lets an agent call the steps',
    input,
    run: (job, { call }) => call(agentNamed('lead'), job, { id: 'lead' }),
  }),
];

/** Needs a team with `workflows`. */
export const codedTask = defineTask({
  name: 'coded',
  description: 'Runs the steps in workflow code',
  input,
  workflow: coded,
});
