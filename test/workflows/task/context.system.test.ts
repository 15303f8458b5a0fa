// Context and tenant on the paths that test/guarantees does not have.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { activityInfo } from '@temporalio/activity';
import { temporal as proto } from '@temporalio/proto';
import { z } from 'zod';
import { type Agent, defineAgent, defineTask, modelAgent, step } from '../../../src';
import type { BatchOptions } from '../../../src/features/batch/client';
import type { FileArtifactStore } from '../../../src/storage/artifact-store';
import { TestCadre } from '../../../src/testing';
import { relay } from '../../activities/tasks/context-workflows';
import { modelOfFile } from '../../models/scripted';
import { HostedCli } from '../../support/hosted-cli';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { TemporaryFolder } from '../../support/temporary-folder';
import { parseRowId } from '../../../src/core/task/rows';

const SCOPE = { context: { user: { id: 'ada' } }, tenant: 'acme' };
const SEEN = { ...SCOPE, fairnessKey: 'acme' };
const ACTIVITY_QUEUE = proto.api.enums.v1.TaskQueueType.TASK_QUEUE_TYPE_ACTIVITY;
const common = { description: 'For tests', input: z.object({}) };
const model = modelOfFile();
const voters: unknown[] = [];

const mirror: Agent<object> = defineAgent({
  ...common,
  name: 'mirror',
  output: z.unknown(),
  async act(_input, { context, tenant }) {
    // Activities inherit the key, but their info does not show it.
    const { workflowId = '', runId } = activityInfo().workflowExecution ?? {};
    const id = parseRowId(workflowId)?.batch ?? workflowId;
    const { raw } = await cadre.client.temporal.workflow.getHandle(id, runId).describe();
    return { context, tenant, fairnessKey: raw.workflowExecutionInfo?.priority?.fairnessKey };
  },
});
const voter = (name: string) =>
  defineAgent({
    ...common,
    name,
    input: z.unknown(),
    output: z.unknown(),
    act: (_input, { context, tenant }) => (
      voters.push({ context, tenant }), { choice: 'yes', reason: 'fine' }
    ),
  });
const writer = modelAgent({ ...common, name: 'writer', model: 'openai/gpt-6-luna', instructions: 'Write.' });
const look = defineTask({ ...common, name: 'look', plan: () => step(mirror, {}) });
const write = defineTask({
  ...common,
  name: 'write',
  run: async (_input, { call, context, tenant }) => {
    await call(writer, {});
    return { run: { context, tenant }, agent: await call(mirror, {}) };
  },
});
const undone: unknown[] = [];
const holder = defineAgent({
  ...common,
  name: 'holder',
  output: z.null(),
  act: () => null,
  compensate: (_step, { context, tenant }) => void undone.push({ context, tenant }),
});
const hold = defineTask({
  ...common,
  name: 'hold',
  run: (_input, { call, receive }) => call(holder, {}).then(() => receive('never')),
});
const greeter = modelAgent({
  ...common,
  name: 'greeter',
  model: 'openai/gpt-6-luna',
  instructions: (_input, { tenant }) => `You work for ${tenant}.`,
  prompt: (_input, { context }) => `Greet ${context.user.id}.`,
});
const relayed = defineTask({ ...common, name: 'relayed', workflow: relay });

let cadre: ServerCadre;
const folder = new TemporaryFolder();
let cli: HostedCli;
beforeAll(async () => {
  cadre = await startServerCadre([mirror, writer, holder, voter('one'), voter('two')], {
    tasks: [look, write, hold, relayed],
    workflowsPath: join(__dirname, '..', '..', 'activities', 'tasks', 'context-workflows.ts'),
    tenantBudget: { calls: 100 },
  });
  const CADRE_ARTIFACTS = (cadre.client.artifacts as FileArtifactStore).folder;
  cli = new HostedCli(folder, { TEMPORAL_ADDRESS: cadre.server.address, CADRE_ARTIFACTS });
  model.becomes(() => 'written');
});
afterAll(async () => {
  await cli.stop();
  await cadre.close();
  folder.remove();
});

