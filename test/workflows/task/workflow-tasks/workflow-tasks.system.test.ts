// Tasks in workflow code on a real server, because budgets need its updates.
import { join } from 'node:path';
import { ApplicationFailure } from '@temporalio/common';
import { WithStartWorkflowOperation } from '@temporalio/client';
import { Worker } from '@temporalio/worker';
import { z } from 'zod';
import type { CadreClient } from '../../../../src/assembly/cadre-client';
import { withSettings } from '../../../../src/core/task/workflow-settings';
import { defineAgent, defineTask, modelAgent, step } from '../../../../src/index';
import { ScriptedModel } from '../../../../src/testing';
import { bundleWorkflowCode } from '../../../../src/util/sdk-internals/sdk-bundler';
import { agent } from '../../../support/agents';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { echo, sortAll, waitForWord, yearsOf } from './workflows';

let effects: string[] = [];
let prompts: string[] = [];

const seat = z.object({ seat: z.string() });
const seats = defineAgent({
  name: 'seats',
  description: 'Holds a seat',
  input: seat,
  output: seat,
  act: (input) => input,
  compensate: (undo) => void effects.push(`release ${undo.input.seat} ${undo.output?.seat}`),
});
const broken = agent('broken', () => {
  effects.push('broken');
  throw ApplicationFailure.nonRetryable('out of order');
});
const stamper = agent('stamper', () => effects.push('stamp'));
const sorter = modelAgent({
  name: 'sorter',
  description: 'Sorts a parcel',
  model: 'openai/gpt-6-luna',
  instructions: 'Name the shelf.',
  input: z.object({ parcel: z.number() }),
});

const tasks = [
  defineTask({
    name: 'price',
    description: 'Returns its arguments',
    input: z.object({
      amount: z.number().transform((euros) => euros * 100),
      budget: z.string().default('low'),
    }),
    workflow: echo,
  }),
  defineTask({
    name: 'sort',
    description: 'Sorts pairs of parcels',
    input: z
      .object({ pairs: z.number(), first: z.enum(['continue', 'child', 'fail', 'hold']).optional() })
      .transform(({ pairs, first }) => ({ parcels: pairs * 2, first })),
    workflow: sortAll,
  }),
  defineTask({
    name: 'wait',
    description: 'Waits for a signal',
    input: z.object({ hasSaga: z.boolean().default(false) }),
    workflow: waitForWord,
  }),
  defineTask({
    name: 'years',
    description: 'Reads Dates',
    input: z.object({
      days: z.array(z.iso.date().transform((text) => new Date(text))),
      tags: z
        .array(z.string())
        .transform((tags) => new Set(tags))
        .optional(),
    }),
    workflow: yearsOf,
  }),
  defineTask({
    name: 'stamp',
    description: 'Stamps twice',
    input: z.object({ ask: z.boolean() }),
    plan: ({ ask }) => step(stamper, {}, { needs: [step(stamper, {})], ...(ask ? { approval: true } : {}) }),
  }),
];
const REACHED = { type: 'BudgetReached' };

let cadre: ServerCadre;
let client: CadreClient;
let model: ScriptedModel;

beforeAll(async () => {
  model = await ScriptedModel.start((request) => `shelf ${prompts.push(JSON.stringify(request))}`, {
    strict: true,
  });
  Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any' });
  cadre = await startServerCadre([seats, broken, stamper, sorter], {
    tasks,
    workflowsPath: join(__dirname, 'workflows.ts'),
  });
  ({ client } = cadre);
});

beforeEach(() => {
  effects = [];
  prompts = [];
});

afterAll(async () => {
  await cadre.close();
  await model.close();
});

test('the schema parses the input once, and the code gets no other argument', async () => {
  const parsed = { amount: 1200, budget: 'low' };
  const options = { budget: { calls: 1 } };
  for (const task of [
    await client.start('price', { amount: 12 }, options),
    await client.startWorkflow('echo', { amount: 12 }, options),
    await client.startWorkflow('echo', parsed, { ...options, parse: false }),
  ])
    expect(await task.result()).toEqual([parsed]);
});

test.each([
  ['start', 'years'],
  ['startWorkflow', 'yearsOf'],
] as const)('%s: the code gets the Dates of its schema, also after a resume', async (method, name) => {
  const input = { days: ['2031-05-04'] };
  expect(await (await client[method](name, input)).result()).toEqual([2031]);
  const task = await client[method](name, input, { budget: { calls: 1 } });
  await expect(task.result()).rejects.toMatchObject(REACHED);
  expect(await (await task.resume({ budget: { calls: 2 } })).result()).toEqual([2031]);
  await expect((await client[method](name, { ...input, tags: ['a'] })).result()).rejects.toMatchObject({
    type: 'InputInvalid',
    message: expect.stringContaining('`input.tags`, got an object of the class Set'),
  });
});

test('a parsed input keeps its Dates', async () => {
  const task = await client.startWorkflow('yearsOf', { days: [new Date('2031-05-04')] }, { parse: false });
  expect(await task.result()).toEqual([2031]);
});

test('startWorkflow passes an input that the schema rejects unchanged', async () => {
  expect(await (await client.startWorkflow('echo', 'free')).result()).toEqual(['free']);
});

