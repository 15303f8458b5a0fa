import { z } from 'zod';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { selectTasks } from '../../../src/client/listing/select-tasks';
import type { ListOptions } from '../../../src/client/task/list-tasks';
import { ApplicationFailure, defineTask, defineTeam, modelAgent } from '../../../src/index';
import { ScriptedModel } from '../../../src/testing';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { NEW_KEY } from '../../support/encryption';
import { selected, selectedIds } from '../../support/selected';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const model = ScriptedModel.imitate('openai/gpt-6-luna', () => 'Hello');
const support = modelAgent({ name: 'support', description: 'Helps', model, instructions: 'Help.' });
const bank = agent('bank', () => 'paid');
const broken = agent('broken', () => {
  throw ApplicationFailure.nonRetryable(`No money ${'!'.repeat(500)}`);
});
const common = { description: 'A task', input: z.object({}) };
const refund = defineTask({ ...common, name: 'refund', run: (_, { call }) => call(bank, 1) });
const tasks = [
  refund,
  defineTask({
    ...common,
    name: 'ticket',
    run: async (_, { call }) => [await call(support, 'Hi'), await call(refund, {})],
  }),
  defineTask({ ...common, name: 'many', run: async (_, { map }) => (await map(refund, [{}])).completed }),
  defineTask({ ...common, name: 'fails', run: (_, { call }) => call(broken, 1) }),
  defineTask({
    ...common,
    name: 'long',
    async run(_, { call }) {
      await call(support, 'Hi');
      for (let index = 0; index < 20; index += 1) await call(bank, index);
      return null;
    },
  }),
];
let cadre: ServerCadre;
let client: CadreClient;
let turn: string;
let mapped: string;

const ids = (options: ListOptions): Promise<string[]> => selectedIds(client, options);
const spyOnHistories = () =>
  jest.spyOn(client.temporal.workflowService, 'getWorkflowExecutionHistory').mockClear();

async function runBatch(options: Parameters<CadreClient['batch']>[0]): Promise<void> {
  const { id } = await client.batch(options);
  await client.temporal.workflow.getHandle(id).result();
}

beforeAll(async () => {
  const team = defineTeam({ agents: [support, bank, broken], tasks });
  cadre = await startServerCadre(team.agents ?? [], {
    tasks: team.tasks ?? [],
    settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: 60 }],
  });
  ({ client } = cadre);
  for (const name of ['refund', 'ticket', 'many'])
    await (await client.start(name, {}, { id: name, tenant: `${name}-inc` })).result();
  await runBatch({ id: 'rows', task: 'refund', rows: [{}] });
  const steps = [
    { id: 'a', agent: 'broken', instruction: '' },
    { id: 'b', agent: 'bank', instruction: '', needs: ['a'] },
  ];
  await (await client.start({ goal: 'Fails', plan: { steps } }, { id: 'failed' }))
    .result()
    .catch(() => undefined);
  const sent = await client.thread('chat', { agent: 'support', owner: 'ada' }).send('Hi');
  await sent.result();
  turn = sent.id;
  await until(async () => (await selected(client, {})).filter(({ endedAt }) => endedAt).length === 7);
  mapped = (await ids({})).find((id) => id.startsWith('refund-')) ?? '';
});

afterAll(() => cadre.close());

test('a list without a selection has names, owners and errors, and reads no history', async () => {
  const reads = spyOnHistories();
  const all = Object.fromEntries((await selected(client, {})).map((task) => [task.id, task]));
  expect(all).toMatchObject({
    refund: { task: 'refund', tenant: 'refund-inc' },
    ticket: { task: 'ticket', agents: ['support', 'bank'] },
    rows: { task: 'refund' },
    failed: {
      agents: ['broken'],
      error: { type: 'StepFailed', message: expect.stringContaining('No money') },
    },
    [turn]: { agents: ['support'], thread: 'chat', owner: 'ada' },
  });
  expect(all['failed']?.error?.message.length).toBeLessThanOrEqual(200);
  expect(reads).not.toHaveBeenCalled();
});

