// Runs the stores and subclasses of 0.4.0.ts. Cadre must not need more from them than it did in that release.
import { Client, type ConnectionLike } from '@temporalio/client';
import { tool } from 'ai';
import { type ArtifactStore, type ToolRights, defineAgent, isCadreError, modelAgent } from 'cadre';
import { TaskFailedError } from 'cadre/client';
import { ScriptedModel, callAgent, compensateAgent } from 'cadre/testing';
import type { EffectLedger } from 'cadre/worker';
import { z } from 'zod';
import { TemporaryFolder } from '../../support/temporary-folder';
import {
  AuditedClient,
  CountingLedger,
  CountingStore,
  FullStore,
  LoggingAgent,
  OrderFailed,
  OrderRefused,
  PresetAgent,
  PrivateAgent,
  SmallLedger,
  SmallStore,
  echoSandbox,
  generated,
} from './0.4.0';

const folder = TemporaryFolder.ofEachTest();
const DESK = { name: 'desk', description: 'Helps' };
const TEXTS = { input: z.string(), output: z.string() };

/** Calls the tool, and then repeats the last message. */
function makeModel(name: string, input: object) {
  return ScriptedModel.imitate('openai/gpt-6-luna', ({ turn, messages }) =>
    turn === 1 ? { kind: 'answer', toolCalls: [{ name, input }] } : JSON.stringify(messages.at(-1)),
  );
}

/** Runs two attempts of a step and its compensation, and returns the work that they have done. */
async function bookTwice(stores: { artifacts: ArtifactStore; ledger: EffectLedger }): Promise<string[]> {
  const done: string[] = [];
  const work = (name: string) => async () => {
    done.push(name);
    return name;
  };
  const agent = defineAgent({
    ...DESK,
    ...TEXTS,
    async act(input, { calls, once }) {
      await calls.run({ kind: 'tool', name: 'find', request: {}, run: work('find') });
      await once('book', work('book'));
      return input;
    },
    compensate: async () => void done.push('cancel'),
  });
  // A value of this size goes to the store.
  const input = 'a'.repeat(300_000);
  for (const attempt of [1, 2])
    expect((await callAgent(agent, input, { ...stores, attempt })).output).toHaveLength(input.length);
  await compensateAgent(agent, { input, outcome: 'completed', output: input }, stores);
  await expect(callAgent(agent, input, stores)).rejects.toMatchObject({ type: 'ActionUndone' });
  return done;
}

test.each([SmallStore, FullStore])(
  'a step does its work once with a %p and its own ledger',
  async (Store) => {
    const stores = { artifacts: new Store(), ledger: new SmallLedger() };
    expect(await bookTwice(stores)).toEqual(['find', 'book', 'cancel']);
  },
);

test('Cadre calls the overrides of its stores', async () => {
  const stores = { artifacts: new CountingStore(folder.path), ledger: new CountingLedger() };
  expect(await bookTwice(stores)).toEqual(['find', 'book', 'cancel']);
  expect(stores.artifacts.written).toBeGreaterThan(0);
  expect(stores.ledger.begun).toBeGreaterThan(0);
});

test("a workspace runs commands in the program's sandbox", async () => {
  const model = makeModel('bash', { command: 'make' });
  const agent = modelAgent({ ...DESK, model, instructions: 'Help.', workspace: { sandbox: echoSandbox } });
  const { output } = await callAgent(agent, 'Hello.', { artifacts: new SmallStore() });
  expect(JSON.stringify(output)).toContain('ran make');
});

test('a subclass of an error keeps its type and its details', async () => {
  const error = new OrderRefused('A');
  const agent = defineAgent({ ...DESK, ...TEXTS, act: () => Promise.reject(error) });
  await expect(callAgent(agent, 'A')).rejects.toMatchObject({ type: 'InputInvalid', nonRetryable: true });
  expect([isCadreError(error), error.details, error.fix]).toEqual([true, { order: 'A' }, 'Open the order.']);
  expect(new OrderFailed('A')).toBeInstanceOf(TaskFailedError);
  expect(new OrderFailed('A')).toMatchObject({ type: 'OrderFailed', details: { order: 'A' } });
});

test("a subclass of the client works with the program's store, and its override is used", async () => {
  // This test sends no request to Temporal.
  const connection = { workflowService: {}, plugins: [] } as unknown as ConnectionLike;
  const client = new AuditedClient(new Client({ connection }), { artifacts: new FullStore() });
  client.log('order-1');
  expect(client.openedTasks).toEqual(['order-1']);
  expect(client.thread('lobby').id).toBe('shop-lobby');

  const user = client.knowledge.per('user', 'ada');
  await user.change((knowledge) => knowledge.set('likes').add('tea'));
  expect(await user.change((knowledge) => knowledge.set('likes').has('tea'))).toBe(true);
  await user.delete();
  expect(await user.change((knowledge) => knowledge.set('likes').has('tea'))).toBe(false);
});

type Settings = ConstructorParameters<typeof PrivateAgent>[0];

test.each([
  ['its own constructor', (settings: Settings) => new PresetAgent('Help.', settings), []],
  ['an override of generate', (settings: Settings) => new LoggingAgent('logs', settings), ['logs']],
  ['a #private field', (settings: Settings) => new PrivateAgent(settings), ['private']],
])('a ToolLoopAgent with %s keeps its approvals and its costs', async (_what, construct, labels) => {
  let refunds = 0;
  const run = (refund: ToolRights) => {
    const tools = { refund: tool({ inputSchema: z.object({}), execute: () => ++refunds }) };
    const agent = construct({ model: makeModel('refund', {}), tools });
    generated.length = 0;
    return callAgent(modelAgent({ ...DESK, agent, rights: { refund } }), 'Hello.');
  };
  await expect(run({ approval: true })).rejects.toMatchObject({ type: 'QuestionAsked' });
  expect(refunds).toBe(0);

  const { usage } = await run({ trusted: true });
  expect({ refunds, calls: usage[0]?.calls, generated }).toEqual({ refunds: 1, calls: 2, generated: labels });
});