test.each([
  ['start', 'sort'],
  ['startWorkflow', 'sortAll'],
] as const)(
  '%s: a budget stops the code, and a larger one continues it without repeating a step',
  async (method, name) => {
    const task = await client[method](name, { pairs: 2, first: 'fail' }, { budget: { calls: 2 } });
    await expect(task.result()).rejects.toMatchObject(REACHED);
    expect(prompts).toHaveLength(2);
    expect((await task.cost()).total.calls).toBe(2);
    const { state } = await task.describe();
    expect(await client.temporal.workflow.getHandle(task.id).query('state')).toMatchObject({ state });
    await expect((await task.resume({ budget: { calls: 3 } })).result()).rejects.toMatchObject(REACHED);
    expect(prompts).toHaveLength(3);
    const resumed = await task.resume({ budget: { calls: 4 } });
    expect(await resumed.result()).toBe(4);
    expect(prompts).toHaveLength(4);
    expect(effects).toEqual(['broken']);
    expect((await resumed.cost()).total.calls).toBe(4);
    expect(prompts.join()).not.toContain('pairs');
  },
);

test.each([{ tokens: 1 }, { money: 0 }, { steps: 0 }])(
  'the limit %j holds after a continue-as-new',
  async (budget) => {
    const task = await client.start('sort', { pairs: 1, first: 'continue' }, { budget });
    await expect(task.result()).rejects.toMatchObject(REACHED);
    expect(prompts).toEqual([]);
  },
);

test('a child workflow uses the budget of its parent, and a resume does not start it again', async () => {
  const input = { pairs: 1, first: 'child' };
  await expect((await client.start('sort', input, { budget: { depth: 0 } })).result()).rejects.toMatchObject(
    REACHED,
  );
  const task = await client.start('sort', input, { budget: { calls: 3 } });
  await expect(task.result()).rejects.toMatchObject(REACHED);
  expect(prompts).toHaveLength(3);
  await expect(task.resume({ budget: { calls: 9 } })).rejects.toThrow(
    'would start its child workflows again',
  );
});

test('a task that reaches its budget is undone', async () => {
  const task = await client.start('sort', { pairs: 1, first: 'hold' }, { budget: { steps: 1 } });
  await expect(task.result()).rejects.toMatchObject(REACHED);
  expect(effects).toEqual(['release A A']);
  await expect(task.resume({ budget: { steps: 9 } })).rejects.toThrow('start a new task');
});

const stampSaga = (approval: object = {}) => ({
  name: 'stamps',
  steps: [
    { id: 'one', agent: 'stamper' },
    { id: 'two', agent: 'stamper', ...approval },
  ],
});

test.each(['task', 'saga'])('steps limits a %s of plain agents, until it is raised', async (kind) => {
  const options = { budget: { steps: 1 } };
  const task = await (kind === 'task'
    ? client.start('stamp', { ask: false }, options)
    : client.startSaga(stampSaga(), options));
  await expect(task.result()).rejects.toMatchObject(REACHED);
  expect(effects).toEqual(['stamp']);
  await (await task.resume({ budget: { steps: 2 } })).result();
  expect(effects).toEqual(['stamp', 'stamp']);
});

test('wallTime ends a plan, a saga, and code with or without a Saga', async () => {
  const options = { budget: { wallTime: 1000 } };
  for (const task of await Promise.all([
    client.start('stamp', { ask: true }, options),
    client.startSaga(stampSaga({ approval: {} }), options),
    client.start('wait', { hasSaga: true }, options),
    client.start('wait', {}, options),
  ]))
    await expect(task.result()).rejects.toMatchObject(REACHED);
});

test('a running task is listed with its account, and can be raised and cancelled', async () => {
  const task = await client.start('wait', { hasSaga: true }, { budget: { steps: 1 } });
  for await (const { type } of task.events({ follow: true })) if (type === 'stepCompleted') break;
  expect((await task.resume({ budget: { steps: 5 } })).id).toBe(task.id);
  await until(async () =>
    (await client.budgets.list()).some(
      (one) => one.task?.id === task.id && one.task.running && one.state.limits.steps === 5,
    ),
  );
  await until(async () => {
    for await (const { id, kind } of client.list()) if (id === task.id) return kind === 'workflow';
    return false;
  });
  await task.cancel();
  await expect(task.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(effects).toEqual(['release A A']);
});

test('a signal that arrives with the start by name reaches the code', async () => {
  const handle = await client.temporal.workflow.signalWithStart('task', {
    workflowId: 'early-signal',
    taskQueue: client.cadre,
    args: [{ goal: 'wait', task: 'wait', input: {} }],
    signal: 'say',
    signalArgs: ['early'],
  });
  expect(await handle.result()).toBe('early');
});

test('an update that arrives before the input is parsed reaches the code', async () => {
  const startWorkflowOperation = new WithStartWorkflowOperation('waitForWord', {
    workflowId: 'early-update',
    taskQueue: client.cadre,
    args: withSettings([{}], { unparsed: true }),
    workflowIdConflictPolicy: 'FAIL',
  });
  expect(await client.temporal.workflow.executeUpdateWithStart('ask', { startWorkflowOperation })).toBe(
    false,
  );
});

test.each([false, true])(
  'a Saga undoes the original inputs and outputs after the code has changed them (add: %s)',
  async (added) => {
    await expect((await client.startWorkflow('holdSeats', { added })).result()).rejects.toThrow('sold out');
    expect(effects).toEqual(['release C C', 'release B B', 'release A A']);
  },
);

test('the histories of the tests above replay', async () => {
  const workflowBundle = await bundleWorkflowCode({
    workflowsPath: join(__dirname, 'workflows.ts'),
    workflowInterceptorModules: [require.resolve('../../../../src/workflows/interceptors')],
  });
  let replayed = 0;
  for await (const { workflowId, error } of Worker.runReplayHistories(
    { workflowBundle },
    client.temporal.workflow.list().intoHistories(),
  )) {
    expect({ workflowId, error }).toEqual({ workflowId });
    replayed += 1;
  }
  expect(replayed).toBeGreaterThan(0);
}, 120_000);
