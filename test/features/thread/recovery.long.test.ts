// Faults between the claim of a turn and its entry in the transcript, and turns of earlier clients.
import { z } from 'zod';
import { defineAgent, defineTeam } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { unlessNotFound } from '../../../src/client/connection/grpc-status';
import type { Thread } from '../../../src/features/thread/client/thread';
import { nextTurnWorkflowId, threadKey, turnId } from '../../../src/core/thread/turn';
import { beginEarlierTurn } from '../../../src/features/thread/worker/earlier-queue/thread-activities';
import { chatHandler } from '../../../src/entries/http';
import { TurnRecords } from '../../../src/storage/thread/thread-store';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { queueEarlierTurn } from '../../support/earlier-data';

const effects: string[] = [];
const echo = defineAgent({
  name: 'echo',
  description: 'Repeats the text',
  input: z.string(),
  output: z.string(),
  async act(text, { ask, task }) {
    for (const [index] of (text.match(/wait/g) ?? []).entries())
      await ask({ name: `go${index}`, question: 'Continue?' });
    if (text === 'stop') await cadre.client.task(task).cancel();
    effects.push(text);
    return `${text}!`;
  },
  compensate: ({ input }) => void effects.push(`undo ${input}`),
});

const LOST = Object.assign(new Error('died'), { code: 14 });

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre(defineTeam({ cadre: 'cadre', agents: [echo] }).agents ?? [], {
    settings: [
      { key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false },
      { key: 'history.transferProcessorUpdateAckInterval', value: '1s' },
      { key: 'limit.historyCount.suggestContinueAsNew', value: 50 },
    ],
  });
});
afterAll(() => cadre.close());
afterEach(() => {
  jest.restoreAllMocks();
  effects.length = 0;
});

const open = (): Thread => cadre.client.thread(expect.getState().currentTestName ?? '', { agent: 'echo' });
const read = async (thread: Thread) =>
  (await thread.messages()).map(({ text, failure }) => failure?.type ?? text);
const workflowOf = ({ id }: { id: string }) => cadre.client.temporal.workflow.getHandle(id);
const asked = (turn: TaskHandle<unknown>) =>
  until(async () => (await turn.describe()).state.phase.kind === 'awaitingAnswer');

async function approve(turn: TaskHandle<unknown>): Promise<void> {
  await asked(turn);
  await turn.answer('answer', 'yes', { hash: (await turn.question('answer')).hash });
}

async function sendAsEarlier(thread: Thread, text: string): Promise<TaskHandle<unknown>> {
  return thread.handleOf(await queueEarlierTurn(cadre.client, thread.id, text, { agent: 'echo' }));
}

test.each([
  ['a reader', (thread: Thread) => thread.messages()],
  ['the same message', (thread: Thread) => thread.send('one', { id: 'one' })],
  ['the next message', (thread: Thread) => thread.send('two', { id: 'two' })],
])('after a sender has died between its claim and the start, %s starts the turn', async (_name, touch) => {
  const thread = open();
  jest.spyOn(cadre.client.temporal.workflow, 'start').mockRejectedValueOnce(LOST);
  await expect(thread.send('one', { id: 'one' })).rejects.toThrow('died');
  await touch(thread);
  await until(() => effects.includes('one'));
  await (await thread.send('two', { id: 'two' })).result();
  expect([await read(thread), effects]).toEqual([
    ['one', 'one!', 'two', 'two!'],
    ['one', 'two'],
  ]);
});

test.each(['start', 'signalWithStart'] as const)(
  'a message whose %s is refused never runs, and is refused again',
  async (call) => {
    const thread = open();
    const ahead = call === 'start' ? undefined : await thread.send('wait');
    jest.spyOn(cadre.client.temporal.workflow, call).mockRejectedValueOnce(new Error('Over quota'));
    for (const _try of [1, 2]) await expect(thread.send('one', { id: 'one' })).rejects.toThrow('Over quota');
    if (ahead) await approve(ahead);
    await (await thread.send('two')).result();
    expect([...effects, ...(await read(thread))]).not.toContain('one');
  },
);

test('a message that has begun before its start is refused counts as accepted', async () => {
  const thread = open();
  jest.spyOn(cadre.client.temporal.workflow, 'start').mockImplementationOnce(async () => {
    await until(async () => (await read(thread)).includes('one!'));
    throw new Error('Over quota');
  });
  expect(await (await thread.send('one')).result()).toBe('one!');
});

function post(client: CadreClient, onError: (error: unknown) => void): Promise<Response> {
  const chat = chatHandler({
    client: () => client,
    authorize: () => ({ thread: open().id, agent: 'echo' }),
    onError,
  });
  const body = JSON.stringify({
    id: 'chat',
    messages: [{ id: 'one', role: 'user', parts: [{ type: 'text', text: 'one' }] }],
  });
  return chat(
    new Request('http://host/api/chat', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    }),
  );
}

test("a page's message is accepted and answered if its start fails in an outage", async () => {
  const onError = jest.fn();
  jest.spyOn(cadre.client.temporal.workflow, 'start').mockRejectedValueOnce(LOST);
  expect(await (await post(cadre.client, onError)).text()).toContain('one!');
  expect(onError.mock.calls).toEqual([[LOST]]);
});

test("a page's message is accepted without a worker, and onError names the team", async () => {
  const { temporal, artifacts } = cadre.client;
  const errors: unknown[] = [];
  const response = await post(new CadreClient(temporal, { artifacts, cadre: 'idle' }), (error) =>
    errors.push(error),
  );
  expect(response.status).toBe(200);
  await until(() => errors.length > 0);
  expect(errors).toMatchObject([{ type: 'NoWorker', message: expect.stringContaining('team "idle"') }]);
  await response.body?.cancel();
});

