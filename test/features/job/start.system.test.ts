// The start, the undo and the deletion of background jobs, with a real server and a worker.
import { WorkflowClient } from '@temporalio/client';
import { z } from 'zod';
import { ApplicationFailure, defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import type { ThreadJob, ThreadOptions } from '../../../src/client';
import { JobList } from '../../../src/storage/thread/job-list';
import { takeBackJob } from '../../../src/features/job/worker/take-back-job';
import { ThreadQueue } from '../../../src/features/thread/client/thread-queue';
import { jobOfTask } from '../../../src/core/thread/job';
import type { ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { pollFor } from '../../../src/util/waiting';
import { modelOfFile } from '../../models/scripted';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { idFolder } from '../../../src/storage/owner-folder';

const model = modelOfFile();
const effects: string[] = [];
const common = { description: 'For tests', input: z.object({ what: z.string() }) };
const withModel = { description: 'For tests', model: 'openai/gpt-6-luna', instructions: 'Help.' };
const waitFor = <Value>(read: () => Promise<Value>, isFinal: (value: Value) => boolean) =>
  pollFor(read, isFinal, { interval: 50, timeLimit: 60_000 });
const booked = () => waitFor(() => Promise.resolve(effects.length), Boolean);

const book = defineAgent({
  ...common,
  name: 'book',
  output: z.unknown(),
  act({ what }, { context, tenant, inputFrom }) {
    effects.push(what);
    return { context, tenant, isTrusted: inputFrom.length === 0 };
  },
  compensate: ({ input }) => void effects.push(`cancel ${input.what}`),
});
const trip = defineTask({
  ...common,
  name: 'trip',
  async run(input, { call, receive }) {
    const result = await call(book, input);
    await receive('go');
    return result;
  },
});
const tour = defineTask({ ...common, name: 'tour', run: (input, { map }) => map(trip, [input]) });
const writer = modelAgent({ ...withModel, ...common, name: 'writer', prompt: () => 'Write.' });
const pays = { ...common, skills: ['pay'], output: z.string() };
const pay = defineAgent({ ...pays, name: 'pay', act: () => 'paid' });
const tip = defineAgent({
  ...pays,
  name: 'tip',
  act: () => Promise.reject(ApplicationFailure.nonRetryable('No coins')),
});
const desk = modelAgent({
  ...withModel,
  name: 'desk',
  prompt: (text) => String(text),
  agents: [
    ...[book, trip, tour, writer, tip].map((agent) => ({ agent, background: true })),
    { agent: pay, background: true, approval: {} },
  ],
  tools: {
    read: { ...common, effect: 'read', run: () => 'A page' },
    fail: {
      ...common,
      effect: 'read',
      run: () => booked().then(() => Promise.reject(ApplicationFailure.nonRetryable('broken'))),
    },
  },
});

const exempt = { agent: trip, background: true, allowWritesAfterUntrusted: true };
const reader = {
  ...withModel,
  prompt: (text: unknown) => String(text),
  tools: { read: { ...common, effect: 'read' as const, run: () => 'A page' } },
};
const free = modelAgent({ ...reader, name: 'free', agents: [exempt] });
const mixed = modelAgent({ ...reader, name: 'mixed', agents: [exempt, { agent: book, background: true }] });

/** Makes the calls of a message such as "do read:x trip:a,b": words in order, and lists at once. */
function reply({ messages }: ScriptedRequest): ScriptedReply {
  const index = messages.findLastIndex(({ role }) => role === 'user');
  const given = messages[index]?.text ?? '';
  const [verb, ...words] = (given.startsWith('do ') ? given : onOtherMessage).split(' ');
  if (verb !== 'do') return 'Fine.';
  const own = messages.slice(index);
  const [name = '', list] = words[own.filter(({ role }) => role === 'assistant').length]?.split(':') ?? [];
  if (list === undefined) return own.flatMap(({ role, text }) => (role === 'tool' ? text : [])).join('\n');
  const field = name === 'cancel_job' ? 'job' : 'what';
  return { kind: 'answer', toolCalls: list.split(',').map((what) => ({ name, input: { [field]: what } })) };
}

let cadre: ServerCadre;
let id: string;
let onOtherMessage: string;
let threads = 0;
beforeAll(async () => {
  const { agents, tasks } = defineTeam({ agents: [desk, free, mixed], tasks: [trip, tour] });
  const settings = [{ key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false, why: 'speed' }];
  cadre = await startServerCadre([...agents], { tasks, settings });
});
afterAll(() => cadre.close());
beforeEach(() => {
  id = `thread-${threads++}`;
  effects.length = 0;
  onOtherMessage = '';
  model.becomes(reply);
});
afterEach(() => jest.restoreAllMocks());

const thread = (options?: ThreadOptions) => cadre.client.thread(id, { agent: 'desk', ...options });
const say = async (text: string, options?: ThreadOptions) => (await thread(options).send(text)).result();

async function onlyJob(status: ThreadJob['status']) {
  const jobs = await waitFor(
    () => thread().jobs(),
    ([job]) => job?.status === status,
  );
  expect(jobs).toMatchObject([{ status }]);
  return cadre.client.task(jobs[0]?.id ?? '');
}

test('a job outlives its turn and its time limit, with the context and the tenant', async () => {
  const scope = { context: { user: { id: 'ada' } }, tenant: 'acme' };
  const answer = await say('do trip:oslo', { ...scope, budget: { wallTime: '1h' } });
  const job = await onlyJob('running');
  expect(JSON.parse(answer)).toEqual({ job: job.id });
  expect(JSON.parse(await say('do list_jobs:'))).toEqual([{ job: job.id, name: 'trip', status: 'running' }]);
  expect((await job.describe()).state.deadline).toBeUndefined();
  await job.send('go');
  expect(await job.result()).toEqual({ ...scope, isTrusted: true });
  await onlyJob('completed');
});

test('an agent that needs an approval does not take over a failed job', async () => {
  const { job } = JSON.parse(await say('do tip:waiter')) as { job: string };
  await expect(cadre.client.task(job).result()).rejects.toThrow('No coins');
});

test('a start that fails before and after its task has started makes one job', async () => {
  jest.spyOn(ThreadQueue.prototype, 'wake').mockRejectedValueOnce(new Error('Lost'));
  const { start } = WorkflowClient.prototype as unknown as { start: (...args: unknown[]) => Promise<never> };
  let starts = 0;
  jest.spyOn(WorkflowClient.prototype, 'start').mockImplementation(async function (
    this: unknown,
    type,
    options,
  ) {
    const handle = await start.call(this, type, options);
    if (jobOfTask(options.workflowId) && ++starts === 1) throw new Error('Lost');
    return handle;
  });
  const answer = await say('do book:hall');
  expect(JSON.parse(answer)).toEqual({ job: (await onlyJob('completed')).id });
  expect({ effects, starts }).toEqual({ effects: ['hall'], starts: 1 });
});

test('a job does not keep running if its undo overtakes its start', async () => {
  const { client } = cadre;
  const { start } = WorkflowClient.prototype as unknown as { start: (...args: unknown[]) => Promise<never> };
  jest.spyOn(WorkflowClient.prototype, 'start').mockImplementation(async function (
    this: unknown,
    type,
    options,
  ) {
    const key = jobOfTask(options.workflowId)?.key;
    if (key === undefined) return start.call(this, type, options);
    await takeBackJob(client, new JobList(client.artifacts, key), options.workflowId);
    const handle = await start.call(this, type, options);
    await booked();
    return handle;
  });
  const { job } = JSON.parse(await say('do trip:oslo')) as { job: string };
  expect(effects).toEqual(['oslo', 'cancel oslo']);
  expect((await client.temporal.workflow.getHandle(job).describe()).status.name).not.toBe('RUNNING');
});

test.each(['book', 'trip'])(
  'after untrusted text, the start of %s asks, and its input stays untrusted',
  async (name) => {
    const turn = await thread().send(`do read:x ${name}:hall`);
    const question = await waitFor(() => turn.question('answer').catch(() => undefined), Boolean);
    expect(await thread().jobs()).toEqual([]);
    await turn.answer('answer', 'yes', { hash: question?.hash ?? '' });
    await turn.result();
    if (name === 'trip') await (await onlyJob('running')).send('go');
    expect(await (await onlyJob('completed')).result()).toMatchObject({ isTrusted: false });
  },
);

describe('allowWritesAfterUntrusted', () => {
  test('a job starts and is cancelled without a question', async () => {
    await say('do read:x trip:hall', { agent: 'free' });
    const job = await onlyJob('running');
    expect(await say(`do cancel_job:${job.id}`, { agent: 'free' })).toContain('is requested');
    await onlyJob('cancelled');
  });

  test('the job of another agent is not cancelled', async () => {
    await say('do pay:bill');
    const job = await onlyJob('waiting');
    expect(await say(`do read:x cancel_job:${job.id}`, { agent: 'free' })).toContain('another agent');
  });

  test.each(['book', 'cancel_job'])('%s asks if only another job has the option', async (tool) => {
    const turn = await thread({ agent: 'mixed' }).send(`do read:x ${tool}:hall`);
    const question = await waitFor(() => turn.question('answer').catch(() => undefined), Boolean);
    expect(question).toMatchObject({ about: { tool } });
  });
});

test('a job with `approval` waits for a person after its turn has ended', async () => {
  await say('do pay:bill');
  const job = await onlyJob('waiting');
  await job.answer('pay', 'yes', await job.question('pay'));
  expect(await job.result()).toBe('paid');
});

test('the model cancels a job in its thread, and none in another', async () => {
  await say('do trip:oslo');
  const job = await onlyJob('running');
  await booked();
  const other = await cadre.client.thread('other', { agent: 'desk' }).send(`do cancel_job:${job.id}`);
  expect(await other.result()).toContain('a job of this conversation');
  expect(await say(`do cancel_job:${job.id}`)).toContain('cancellation is requested');
  await onlyJob('cancelled');
  expect(effects).toEqual(['oslo', 'cancel oslo']);
});

test('a failing turn ends only after its running job is undone', async () => {
  await expect(say('do trip:oslo fail:x')).rejects.toThrow('broken');
  expect(effects).toEqual(['oslo', 'cancel oslo']);
  await onlyJob('undone');
});

test.each(['completed', 'terminated'] as const)('the undo of a turn undoes its %s job', async (status) => {
  const turn = await thread().send('do trip:oslo');
  await turn.result();
  const job = await onlyJob('running');
  await waitFor(
    () => job.outputs(),
    (outputs) => Object.keys(outputs).length > 0,
  );
  await (status === 'completed'
    ? job.send('go')
    : cadre.client.temporal.workflow.getHandle(job.id).terminate());
  await onlyJob(status);
  await (await turn.undo()).result();
  expect(effects).toEqual(['oslo', 'cancel oslo']);
  await onlyJob('undone');
});

test("a job counts in the thread's cost, and in a budget that is given later", async () => {
  await say('do writer:poem');
  const job = await onlyJob('completed');
  await noticeAnswered();
  const { agents, total } = await thread().cost();
  expect(agents).toContainEqual(expect.objectContaining({ key: 'writer', calls: 1 }));
  expect(total.calls).toBe(4);
  const list = new JobList(cadre.client.artifacts, jobOfTask(job.id)?.key ?? '');
  expect(await list.usage(job.id).read()).toHaveProperty('writer');
  await expect(say('Hello', { budget: { calls: 4 } })).rejects.toMatchObject({ type: 'BudgetReached' });
});

async function noticeAnswered() {
  await waitFor(
    () => thread().cost(),
    ({ turns }) => turns === 2,
  );
  return (await thread().messages()).at(-1);
}

test('the answer to a notice starts no job, and asks no person', async () => {
  onOtherMessage = 'do book:again';
  await say('do book:hall');
  expect(JSON.stringify(await noticeAnswered())).toContain('the answer to a notice starts no jobs');
  await onlyJob('completed');
});

test('outside a thread, the call fails with the advice to use `call`', async () => {
  const steps = [{ id: 'a', agent: 'desk', instruction: '', input: 'do book:hall' }];
  const task = await cadre.client.start({ goal: 'Book', plan: { steps } });
  await expect(task.result()).rejects.toThrow('outside a thread. Use `call`');
  expect(effects).toEqual([]);
});

test.each([
  ['onFailure', 'return'],
  ['approval', true],
])('a job with `%s: %s` is refused when its agent is defined', (option, value) => {
  const agents = [{ agent: book, background: true, [option]: value }];
  expect(() => modelAgent({ ...withModel, name: 'other', agents })).toThrow(`agents[0].${option}`);
});

test('of twelve starts at once, ten run', async () => {
  const answer = await say('do pay:a,b,c,d,e,f,g,h,i,j,k,l');
  expect(answer.match(/limit of 10 open jobs/g)).toHaveLength(1);
  expect(answer).toContain('before it did not complete');
  expect(await thread().jobs()).toHaveLength(10);
});

test('prune keeps a thread with an open job, and its deletion stops and removes the job with its map', async () => {
  const { client } = cadre;
  await say('do tour:oslo');
  const job = await onlyJob('running');
  await booked();
  await expect(client.delete(job.id)).rejects.toThrow('is a job. Delete its thread');
  const { refused, deletions } = await client.prune({ olderThan: 0 });
  expect(refused).toContainEqual({ id, reason: `${job.id} has not ended` });
  expect(deletions.filter((one) => jobOfTask(one.id))).toEqual([]);
  await client.delete(id);
  expect(effects).toEqual(['oslo', 'cancel oslo']);
  await expect(job.describe()).rejects.toMatchObject({ type: 'TaskNotFound' });
  expect([await thread().jobs(), await thread().messages()]).toEqual([[], []]);
  const left: string[] = [];
  for await (const { name } of client.artifacts.listRecords?.(idFolder(job.id)) ?? []) left.push(name);
  expect(left).toEqual([]);
});