async function outputsOf(options: Partial<BatchOptions>): Promise<unknown[]> {
  const outputs: unknown[] = [];
  for await (const row of await cadre.client.batch({ task: 'look', rows: [{}], ...options }))
    outputs.push(row.kind === 'completed' ? row.output : row);
  return outputs;
}

test('workflow code passes both values and the fairness key to its next run and its children', async () => {
  expect(await (await cadre.client.start('relayed', {}, SCOPE)).result()).toEqual(SEEN);
});

test('voters get both values', async () => {
  const vote = { agents: ['one', 'two'], choices: ['yes', 'no'], quorum: 'majority' } as const;
  const plan = { steps: [{ id: 'vote', instruction: 'Ship?', vote }] };
  await (await cadre.client.start({ goal: 'Vote', plan, ...SCOPE })).result();
  expect(voters).toEqual([SCOPE, SCOPE]);
});

test('a resumed task and a fork keep both values and the fairness key', async () => {
  const { client } = cadre;
  const task = await client.start('write', {}, { ...SCOPE, budget: { steps: 1 } });
  await expect(task.result()).rejects.toMatchObject({ type: 'BudgetReached' });
  const fork = await client.fork(task.id, { budget: { steps: 5 } });
  for (const next of [client.task(fork.id), await task.resume({ budget: { steps: 5 } })])
    expect(await next.result()).toEqual({ run: SCOPE, agent: SEEN });
});

test('the compensations of a terminated task get both values', async () => {
  const { client } = cadre;
  const task = await client.start('hold', {}, SCOPE);
  await until(async () => 'holder' in (await task.outputs()));
  await client.temporal.workflow.getHandle(task.id).terminate();
  const resumed = await client.resumeSaga(task.id);
  await Promise.allSettled([resumed.result()]);
  expect(undone).toEqual([SCOPE]);
  const { raw } = await client.temporal.workflow.getHandle(resumed.id).describe();
  expect(raw.workflowExecutionInfo?.priority?.fairnessKey).toBe('acme');
});

test('TestCadre passes both values to prompt functions, and applies tenantBudget', async () => {
  const greet = defineTask({ ...common, name: 'greet', plan: () => step(greeter, {}) });
  const team = await TestCadre.create({ agents: [greeter], tasks: [greet], tenantBudget: { calls: 1 } });
  try {
    const run = async (): Promise<unknown> => (await team.client.start('greet', {}, SCOPE)).result();
    await run();
    expect(JSON.stringify(model.calls.at(-1)?.request.body)).toMatch(/You work for acme\.[^]*Greet ada\./);
    await expect(run()).rejects.toMatchObject({ type: 'BudgetReached' });
  } finally {
    await team.close();
  }
});

test('cadre batch passes --context and --tenant', async () => {
  const args = ['batch', folder.write('flags.jsonl', '{"id":"flags"}\n'), '--task', 'look', '--no-worker'];
  const flags = ['--context', JSON.stringify(SCOPE.context), '--tenant', 'acme', '--out', 'flags.out.jsonl'];
  expect(await cli.run([...args, ...flags])).toMatchObject({ code: 0 });
  expect(readFileSync(join(folder.path, 'flags.out.jsonl'), 'utf8')).toContain(JSON.stringify(SEEN));
});

test('a batch with another context or tenant reuses no results', async () => {
  const bob = { user: { id: 'bob' } };
  const rows = folder.write('rows.jsonl', '{}\n');
  expect(await outputsOf({ rows, ...SCOPE })).toEqual([SEEN]);
  await expect(outputsOf({ rows, ...SCOPE, context: bob, retryFailed: true })).rejects.toThrow(
    'Found no earlier batch',
  );
  expect(await outputsOf({ rows, ...SCOPE, context: bob })).toEqual([{ ...SEEN, context: bob }]);
  expect(await outputsOf({ rows, tenant: 'globex' })).toEqual([
    { context: {}, tenant: 'globex', fairnessKey: 'globex' },
  ]);
  const { id, start } = await cadre.client.batch({ task: 'look', rows, ...SCOPE });
  expect(start?.kind).toBe('done');
  await expect(outputsOf({ id, rows, update: true })).rejects.toThrow(
    'exists with another context or tenant',
  );
});

