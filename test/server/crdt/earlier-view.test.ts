// With CADRE_EARLIER_KNOWLEDGE, a worker treats knowledge as 0.6.0 does. Budgets and deletions work as usual.
import { z } from 'zod';
import { type AgentContext, defineTask } from '../../../src';
import { taskAccount } from '../../../src/core/budget/budget';
import { stepState } from '../../../src/core/event-log/state';
import { budgetId } from '../../../src/core/naming/names';
import { threadKey, threadWorkflowId } from '../../../src/core/thread/turn';
import type { ArtifactReference } from '../../../src/core/values/stored';
import { agent, step } from '../../support/agents';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const count = (name: unknown, { knowledge }: AgentContext) => knowledge.counter(name as string);

const clerk = agent('clerk', async (name, context) => {
  const seen = await count(name, context).value();
  count(name, context).increment(10);
  return seen;
});
const lead = agent('lead', async (name, context) => {
  count(name, context).increment();
  const clerkSaw = await context.call(clerk, name);
  return { clerkSaw, leadSaw: await count(name, context).value() };
});
const work = defineTask({
  name: 'work',
  description: 'Lets a lead and its delegate count',
  input: z.string(),
  run: (name, { call }) => call(lead, name),
});
/** Changes knowledge in a callback, and reads it in the next attempt. */
const cashier = agent('cashier', async (name, context) => {
  await context.once('charge', () => count(name, context).increment());
  const run = async (): Promise<void> => count(name, context).increment(100);
  await context.calls.run({ kind: 'tool', name: 'charge', request: null, run });
  await context.call(reader, name);
  return count(name, context).value();
});
/** Reads before and after a delegate. Only its first attempt has the variable. */
const restarted = agent('restarted', async (name, context) => {
  const before = await count(name, context).value();
  delete process.env['CADRE_EARLIER_KNOWLEDGE'];
  await context.call(reader, name);
  await context.call(clerk, name);
  return [before, await count(name, context).value()];
});
const resumed = defineTask({
  name: 'resumed',
  description: 'Counts, and then starts a lead',
  input: z.string(),
  run: async (name, { call }) => {
    await call(clerk, name);
    return call(restarted, name);
  },
});
const reader = agent('reader', (name, context) => count(name, context).value());

let turns = 0;
const counted = agent('counted', () => (turns += 1));
const writer = agent('writer', () => 'private '.repeat(100_000));

let cadre: ServerCadre;

beforeAll(async () => {
  // A worker reads some variables only at its start.
  process.env['CADRE_EARLIER_KNOWLEDGE'] = '1';
  cadre = await startServerCadre([lead, clerk, cashier, restarted, reader, counted, writer], {
    tasks: [work, resumed] as never,
  });
});
afterAll(() => {
  delete process.env['CADRE_EARLIER_KNOWLEDGE'];
  return cadre.close();
});
afterEach(() => jest.restoreAllMocks());

test.each([
  ['CADRE_EARLIER_KNOWLEDGE', '1', { clerkSaw: 0, leadSaw: 1 }],
  ['CADRE_FLAT_CALLS', '1', { clerkSaw: 0, leadSaw: 1 }],
  ['CADRE_EARLIER_KNOWLEDGE', '', { clerkSaw: 1, leadSaw: 11 }],
])('with %s=%j, a lead and its delegate read %j', async (variable, value, reads) => {
  jest.replaceProperty(process, 'env', { ...process.env, CADRE_EARLIER_KNOWLEDGE: '', [variable]: value });
  const name = `${variable}${value}`;
  expect(await (await cadre.client.start('work', name)).result()).toEqual(reads);
  const later = await cadre.client.start({
    goal: 'read',
    plan: { steps: [step('a', 'reader', { input: name })] },
  });
  expect(await later.result()).toEqual({ a: 11 });
});

test.each([
  ['1', 0],
  ['', 101],
])(
  'with CADRE_EARLIER_KNOWLEDGE=%j, a later attempt reads %j after changes in callbacks',
  async (value, read) => {
    jest.replaceProperty(process, 'env', { ...process.env, CADRE_EARLIER_KNOWLEDGE: value });
    const steps = [step('a', 'cashier', { input: `charges${value}` })];
    const task = await cadre.client.start({ goal: 'charge', plan: { steps } });
    expect(await task.result()).toEqual({ a: read });
  },
);

test('a resumed task sees its saved changes once after the variable is removed', async () => {
  jest.replaceProperty(process, 'env', { ...process.env });
  const task = await cadre.client.start('resumed', 'saved', { budget: { steps: 1 } });
  await expect(task.result()).rejects.toMatchObject({ type: 'BudgetReached' });
  const next = await task.resume({ budget: { steps: 50 } });
  expect(await next.result()).toEqual([10, 20]);
});

test('with the earlier view, a closed budget reopens with its usage', async () => {
  const thread = cadre.client.thread('chat', { agent: 'counted', budget: { steps: 1 } });
  const say = async (): Promise<unknown> => (await thread.send('hello')).result();
  await say();
  const account = taskAccount(threadWorkflowId('cadre', threadKey(cadre.server.namespace, 'cadre', 'chat')));
  // A cancellation closes an account at once.
  const workflow = cadre.client.temporal.workflow.getHandle(budgetId('cadre', account));
  await workflow.cancel();
  await workflow.result();
  await expect(say()).rejects.toMatchObject({ type: 'BudgetReached' });
  expect(turns).toBe(1);
});

test('with the earlier view, a deletion removes the large values of a task', async () => {
  const task = await cadre.client.start({ goal: 'write', plan: { steps: [step('a', 'writer')] } });
  await task.result();
  const { output } = stepState((await task.describe()).state, 'a') as { output: ArtifactReference };
  expect(Buffer.from(await cadre.client.artifacts.get(output)).includes('private')).toBe(true);
  await cadre.client.delete(task.id);
  await expect(cadre.client.artifacts.get(output)).rejects.toMatchObject({ type: 'ArtifactMissing' });
});
