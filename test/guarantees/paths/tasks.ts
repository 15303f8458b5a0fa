/** The paths that return a `TaskHandle`. */
import { randomUUID } from 'node:crypto';
import { stringify } from 'yaml';
import type { FailureInfo } from '../../../src';
import { readSagaFile } from '../../../src/client/saga/saga-file';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { UndoResult } from '../../../src/core/saga/take-back';
import { pollServer } from '../stage/poll-server';
import type { JobStep } from '../team/job';
import type { Outcome, PathContext, Run, RunOptions, Start, UndoRun } from './path';
import { Person } from './person';

type TaskName = 'planned' | 'coded' | 'called' | 'delegated' | 'nesting';

/** Starts a task of the configuration by its name. */
export function namedTask(name: TaskName, context: PathContext): Start {
  const { client, cell } = context;
  return async (steps, { answers, ...options } = {}) =>
    follow(await client.start(name, { cell, steps }, options), context, answers);
}

/** Lets the agent `lead` call the steps. It counts as one more step in a budget. */
export function delegation(context: PathContext): Start {
  return withCaller(namedTask('delegated', { ...context, prefix: 'lead.' }));
}

/** Starts a task whose `run` calls another task with the steps. */
export function calledTask(context: PathContext): Start {
  return namedTask('nesting', { ...context, prefix: 'inner.' });
}

/** Starts a task with `queue`, and resolves when it has its place. */
export function queuedTask(context: PathContext): Start {
  const { client, cell } = context;
  return async (steps, { answers, key = randomUUID(), ...options } = {}) => {
    const task = await client.start('queued', { cell, steps, key }, options);
    for await (const { type } of task.events({ follow: true })) if (type.endsWith('queued')) break;
    return follow(task, context, answers);
  };
}

/** Sends the steps to a thread as JSON. Its agent calls them. */
export function turn(given: PathContext): Start {
  const context = { ...given, prefix: 'answer.' };
  const { client, cell } = context;
  return withCaller(async (steps, { answers, ...options } = {}) => {
    const thread = client.thread(randomUUID(), { agent: 'listener', ...options });
    // An edit reuses the id of its message, as `useChat` does.
    const id = 'message';
    const send = async (sent: readonly JobStep[], replacing = {}): Promise<Run> => {
      const task = await thread.send(JSON.stringify({ cell, steps: sent }), { id, ...replacing });
      return {
        ...(await follow(task, context, sent === steps ? answers : {})),
        cost: async () => (await thread.cost()).total,
        edit: (edited, { undo }) => send(edited, { replaces: id, undo }),
      };
    };
    return send(steps);
  });
}

function withCaller(start: Start): Start {
  return (steps, options = {}) => {
    const { budget } = options;
    return start(
      steps,
      budget?.steps === undefined ? options : { ...options, budget: { ...budget, steps: budget.steps + 1 } },
    );
  };
}

/** Writes the steps to a YAML file, and starts it. */
export function sagaFile(context: PathContext): Start {
  const { client, cell, folder } = context;
  return async (given, { answers, ...options } = {}) => {
    const steps = given.map((step, index) => {
      const previous = index === 0 ? null : { $output: given[index - 1]?.id };
      return { ...step, input: { cell, id: step.id, previous } };
    });
    const saga = await readSagaFile(folder.write(`${cell}.yaml`, stringify({ name: cell, steps })));
    const lastOutput = (outputs: Record<string, unknown>): unknown => outputs[steps.at(-1)?.id ?? ''];
    return follow(await client.startSaga(saga, options), context, answers, lastOutput);
  };
}

async function follow<Result>(
  task: TaskHandle<Result>,
  context: PathContext,
  answers: RunOptions['answers'],
  outputOf = (result: Result): unknown => result,
): Promise<Run> {
  const person = new Person(task, context);
  await person.answerAll(answers);
  return {
    outcome: () => task.result().then((result) => ({ result: outputOf(result) }), outcomeOfError),
    cost: async () => (await task.cost()).total,
    cancel: () => task.cancel(),
    queued: () => untilQueued(task),
    parked: (step) => person.asked(step, 'parked'),
    resolve: (step, how) => task.resolve(person.idOf(step), how, 'checked'),
    resume: async (budget) => follow(await task.resume({ budget }), context, {}, outputOf),
    async undo() {
      const undo = await task.undo();
      return followUndo(undo, undo, context);
    },
  };
}

/** `asking`: the task that runs the compensations. In a batch, each row has its own. */
export function followUndo(
  undo: TaskHandle<UndoResult>,
  asking: TaskHandle<unknown>,
  context: PathContext,
): UndoRun {
  const person = new Person(asking, context);
  return {
    result: () => undo.result(),
    queued: () => untilQueued(undo),
    parked: (step) => person.asked(step, 'parked'),
    resolve: (step, how) => asking.resolve(person.idOf(step), how, 'checked'),
  };
}

function untilQueued(task: TaskHandle<unknown>): Promise<void> {
  return pollServer(async () => (await task.describe()).state.queue?.behind !== undefined);
}

/** Returns the outcome of a task that has rejected with `error`. Throws unexpected errors. */
export function outcomeOfError(error: unknown): Outcome {
  const { type, details } = error as { type?: string; details: { failed: { failure: FailureInfo } } };
  if (type === 'StepFailed') return { failed: details.failed.failure.type };
  if (type === 'BudgetReached' || type === 'Cancelled') return { stopped: type };
  throw error;
}