test('a terminated turn enters the transcript', async () => {
  const thread = open();
  const turn = await thread.send('wait');
  await asked(turn);
  await workflowOf(turn).terminate();
  await expect(turn.result()).rejects.toMatchObject({ type: 'Terminated' });
  expect([await read(thread), await thread.openTurns()]).toEqual([['wait', 'Terminated'], []]);
});

test('the turn behind a terminated one starts without any client', async () => {
  const thread = open();
  const turn = await thread.send('wait');
  await thread.send('next');
  // Otherwise the first check may already find the terminated turn.
  const id = nextTurnWorkflowId('cadre', threadKey(cadre.server.namespace, 'cadre', thread.id));
  await until(async () =>
    Boolean((await workflowOf({ id }).fetchHistory()).events?.at(-1)?.timerStartedEventAttributes),
  );
  await workflowOf(turn).terminate();
  await until(() => effects.includes('next'));
  expect((await read(thread)).slice(0, 3)).toEqual(['wait', 'Terminated', 'next']);
});

test('a turn whose history is gone does not run again', async () => {
  const thread = open();
  const turn = await thread.send('wait');
  await asked(turn);
  const request = { namespace: cadre.server.namespace, workflowExecution: { workflowId: turn.id } };
  await cadre.client.temporal.workflowService.deleteWorkflowExecution(request);
  await until(async () => (await workflowOf(turn).describe().catch(unlessNotFound)) === undefined);
  await (await thread.send('next')).result();
  expect(await read(thread)).toEqual(['wait', 'Terminated', 'next', 'next!']);
});

test('a cancellation during the end of a turn undoes nothing that the transcript has', async () => {
  const { artifacts } = cadre.client;
  const record = artifacts.record.bind(artifacts);
  jest.spyOn(artifacts, 'record').mockImplementation(async (name, content) => {
    const [, id] = /^turns\/(.+)\/end$/.exec(name) ?? [];
    if (id !== undefined) await workflowOf({ id }).cancel();
    return record(name, content);
  });
  const thread = open();
  expect(await (await thread.send('one')).result()).toBe('one!');
  expect([await read(thread), effects]).toEqual([['one', 'one!'], ['one']]);
});

test('a cancellation just before the answer undoes the turn', async () => {
  const thread = open();
  await expect((await thread.send('stop')).result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect([await read(thread), effects]).toEqual([
    ['stop', 'Cancelled'],
    ['stop', 'undo stop'],
  ]);
});

test('a turn that has continued as new writes its own entry', async () => {
  const turn = await open().send('wait'.repeat(5));
  const recorded = jest.spyOn(cadre.client.artifacts, 'record');
  for (let count = 0; count < 5; count += 1) await approve(turn);
  await workflowOf(turn).result();
  const { events } = await workflowOf(turn).fetchHistory();
  expect(events?.[0]?.workflowExecutionStartedEventAttributes?.continuedExecutionRunId).toBeTruthy();
  expect(recorded).toHaveBeenCalledWith(`turns/${turn.id}/end`, expect.anything());
});

test('only one of several senders gets a thread that must be idle', async () => {
  const thread = open();
  const sent = await Promise.allSettled([1, 2, 3, 4].map(() => thread.submit({ text: 'wait', despite: [] })));
  expect(sent.filter(({ status }) => status === 'rejected')).toMatchObject(
    Array.from({ length: 3 }, () => ({ reason: { type: 'MessageRefused' } })),
  );
  expect(await read(thread)).toEqual(['wait']);
});

test.each([0, 1])(
  'the turns of earlier and new clients keep their order, with the earlier ones from %i',
  async (from) => {
    const thread = open();
    const texts = ['wait', 'b', 'c', 'd', 'e'];
    const turns = [];
    for (const [index, text] of texts.entries())
      turns.push(await (index % 2 === from ? sendAsEarlier(thread, text) : thread.send(text, { id: text })));
    await Promise.all(['b', 'c'].map((text) => thread.send(text, { id: text })));
    for (const text of ['b', 'c']) await sendAsEarlier(thread, text);
    await approve(turns[0] as TaskHandle<string>);
    await turns.at(-1)?.result();
    expect([effects, await read(thread)]).toEqual([texts, texts.flatMap((text) => [text, `${text}!`])]);
  },
);

test('without a worker, many reads of a turn that has no task send one signal', async () => {
  const client = new CadreClient(cadre.client.temporal, { cadre: 'idle', artifacts: cadre.client.artifacts });
  const { temporal } = client;
  const thread = client.thread('read', { agent: 'echo' });
  jest.spyOn(temporal.workflow, 'start').mockRejectedValueOnce(LOST);
  await expect(thread.send('one')).rejects.toThrow('died');
  const signals = jest.spyOn(temporal.workflow, 'signalWithStart');
  for (let count = 0; count < 3; count += 1) expect(await read(thread)).toEqual(['one']);
  expect(signals).toHaveBeenCalledTimes(1);
});

test('a turn that the memo of `cadreThread` lacks waits', async () => {
  const { temporal, artifacts } = cadre.client;
  const request = { key: 'late', turn: turnId('late', 'one'), agent: 'echo', ended: 0 };
  await new TurnRecords(artifacts, request.turn).message.write({ id: 'one', text: 'one', files: [], at: 0 });
  const dependencies = {
    temporal,
    artifacts,
    cadre: 'cadre',
    agents: new Map([['echo', echo]]),
    hasTurnHook: false,
  };
  expect(await beginEarlierTurn(request, dependencies)).toBe('waits');
});
