// The ends of jobs in their thread, with a real server, a worker and the AI SDK's chat.
import { Worker } from '@temporalio/worker';
import { z } from 'zod';
import { defineAgent, defineTeam, modelAgent } from '../../../src';
import { NoticeDelivery } from '../../../src/features/thread/worker/deliver-notices';
import { CadreError } from '../../../src/core/errors/failures';
import type { ThreadMessage } from '../../../src/core/thread/message';
import { nextTurnWorkflowId, threadKey } from '../../../src/core/thread/turn';
import { type ChatHandler, chatHandler } from '../../../src/entries/http';
import type { ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { Claims } from '../../../src/storage/thread/claims';
import { pollUntil } from '../../../src/util/waiting';
import { PREBUILT_BUNDLE } from '../../../src/workers/build-id';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { BrowserChat } from '../thread/http/browser-chat';

const model = modelOfFile();
const ends = new Map<string, 'result' | 'failure'>();
const input = z.object({ chat: z.string() });
const research = defineAgent({
  name: 'research',
  description: 'For tests',
  input,
  output: z.string(),
  policy: { heartbeatTimeout: '2s' },
  async act({ chat }, { signal }) {
    await pollUntil(() => ends.has(chat), { interval: 20, signal });
    if (ends.get(chat) === 'failure') throw new CadreError('AgentInputInvalid', 'No such company');
    return '42 companies';
  },
});
const write = jest.fn(() => 'done');
const tool = { description: 'For tests', input, trusted: true, run: write };
const assistant = modelAgent({
  name: 'assistant',
  description: 'For tests',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
  agents: [{ agent: research, background: true }],
  tools: { mail: tool, pay: { ...tool, approval: true } },
});

let cadre: ServerCadre;
let handler: ChatHandler;
let id: string;
let chats = 0;
let onNotice: ScriptedReply;

const call = (...names: string[]): ScriptedReply => ({
  kind: 'answer',
  toolCalls: names.map((name) => ({ name, input: { chat: id } })),
});
function reply({ messages }: ScriptedRequest): ScriptedReply {
  const { role, text = '' } = messages.at(-1) ?? {};
  if (role !== 'user') return 'Done.';
  if (text.startsWith('[Notice')) return onNotice;
  return /^(research|pay)/.test(text) ? call(...text.split(' ')) : 'Hello.';
}

beforeAll(async () => {
  const settings = [{ key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false, why: 'speed' }];
  cadre = await startServerCadre(defineTeam({ agents: [assistant] }).agents, { settings });
  handler = chatHandler({
    client: () => cadre.client,
    authorize: () => ({ thread: id, agent: 'assistant', approver: 'ada', approvesAfterUntrusted: true }),
  });
});
afterEach(() => jest.restoreAllMocks());
afterAll(() => cadre.close());
beforeEach(() => {
  id = `chat-${chats++}`;
  onNotice = 'It has ended.';
  write.mockClear();
  model.becomes(reply);
});

const thread = () => cadre.client.thread(id, { agent: 'assistant' });
const workflow = (name: string) => cadre.client.temporal.workflow.getHandle(name);
const send = async (text: string, options = {}) =>
  (await thread().send(text, { id: text, ...options })).result();
const outline = async () => (await thread().messages()).map(({ notice, text }) => notice?.status ?? text);
const lastPrompt = () => (model.calls.at(-1)?.request.messages ?? []).map(({ text }) => text).join('\n');
const untilAsked = () => until(async () => (await thread().findWaitingTurn()) !== undefined);
const untilOpen = (count: number) => until(async () => (await thread().openTurns()).length === count);
const stop = () => handler(new Request(`http://chat.test/api/chat/${id}/stream`, { method: 'DELETE' }));

async function startJob(): Promise<string> {
  await send('research');
  return (await thread().jobs())[0]?.id ?? '';
}
/** Returns the notices once the thread has stopped watching and is idle. */
async function settle(): Promise<ThreadMessage[]> {
  await workflow(nextTurnWorkflowId('cadre', threadKey(cadre.server.namespace, 'cadre', id))).result();
  await untilOpen(0);
  return (await thread().messages()).filter(({ notice }) => notice);
}
/** Ends a job while a turn waits for an approval. */
async function queueNotice(text = 'pay'): Promise<BrowserChat> {
  if (text === 'pay') await startJob();
  const chat = new BrowserChat(handler, { id });
  await chat.sendMessage({ text });
  ends.set(id, 'result');
  await untilOpen(2);
  return chat;
}

test('a result is one answer with a notice, and the job replays under another id', async () => {
  const job = await startJob();
  ends.set(id, 'result');
  expect(await settle()).toMatchObject([
    { role: 'assistant', text: 'It has ended.', notice: { job, name: 'research', result: '42 companies' } },
  ]);
  expect(await outline()).toEqual(['research', 'Done.', 'completed']);
  expect(lastPrompt()).toMatch(/from="job research">\n42 companies/);
  const workflowBundle = { codePath: PREBUILT_BUNDLE };
  await Worker.runReplayHistory({ workflowBundle }, await workflow(job).fetchHistory(), 'other');
});

test('a reached budget has a notice, and so has the resume with a larger one', async () => {
  ends.set(id, 'result');
  await (
    await cadre.client.thread(id, { agent: 'assistant', budget: { steps: 2 } }).send('research')
  ).result();
  const failure = { type: 'BudgetReached' };
  const notices = await settle();
  expect(notices).toMatchObject([{ failure, notice: { failure } }]);
  await expect(
    cadre.client.task(notices[0]?.notice?.job ?? '').resume({ budget: { steps: 10 } }),
  ).rejects.toThrow('send that thread a message');
  await (await cadre.client.thread(id, { agent: 'assistant', budget: { steps: 10 } }).send('hi')).result();
  await (await cadre.client.task(notices[0]?.notice?.job ?? '').resume()).result();
  await settle();
  expect(await outline()).toEqual(['research', 'Done.', 'failed', 'hi', 'Hello.', 'completed']);
});

test('a termination has a notice, although no client reads the jobs after it', async () => {
  await workflow(await startJob()).terminate();
  expect(await settle()).toMatchObject([{ notice: { status: 'terminated' } }]);
});

test('a notice leaves an approval open, and gets its answer after Stop', async () => {
  await queueNotice();
  expect(await thread().findWaitingTurn()).toBeDefined();
  expect((await stop()).status).toBe(204);
  expect(await settle()).toMatchObject([{ text: 'It has ended.' }]);
});

test('a notice stays if its turn is cancelled in the queue, and refuses no message', async () => {
  const chat = await queueNotice();
  await (await thread().openTurns())[1]?.cancel();
  await chat.sendMessage({ text: 'hi' });
  expect(chat.error).toBeUndefined();
  expect(await settle()).toMatchObject([{ failure: { type: 'Cancelled' }, notice: { status: 'completed' } }]);
  expect(lastPrompt()).toMatch(/42 companies.*hi$/s);
});

test('a queued notice is dropped if its job is taken back', async () => {
  model.becomes((request) => (request.messages.at(-1)?.role === 'tool' ? call('pay') : reply(request)));
  await queueNotice('research');
  await stop();
  expect(await settle()).toEqual([]);
});

test('a write after a notice asks, and a message of the user refuses it', async () => {
  await startJob();
  onNotice = call('mail');
  ends.set(id, 'result');
  await untilAsked();
  await new BrowserChat(handler, { id }).sendMessage({ text: 'hi' });
  expect(await outline()).toEqual(['research', 'Done.', 'completed', 'hi', 'Hello.']);
  expect(write).not.toHaveBeenCalled();
});

test('a notice survives edits once, for the user and for the model', async () => {
  const job = await startJob();
  await send('one', { replaces: 'research' });
  expect(lastPrompt()).toContain(job);
  ends.set(id, 'result');
  await settle();
  await send('two', { replaces: 'one' });
  await send('three', { replaces: 'two' });
  expect(await outline()).toEqual(['completed', 'three', 'Hello.']);
  expect(lastPrompt().match(/42 companies/g)).toHaveLength(1);
});

test('an edit with undo takes back the job and its notice', async () => {
  await startJob();
  ends.set(id, 'result');
  await settle();
  await send('hi', { replaces: 'research', undo: true });
  expect(await outline()).toEqual(['hi', 'Hello.']);
  expect(lastPrompt()).not.toContain('42 companies');
});

test('a delivery that fails after its claim adds no second notice', async () => {
  await startJob();
  jest.spyOn(Claims.prototype, 'add').mockImplementationOnce(async function (this: Claims, ...args) {
    await this.add(...args);
    throw new Error('The answer of the store is lost');
  });
  ends.set(id, 'result');
  expect(await settle()).toHaveLength(1);
  // A turn runs once even if it is queued twice, so only the claims show a duplicate.
  const claims = new Claims(cadre.client.artifacts, threadKey(cadre.server.namespace, 'cadre', id));
  expect(await claims.readLast()).toMatchObject({ number: 2 });
});

test("a deletion stops a notice's turn that waits for an approval", async () => {
  onNotice = call('pay');
  await startJob();
  ends.set(id, 'result');
  await untilAsked();
  await cadre.client.delete(id);
  expect([await outline(), write.mock.calls]).toEqual([[], []]);
});

test('a delivery that a deletion overtakes leaves no record', async () => {
  const { store } = cadre.client.task(await startJob());
  const deliver = jest.spyOn(NoticeDelivery.prototype, 'deliver');
  await new Promise((resolve, reject) => {
    jest.spyOn(Claims.prototype, 'add').mockImplementationOnce(async function (this: Claims, ...args) {
      await cadre.client.delete(id).then(resolve, reject);
      return this.add(...args);
    });
    ends.set(id, 'result');
  });
  await Promise.all(deliver.mock.results.map(({ value }) => value as Promise<boolean>));
  const left: string[] = [];
  for await (const { name } of store.listRecords?.(
    `threads/${threadKey(cadre.server.namespace, 'cadre', id)}`,
  ) ?? [])
    left.push(name);
  expect(left).toEqual([]);
  expect(await outline()).toEqual([]);
});