test('a schedule passes both values and the fairness key', async () => {
  const { schedules, temporal } = cadre.client;
  const scheduled = (tenant: string) => [
    defineTask({
      ...common,
      name: 'look',
      run: () => null,
      schedule: { cron: '@yearly', input: {}, ...SCOPE, tenant },
    }),
  ];
  await schedules.apply(scheduled('acme'));
  const listed = async (tenant: string) => (await schedules.list(scheduled(tenant)))[0];
  expect([(await listed('acme'))?.pending, (await listed('globex'))?.pending]).toEqual([undefined, 'update']);
  await temporal.schedule.getHandle('cadre.schedule.look').trigger();
  let id: string | undefined;
  await until(async () => (id = (await listed('acme'))?.lastTask) !== undefined);
  expect(await cadre.client.task(id as string).result()).toEqual(SEEN);
});

test('costs and budgets are shown by tenant', async () => {
  const { client } = cadre;
  await (await client.start('write', {}, { tenant: 'initech' })).result();
  await (await client.start('write', {})).result();
  await outputsOf({ task: 'write', rows: [{}, {}], tenant: 'initech' });
  const calls = async (): Promise<Record<string, number>> =>
    Object.fromEntries((await client.cost({ by: 'tenant' })).costs.map((cost) => [cost.key, cost.calls]));
  await until(async () => (await calls())['initech'] === 3);
  await until(async () => ((await calls())['(none)'] ?? 0) > 0);
  expect(await calls()).toMatchObject({ '(none)': 1 });
  expect((await cli.run(['cost', '--by', 'tenant'])).stdout).toMatch(/initech +3 /);
  expect((await cli.run(['budget', 'tenant.initech'])).stdout).toMatch(/tenant "initech"[^]*calls +100 +3 /);
});

test('cadre run and cadre saga run pass --context and --tenant, and cadre show prints the tenant', async () => {
  const steps = [{ id: 'look', agent: 'mirror', instruction: 'Look', input: {} }];
  const json = JSON.stringify(SCOPE.context);
  const starts = [
    ['run', 'Look', '--plan', folder.write('plan.json', JSON.stringify({ steps })), '--context', json],
    [
      'saga',
      'run',
      folder.write('saga.json', JSON.stringify({ name: 'look', steps })),
      '--context',
      folder.write('context.json', json),
    ],
  ];
  for (const [index, args] of starts.entries()) {
    const id = `flags-${index}`;
    expect(await cli.run([...args, '--tenant', 'acme', '--id', id, '--no-worker', '--detach'])).toMatchObject(
      { code: 0 },
    );
    expect(await cadre.client.task(id).result()).toEqual({ look: SEEN });
    expect((await cli.run(['show', id])).stdout).toMatch(/tenant +acme/);
  }
});

// Older servers have neither the worker controller nor the setting.
(process.env['CADRE_TEST_CONTROLLER'] === '0' ? describe.skip : describe)('with fairness', () => {
  test("a tenant's activity does not wait for the backlog of another tenant", async () => {
    const { temporal } = cadre.client;
    const queue = { namespace: cadre.server.namespace, taskQueue: { name: 'idle' } };
    const backlog = async (): Promise<number> => {
      const request = { ...queue, taskQueueType: ACTIVITY_QUEUE, reportStats: true };
      return Number(
        (await temporal.workflowService.describeTaskQueue(request)).stats?.approximateBacklogCount,
      );
    };
    await cadre.client.startWorkflow('enqueue', { count: 8 }, { id: 'heavy', tenant: 'heavy' });
    await until(async () => (await backlog()) === 8);
    await cadre.client.startWorkflow('enqueue', { count: 1 }, { id: 'light', tenant: 'light' });
    await until(async () => (await backlog()) === 9);
    const order: unknown[] = [];
    while (!order.includes('light')) {
      const poll = () => temporal.workflowService.pollActivityTaskQueue(queue);
      order.push((await temporal.withDeadline(Date.now() + 60_000, poll)).workflowExecution?.workflowId);
    }
    expect(order.length).toBeLessThanOrEqual(3);
  });
});
