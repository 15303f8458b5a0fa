// User code gets its own copy of each value that outlives its call, and Cadre copies the values that it keeps.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { tool } from 'ai';
import { z } from 'zod';
import {
  type AgentContext,
  type AnyAgent,
  type Json,
  type ToolContext,
  defineAgent,
  defineTask,
  defineTeam,
  modelAgent,
  step,
} from '../../src';
import type { RunContext } from '../../src/activities/run/run-context';
import { Replica } from '../../src/knowledge';
import { callAgent, callTask } from '../../src/testing';
import { MemoryArtifacts } from '../../src/testing/memory-artifacts';
import { modelOfFile } from '../models/scripted';
import { agent } from '../support/agents';
import { playing } from '../support/folders';
import { VersionedLedger } from '../../src/storage/ledger/versioned-ledger';

type Basket = { items: string[] };
type Knowledge = ReturnType<AgentContext['knowledge']['per']>;

const model = modelOfFile();
const TASK = { name: 'work', description: 'Works', input: z.null() } as const;

/** Adds an item to a basket, and returns the number of its items. */
function addItem(basket: unknown): number {
  return (basket as Basket).items.push('lamp');
}

function runTask(agents: AnyAgent[], body: (context: RunContext) => unknown): Promise<unknown> {
  const task = defineTask({ ...TASK, run: (_, context) => body(context) });
  const config = defineTeam({ agents, tasks: [task] });
  return callTask('work', null, { config, full: true, context: { user: 'ada' } as never });
}

function makeClerk(tools: object, toolNames: string[]): AnyAgent {
  model.becomes(playing({ clerk: toolNames.map((name) => ({ name, input: {} })) }));
  const options: object = { tools };
  return modelAgent({
    name: 'clerk',
    description: 'Sells',
    model: 'openai/gpt-6-luna',
    instructions: 'clerk',
    ...options,
  });
}

describe.each<[string, (context: AgentContext) => Knowledge]>([
  ['the team', ({ knowledge }) => knowledge],
  ['a user', ({ knowledge }) => knowledge.per('user')],
])('the knowledge of %s', (_owner, open) => {
  test.each<[string, (of: Knowledge, value: Json) => void, (of: Knowledge) => Promise<unknown>]>([
    ['a register', (of, value) => of.register('b').assign(value), (of) => of.register('b').value()],
    ['a set', (of, value) => of.set('b').add(value), async (of) => (await of.set('b').values())[0]],
    ['a log', (of, value) => of.log('b').append(value), async (of) => (await of.log('b').values())[0]],
    ['a map', (of, value) => of.map('b').set('k', value), (of) => of.map('b').get('k')],
    [
      'a whole map',
      (of, value) => of.lastWriteMap('b').set('k', value),
      async (of) => (await of.lastWriteMap('b').value())['k'],
    ],
  ])('gives each read of %s its own copy', async (_type, write, read) => {
    const sizes: number[] = [];
    const opener = agent('opener', (_, context) => write(open(context), { items: [] }));
    const adder = agent('adder', async (_, context) => {
      sizes.push(addItem(await read(open(context))));
      sizes.push(addItem(await read(open(context))));
      if (context.attempt === 1) throw new Error('The connection was reset');
    });
    await runTask([opener, adder], async ({ call }) => {
      await call(opener, null);
      await call(adder, null);
    });
    expect(sizes).toEqual([1, 1, 1, 1]);
  });
});

test('a retry that assigns a changed value again saves its item once', async () => {
  const opener = agent('opener', (_, { knowledge }) => knowledge.register('b').assign({ items: [] }));
  const adder = agent('adder', async (_, { knowledge, attempt }) => {
    const basket = (await knowledge.register('b').value()) as Basket;
    addItem(basket);
    knowledge.register('b').assign(basket);
    if (attempt === 1) throw new Error('The connection was reset');
  });
  const task = defineTask({ ...TASK, plan: () => step(adder, null, { needs: [step(opener, null)] }) });
  const team = Replica.create('team');
  const config = defineTeam({ agents: [opener, adder], tasks: [task] });
  await callTask('work', null, { config, full: true, knowledge: team });
  expect(team.knowledge.register('b').value()).toEqual({ items: ['lamp'] });
});