test('an agent selects the tasks and batches in which it ran, and not those that only planned it', async () => {
  expect(await ids({ agent: 'bank' })).toEqual(['refund', mapped, 'rows', 'ticket']);
  expect(await ids({ agent: 'support' })).toEqual(['ticket', turn]);
  expect(await ids({ agent: 'refund' })).toEqual([]);
});

test('a name selects the task, its batches and its callers', async () => {
  expect(await ids({ task: 'refund' })).toEqual(['many', 'refund', mapped, 'rows', 'ticket']);
  expect(await ids({ task: 'caller' })).toEqual([]);
  const { value } = await selectTasks(client, client.cadre, { tenant: 'many-inc', agent: 'bank' }).next();
  expect(value).toMatchObject({ id: mapped, caller: 'many' });
});

test('all fields must match exactly, and the limit counts matches', async () => {
  expect(await ids({ tenant: 'refund-inc', limit: 1 })).toEqual(['refund']);
  expect(await ids({ agent: 'bank', limit: 2 })).toHaveLength(2);
  expect(await ids({ tenant: 'refund-inc', agent: 'support' })).toEqual([]);
  expect(await ids({ tenant: 'x" OR "a" = "a' })).toEqual([]);
  expect(await ids({ deployment: 'shop', buildId: '1' })).toEqual([]);
});

test('a range includes its ends, and no history outside it is read', async () => {
  const startedAt = (await selected(client, { task: 'ticket' }))[0]?.startedAt ?? 0;
  const reads = spyOnHistories();
  expect(await ids({ agent: 'bank', since: startedAt, until: startedAt })).toEqual(['ticket']);
  expect(reads).not.toHaveBeenCalled();
});

test('a retried batch keeps its first start', async () => {
  const options = { id: 'again', task: 'fails', rows: [{}] };
  await runBatch(options);
  const between = Date.now();
  await runBatch({ ...options, retryFailed: true });
  await until(async () => (await selected(client, {})).some(({ startedAt }) => startedAt >= between));
  expect(await ids({ since: between })).toEqual([]);
  expect(await ids({ task: 'fails', until: between })).toEqual(['again']);
});

test('a task that has continued as new keeps its start and its first agent', async () => {
  await (await client.start('long', {}, { id: 'long' })).result();
  const { startTime, runId, raw } = await client.temporal.workflow.getHandle('long').describe();
  expect(raw.workflowExecutionInfo?.firstRunId).not.toBe(runId);
  await until(async () => (await selected(client, { task: 'long' }))[0]?.status === 'completed');
  expect(await ids({ since: startTime })).toEqual([]);
  expect(await ids({ task: 'long', agent: 'support', until: startTime.getTime() - 1 })).toEqual(['long']);
});

test('a workflow that was started without the name of a task is selected by its type', async () => {
  const options = { cadre: 'own', artifacts: client.artifacts, address: cadre.server.address };
  const own = await CadreClient.connect(options);
  await own.startWorkflow('trip', {}, { id: 'trip-1' });
  await until(async () => (await selected(own, {})).length === 1);
  const found = [await selectedIds(own, { task: 'trip' }), await selectedIds(own, { task: 'refund' })];
  await own.close();
  expect(found).toEqual([['trip-1'], []]);
});

test('the labels are encrypted, and a client without the key reports the task', async () => {
  const options = { cadre: 'sealed', artifacts: client.artifacts, address: cadre.server.address };
  const sealed = await CadreClient.connect({ ...options, encryptionKeys: NEW_KEY });
  const keyless = await CadreClient.connect(options);
  await sealed.start('refund', {}, { id: 'secret', tenant: 'acme' });
  await until(async () => (await selected(sealed, { task: 'refund', tenant: 'acme' })).length === 1);
  const [task] = await selected(keyless, { tenant: 'other' });
  await Promise.all([sealed.close(), keyless.close()]);
  expect(task).toMatchObject({ id: 'secret', unreadable: { type: 'EncryptionKeyMissing' } });
  expect(task).not.toHaveProperty('tenant');
});
