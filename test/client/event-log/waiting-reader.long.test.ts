// Readers and senders at the server's limit of waiting reads. The places are taken by plain reads of the SDK.
import { Client, Connection } from '@temporalio/client';
import { z } from 'zod';
import { defineAgent, defineTask } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { orLostServer } from '../../../src/client/connection/lost-server';
import { isOverLimit, withFallback } from '../../../src/client/connection/server-limits';
import { until } from '../../support/cli';
import { Gates } from '../../support/gates';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/** The limit also applies to the polls of the worker, which are counted separately. */
const PLACES = 40;
const gates = new Gates();
const fields = { description: 'Repeats the text', input: z.string() };
const echo = defineAgent({
  ...fields,
  name: 'echo',
  output: z.string(),
  async act(text) {
    if (text.startsWith('hold')) await gates.pass(text);
    return text;
  },
});
const twice = defineTask({
  ...fields,
  name: 'twice',
  run: async (text, { call }) => `${await call(echo, `${text} 1`)}, ${await call(echo, `${text} 2`)}`,
});

let cadre: ServerCadre;
beforeAll(async () => {
  const settings = [{ key: 'frontend.namespaceCount', value: PLACES }];
  cadre = await startServerCadre([echo], { tasks: [twice], settings });
});
afterAll(() => (gates.openAll(), cadre.close()));

/** Takes all places. Returns a refusal of the server, and a function that frees the places. */
async function takePlaces(): Promise<{ refusal: unknown; free: () => Promise<unknown> }> {
  const { temporal } = cadre.client;
  const idle = await temporal.workflow.start('idle', { workflowId: 'idle', taskQueue: 'no-worker' });
  let refusal: unknown;
  const hold = async (): Promise<void> => {
    const error: unknown = await withFallback(() => idle.result()).catch((caught: unknown) => caught);
    if (!isOverLimit(error)) return;
    refusal = error;
    await idle.result().catch(() => undefined);
  };
  const holders = Array.from({ length: PLACES + 5 }, hold);
  await until(() => refusal !== undefined);
  return { refusal, free: () => idle.terminate().then(() => Promise.all(holders)) };
}

test('results, followers and messages arrive while other readers hold all places', async () => {
  const { refusal, free } = await takePlaces();
  const task = await cadre.client.start('twice', 'hold a');
  const result = task.result();
  const numbers: number[] = [];
  for await (const event of task.events({ follow: true })) {
    numbers.push(event.number);
    if (event.type === 'stepCompleted') gates.open('hold a 2');
    else gates.open('hold a 1');
  }
  expect(await result).toBe('hold a 1, hold a 2');
  const all: number[] = [];
  for await (const { number } of task.events()) all.push(number);
  expect(numbers).toEqual(all);

  const turn = await cadre.client.thread('full', { agent: 'echo' }).send('hello');
  expect(await turn.result()).toBe('hello');

  expect(orLostServer(refusal)).toMatchObject({
    type: 'ServerUnreachable',
    message: expect.stringContaining('frontend.namespaceCount'),
  });
  await free();
});

test('a follower gets each event once if it loses its place and gets another one', async () => {
  const task = await cadre.client.start('twice', 'hold b');
  const events = task.events({ follow: true });
  const numbers = [(await events.next()).value?.number];
  const { free } = await takePlaces();
  gates.open('hold b 1');
  let isFull = true;
  for await (const event of events) {
    numbers.push(event.number);
    if (event.type !== 'stepCompleted' || !isFull) continue;
    isFull = false;
    await free();
    gates.open('hold b 2');
  }
  const all: number[] = [];
  for await (const { number } of task.events()) all.push(number);
  expect(numbers).toEqual(all);
});

test('a message is accepted on a connection that repeats refused reads for longer than `send` waits', async () => {
  const { free } = await takePlaces();
  const connection = await Connection.connect({ address: cadre.server.address });
  const client = new CadreClient(new Client({ connection }), { artifacts: cadre.client.artifacts });
  const reads = jest.spyOn(connection.workflowService, 'getWorkflowExecutionHistory');
  const turn = await client.thread('own connection', { agent: 'echo' }).send('hello');
  await free();
  expect(await turn.result()).toBe('hello');
  // The SDK throws from a timer if it repeats a call on a closed connection.
  await Promise.allSettled(reads.mock.results.map(({ value }): unknown => value));
  await connection.close();
});

test('a result arrives on the connection of a worker', async () => {
  const { free } = await takePlaces();
  const temporal = new Client({ connection: cadre.connection });
  const task = await new CadreClient(temporal, { artifacts: cadre.client.artifacts }).start('twice', 'c');
  expect(await task.result()).toBe('c 1, c 2');
  await free();
});
