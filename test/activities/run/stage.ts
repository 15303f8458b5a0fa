// A team whose task runs the function of the current test, on a real server.
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import type { AgentContext } from '../../../src/activities/agent-context';
import type { AnyAgent } from '../../../src/activities/define-agent';
import type { QuestionEvent } from '../../../src/activities/hooks/hooks';
import type { RunContext } from '../../../src/activities/run/run-context';
import { type Task, defineTask } from '../../../src/activities/tasks/define-task';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { Budget } from '../../../src/core/budget/budget';
import type { TaskState } from '../../../src/core/event-log/state';
import { agent } from '../../support/agents';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

export const world = {
  /** Effects and compensations, in order. */
  log: [] as string[],
  run: (_context: RunContext): unknown => undefined,
  lead: (_input: unknown, _context: AgentContext): unknown => undefined,
  isBroken: true,
};

const compensate = ({ input }: { input: unknown }) => void world.log.push(`undo ${String(input)}`);
const effect = (input: unknown) => {
  world.log.push(String(input));
  return `${String(input)} done`;
};

export const echo = agent('echo', (input) => input);
export const safe = agent('safe', (input) => input, { trusted: true });
export const origin = agent('origin', (_input, { inputFrom }) => inputFrom, { trusted: true });
export const mail = agent('mail', effect);
export const book = agent('book', effect, { compensate });
export const hang = agent('hang', (_input, { signal }) => delay(60_000, null, { signal }), {
  compensate,
  policy: { heartbeatTimeout: 3000 },
});
export const lead = agent('lead', (input, context) => world.lead(input, context), { compensate });
export const broken = agent(
  'broken',
  () => {
    if (world.isBroken) throw ApplicationFailure.nonRetryable('sold out', 'SoldOut');
    return 'fixed';
  },
  { compensate },
);

const NO_HOOKS: { onQuestion?: (event: QuestionEvent) => void } = {};

/** Starts the team for the tests of the current `describe`. A run continues as new after `runEvents` events. */
export function useStage({
  cache = '',
  runEvents = 4000,
  agents = [] as AnyAgent[],
  tasks = [] as Task[],
  sharesKnowledge = true,
  hooks = NO_HOOKS,
} = {}) {
  const job = defineTask({
    name: 'job',
    description: 'Runs the test',
    input: z.object({}),
    sharesKnowledge,
    run: (_input, context) => world.run(context),
  });
  let cadre: ServerCadre;
  beforeAll(async () => {
    process.env['CADRE_RUN_CACHE'] = cache;
    cadre = await startServerCadre([echo, safe, origin, mail, book, hang, lead, broken, ...agents], {
      tasks: [job, ...tasks],
      ...hooks,
      settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: runEvents }],
    });
  });
  afterAll(() => cadre.close());
  beforeEach(() => void Object.assign(world, { log: [], isBroken: true }));
  const start = (run: typeof world.run, options: { budget?: Budget } = {}): Promise<TaskHandle<unknown>> => {
    world.run = run;
    return cadre.client.start<typeof job>('job', {}, options);
  };
  /** Returns the result or the error. Checks that the workflow and the log have the same state. */
  const end = async (task: TaskHandle<unknown>): Promise<unknown> => {
    const result = await task.result().catch((error: unknown) => error);
    const { state } = await cadre.client.temporal.workflow
      .getHandle(task.id)
      .query<{ state: TaskState }>('state');
    expect((await task.describe()).state).toEqual(state);
    return result;
  };
  return {
    start,
    end,
    run: async (run: typeof world.run) => end(await start(run)),
    client: () => cadre.client,
    batchId: () => `batch-${randomUUID()}`,
  };
}

/** Waits until the step has the given state. */
export async function stepIs(task: TaskHandle<unknown>, step: string, kind: string): Promise<TaskState> {
  for (let looks = 0; looks < 800; looks += 1) {
    const { state } = (await task.describe().catch(() => undefined)) ?? {};
    if (state?.steps[step]?.kind === kind) return state;
    await delay(50);
  }
  throw new Error(`The step ${step} never became ${kind}`);
}