describe('the default of a schema', () => {
  const makeSchema = () =>
    z.object({ basket: z.object({ items: z.array(z.string()) }).default({ items: [] }) });
  type Input = { basket: Basket };
  type Use = (input: Input) => number;
  const rights = { description: 'Adds', effect: 'read', trusted: true } as const;
  const undoable = { effect: 'write', compensate: () => undefined } as const;
  const useTool = (add: object) => {
    const clerk = makeClerk({ add }, ['add']);
    return () => runTask([clerk], ({ call }) => call(clerk, 'go'));
  };

  test.each<[string, (use: Use) => () => Promise<unknown>]>([
    [
      'an agent',
      (act) => {
        const adder = defineAgent({ ...TASK, name: 'adder', input: makeSchema(), output: z.number(), act });
        return () => callAgent(adder, {} as Input);
      },
    ],
    [
      'the plan of a task',
      (use) => {
        const echo = agent('echo', (input) => input);
        const task = defineTask({ ...TASK, input: makeSchema(), plan: (input) => step(echo, use(input)) });
        return () => callTask('work', {}, { config: defineTeam({ agents: [echo], tasks: [task] }) });
      },
    ],
    ['a tool', (run) => useTool({ ...rights, input: makeSchema(), run })],
    ['a tool with compensate', (run) => useTool({ ...rights, ...undoable, input: makeSchema(), run })],
    [
      'a tool of the AI SDK',
      (execute) => useTool({ ...tool({ inputSchema: makeSchema(), execute }), ...rights }),
    ],
    [
      'a tool of the AI SDK with compensate',
      (execute) => useTool({ ...tool({ inputSchema: makeSchema(), execute }), ...rights, ...undoable }),
    ],
  ])('is new for each call of %s', async (_path, prepare) => {
    const sizes: number[] = [];
    const run = prepare(({ basket }) => sizes.push(addItem(basket)));
    await run();
    await run();
    expect(sizes).toEqual([1, 1]);
  });

  test('is new next to a large input, which is not copied', async () => {
    const input = makeSchema().extend({ rows: z.unknown() });
    const act = ({ basket }: Input): number => addItem(basket);
    const adder = defineAgent({ ...TASK, name: 'adder', input, output: z.number(), act });
    const given = { rows: Array.from({ length: 30_000 }, () => 0) } as z.output<typeof input>;
    await callAgent(adder, given);
    expect((await callAgent(adder, given)).output).toBe(1);
  });
});

test('a changed result of `once` does not reach a ledger that caches its objects', async () => {
  const contents = new Map<string, { revision: string; content: string }>();
  const ledger = new VersionedLedger({
    location: 'memory',
    read: async (path) => contents.get(path),
    async replace(path, revision = '', content) {
      contents.set(path, { revision: `${revision}+`, content });
      return `${revision}+`;
    },
  });
  const adder = agent('adder', async (_, { once }) => {
    const size = addItem(await once('open', () => ({ items: [] })));
    await once('pay', () => 'paid');
    return size;
  });
  await callAgent(adder, null, { ledger });
  expect((await callAgent(adder, null, { ledger, attempt: 2 })).output).toBe(1);
});

test('a changed `lastCheckpoint` reaches the next attempt only through `checkpoint`', async () => {
  const sizes: number[] = [];
  const opener = agent('opener', () => null);
  const adder = agent('adder', async (_, { call, checkpoint, lastCheckpoint }) => {
    if (lastCheckpoint === undefined) checkpoint({ items: [] });
    else sizes.push(addItem(lastCheckpoint));
    await call(opener, 1);
    await call(opener, 2);
  });
  await runTask([adder, opener], ({ call }) => call(adder, null));
  expect(sizes).toEqual([1, 1]);
});

test('each call of a tool gets its own copy of the context', async () => {
  const sizes: number[] = [];
  const run = (_: object, { context }: ToolContext): number => sizes.push(addItem(context));
  const add = { description: 'Adds', effect: 'read', trusted: true, input: z.object({}), run };
  await callAgent(makeClerk({ add }, ['add', 'add']), 'go', { context: { items: [] } as never });
  expect(sizes).toEqual([1, 1]);
});

describe('a value that the code changes after it has handed it over', () => {
  const decideAndChange = ({ decide }: Pick<AgentContext, 'decide'>): void => {
    const evidence: Basket = { items: [] };
    decide({ type: 'checked', rationale: 'It is empty', evidence });
    addItem(evidence);
  };

  test.each<[string, () => AnyAgent]>([
    ['an agent', () => agent('adder', (_, context) => decideAndChange(context))],
    [
      'a tool',
      () => {
        const run = (_: object, context: ToolContext): void => decideAndChange(context);
        return makeClerk({ add: { description: 'Adds', input: z.object({}), run } }, ['add']);
      },
    ],
  ])('does not change the decision of %s', async (_who, make) => {
    const { decisions } = await callAgent(make(), 'go');
    expect(decisions.find(({ type }) => type === 'checked')?.evidence).toEqual({ items: [] });
  });

  test('does not change the output of an agent', async () => {
    const adder = agent('adder', (_, { knowledge }) => {
      const basket: Basket = { items: [] };
      knowledge.counter('n').increment();
      setImmediate(() => addItem(basket));
      return basket;
    });
    const artifacts = new MemoryArtifacts();
    const put = artifacts.put.bind(artifacts);
    jest.spyOn(artifacts, 'put').mockImplementation(async (content) => put(await nextTurn(content)));
    const task = defineTask({ ...TASK, run: (_, { call }) => call(adder, null) });
    const config = defineTeam({ agents: [adder], tasks: [task] });
    expect(await callTask('work', null, { config, artifacts })).toEqual({ items: [] });
  });

  test('does not change the checkpoints that callAgent lists', async () => {
    const adder = agent('adder', (_, { checkpoint }) => {
      const basket: Basket = { items: [] };
      checkpoint(basket);
      addItem(basket);
    });
    expect((await callAgent(adder, null)).checkpoints).toEqual([{ items: [] }]);
  });

  test('does not change the store of a test', async () => {
    const artifacts = new MemoryArtifacts();
    const content = Uint8Array.of(1);
    const reference = await artifacts.put(content);
    const recorded = await artifacts.record('name', content);
    for (const bytes of [content, recorded, await artifacts.get(reference), await artifacts.recall('name')])
      bytes?.fill(2);
    const kept = [await artifacts.get(reference), await artifacts.recall('name')];
    expect(kept.map((bytes) => bytes?.[0])).toEqual([1, 1]);
  });
});
