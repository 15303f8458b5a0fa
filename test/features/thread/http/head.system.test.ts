// A message reads the head of its thread once. These tests count its requests, and give it an outdated head.
import { randomUUID } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { defineTeam, modelAgent } from '../../../../src';
import { threadKey, turnId } from '../../../../src/core/thread/turn';
import { chatHandler } from '../../../../src/entries/http';
import { TurnRecords } from '../../../../src/storage/thread/thread-store';
import { modelOfFile } from '../../../models/scripted';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';

const model = modelOfFile();
let cadre: ServerCadre;
let id: string;
beforeAll(async () => {
  const options = {
    name: 'support',
    description: 'Helps',
    model: 'openai/gpt-6-luna',
    instructions: 'Help.',
  };
  cadre = await startServerCadre([...defineTeam({ agents: [modelAgent(options)] }).agents]);
});
afterAll(() => cadre.close());
beforeEach(() => {
  id = randomUUID();
  model.becomes(({ messages }) => `Answer ${messages.filter(({ role }) => role === 'user').length}`);
});
afterEach(() => jest.restoreAllMocks());

const open = (owner = 'ada') => cadre.client.thread(id, { agent: 'support', owner });
const ask = async (text: string, owner?: string) => (await open(owner).send(text, { id: text })).result();
const readTexts = async () => (await open().messages()).map(({ text }) => text);

async function readHead() {
  const queued = await open().readIdleQueue();
  if (queued === undefined) throw new Error('The thread is busy');
  return { owner: 'ada', queued };
}

test('a message to an idle chat waits six times for requests before its task starts', async () => {
  await ask('one');
  const { artifacts, temporal } = cadre.client;
  let [rounds, describes, hasStarted] = [0, 0, false];
  let round: { results: Promise<unknown>[]; end: Promise<void> } | undefined;
  // Requests that overlap end together, as they would if the servers were far away.
  const endRound = async (results: Promise<unknown>[]) => {
    await nextTurn();
    for (const result of results) await result;
    [round, rounds] = [undefined, rounds + 1];
  };
  const track = (target: object, method: string, isOwn: (first: never) => boolean) => {
    const send = Reflect.get(target, method).bind(target);
    jest.spyOn(target as never, method as never).mockImplementation(((first: never, ...rest: unknown[]) => {
      const result = send(first, ...rest);
      if (hasStarted || !isOwn(first)) return result;
      if (method === 'describeWorkflowExecution') describes += 1;
      const results: Promise<unknown>[] = [];
      round ??= { results, end: endRound(results) };
      round.results.push(Promise.allSettled([result]));
      return round.end.then(() => result);
    }) as never);
  };
  const key = threadKey(temporal.options.namespace, cadre.client.cadre, id);
  for (const method of ['recall', 'record'])
    track(artifacts, method, (name: string) => /^(threads|turns|thread-owners)\//.test(name));
  track(temporal.workflowService, 'describeWorkflowExecution', (request) =>
    JSON.stringify(request).includes(key),
  );
  const start = temporal.workflowService.startWorkflowExecution.bind(temporal.workflowService);
  jest.spyOn(temporal.workflowService, 'startWorkflowExecution').mockImplementation((request) => {
    hasStarted = true;
    return start(request);
  });

  const handler = chatHandler({
    client: () => cadre.client,
    authorize: () => ({ thread: id, agent: 'support', owner: 'ada' }),
  });
  const messages = [{ id: 'two', role: 'user', parts: [{ type: 'text', text: 'two' }] }];
  const body = JSON.stringify({ id, trigger: 'submit-message', earlier: 2, messages });
  const headers = { 'content-type': 'application/json' };
  const response = await handler(new Request('http://app.test/api/chat', { method: 'POST', headers, body }));
  expect(await response.text()).toContain('"status":"completed"');
  expect({ rounds, describes }).toEqual({ rounds: 6, describes: 2 });
});

test('a sender with an outdated head comes after the message that it has missed', async () => {
  await ask('one');
  const head = await readHead();
  await ask('two');
  await (await open().submit({ id: 'three', text: 'three', head })).result();
  expect(await readTexts()).toEqual(['one', 'Answer 1', 'two', 'Answer 2', 'three', 'Answer 3']);
});

test('a repeated message gets its first answer, with a current head and with an outdated one', async () => {
  await ask('one');
  const outdated = await readHead();
  await ask('two');
  for (const head of [outdated, await readHead()])
    expect(await (await open().submit({ id: 'two', text: 'two', head })).result()).toBe('Answer 2');
  expect(await readTexts()).toHaveLength(4);
  expect((await readHead()).queued.last?.number).toBe(2);
});

test('a head with the owner of a deleted thread does not open the new thread of another owner', async () => {
  await ask('one', 'bob');
  const sending = open('ada').submit({ id: 'secret', text: 'secret', head: await readHead() });
  await expect(sending).rejects.toThrow('has another owner');
  const key = threadKey(cadre.client.temporal.options.namespace, cadre.client.cadre, id);
  expect(await new TurnRecords(cadre.client.artifacts, turnId(key, 'secret')).message.read()).toBeUndefined();
  expect((await open('bob').messages()).map(({ text }) => text)).toEqual(['one', 'Answer 1']);
});
