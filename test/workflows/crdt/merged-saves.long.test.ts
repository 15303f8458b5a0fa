// Saved knowledge is the merge of the steps that were not discarded. The team has the default settings of `defineTeam`.
import { ApplicationFailure } from '@temporalio/common';
import * as fc from 'fast-check';
import { z } from 'zod';
import { type AgentContext, defineAgent, defineTask, defineTeam } from '../../../src';
import type { RunContext } from '../../../src/activities/run/run-context';
import { Replica } from '../../../src/knowledge';
import { modelAgent } from '../../../src/models/model-agent';
import { callTask } from '../../../src/testing';
import { modelOfFile } from '../../models/scripted';
import { agent } from '../../support/agents';
import { Gates } from '../../support/gates';
import { cases } from '../../support/size';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

type Knowledge = AgentContext['knowledge'];
type Draw = { name: string; key: string; value: number; term: number };

const CHANGES = {
  increment: (all, { name, value }) => all.counter(name).increment(value),
  decrement: (all, { name, value }) => all.counter(name).decrement(value),
  grow: (all, { name, value }) => all.growOnlyCounter(name).increment(value),
  assign: (all, { name, value, term }) => all.register(name).assign(value, { term }),
  assignMany: (all, { name, value }) => all.multiValueRegister(name).assign(value),
  add: (all, { name, key }) => all.set(name).add(key),
  remove: (all, { name, key }) => all.set(name).remove(key),
  addForever: (all, { name, value }) => all.growOnlySet(name).add(value),
  set: (all, { name, key, value }) => all.map(name).set(key, value),
  delete: (all, { name, key }) => all.map(name).delete(key),
  setLast: (all, { name, key, value, term }) => all.lastWriteMap(name).set(key, value, { term }),
  deleteLast: (all, { name, key }) => all.lastWriteMap(name).delete(key),
  append: (all, { name, value }) => all.log(name).append(value),
} satisfies Record<string, (all: Knowledge, draw: Draw) => unknown>;

async function readAll(all: Knowledge, name: string) {
  return {
    counter: await all.counter(name).value(),
    growOnlyCounter: await all.growOnlyCounter(name).value(),
    register: (await all.register(name).value()) ?? null,
    multiValueRegister: await all.multiValueRegister(name).values(),
    set: await all.set(name).values(),
    growOnlySet: await all.growOnlySet(name).values(),
    map: await all.map(name).value(),
    lastWriteMap: await all.lastWriteMap(name).value(),
    log: await all.log(name).values(),
  };
}
type Values = Awaited<ReturnType<typeof readAll>>;

const change = fc.record({
  kind: fc.constantFrom(...(Object.keys(CHANGES) as (keyof typeof CHANGES)[])),
  key: fc.constantFrom('a', 'b', 'c'),
  value: fc.integer({ min: 1, max: 99 }),
  term: fc.nat(1),
});
const writingStep = fc.record({ by: fc.nat(1), changes: fc.array(change, { minLength: 8, maxLength: 20 }) });
/** Lanes run in parallel, and the steps of a lane in sequence. */
const lanes = fc.array(fc.array(writingStep, { minLength: 1, maxLength: 2 }), { minLength: 2, maxLength: 3 });
type Lanes = typeof lanes extends fc.Arbitrary<infer Value> ? Value : never;
type Script = { name: string; lanes: Lanes };

const writers = ['north', 'south'].map((agentName) =>
  agent(agentName, async (input, { knowledge }) => {
    const { name, changes } = input as Lanes[number][number] & { name: string };
    for (const { kind, ...draw } of changes) await CHANGES[kind](knowledge, { ...draw, name });
    return 'written';
  }),
);
const reader = agent('reader', (name, { knowledge }) => readAll(knowledge, name as string));

/** The values that the last step of each script has read, by its name. */
const readInTask = new Map<string, unknown>();
const common = { description: 'Tests', input: z.any() };
const write = defineTask({
  ...common,
  name: 'write',
  async run({ name, lanes: all }: Script, { call }) {
    const runLane = async (lane: Lanes[number]): Promise<void> => {
      for (const step of lane) await call(writers[step.by] as typeof reader, { ...step, name });
    };
    await Promise.all(all.map(runLane));
    readInTask.set(name, await call(reader, name));
    return 'done';
  },
});
const read = defineTask({ ...common, name: 'read', run: (name: string, { call }) => call(reader, name) });
const writeAll = defineTask({
  ...common,
  name: 'write-all',
  run: async (scripts: Script[], { map }) => (await map(write, scripts)).completed,
});

const model = modelOfFile();
const gates = new Gates();
const fail = (): never => {
  throw ApplicationFailure.nonRetryable('The desk is closed');
};
const noter = agent('noter', (input, { knowledge }) => {
  const { name, value } = input as { name: string; value: string };
  knowledge.multiValueRegister(name).assign(value);
  knowledge.growOnlySet(name).add(value);
  return 'noted';
});
const failing = agent('failing', (input, { call }) => call(noter, input).then(fail));
const slow = agent('slow', async (input, { call, signal }) => {
  await call(noter, input);
  gates.open('noted');
  await new Promise((resolve) => signal.addEventListener('abort', resolve));
  signal.throwIfAborted();
});
const quick = agent('quick', () => gates.pass('noted').then(() => 'won'));
const clerk = defineAgent({
  name: 'clerk',
  description: 'Notes',
  input: z.object({ value: z.string() }),
  output: z.string(),
  trusted: true,
  act({ value }, { knowledge }) {
    knowledge.growOnlySet('replaced').add(value);
    return 'noted';
  },
});
const supervisors = ['first', 'second'].map((name) =>
  modelAgent({
    name,
    description: name,
    instructions: name,
    model: 'openai/gpt-6-luna',
    agents: [clerk],
    skills: ['lead'],
  }),
);

let body: (context: RunContext) => unknown;
const job = defineTask({ ...common, name: 'job', run: (_input, context) => body(context) });
const hidden = defineTask({
  ...common,
  name: 'hidden',
  sharesKnowledge: false,
  run: (_input, context) => body(context),
});
const config = defineTeam({
  agents: [...writers, reader, noter, failing, slow, quick, ...supervisors],
  tasks: [write, read, writeAll, job, hidden],
});

let cadre: ServerCadre;
beforeAll(async () => void (cadre = await startServerCadre(config.agents, { tasks: config.tasks })));
afterAll(() => cadre.close());

const runTask = async (task: string, input: unknown = {}) => (await cadre.client.start(task, input)).result();
const readSaved = (name: string) => runTask('read', name) as Promise<Values>;

/** Returns the values that an undo of `script` restores. Removals, logs and grow-only types stay. */
function selectReversible(values: Values, script: Script) {
  const changes = script.lanes.flat().flatMap((step) => step.changes);
  const isKept = (removal: string, key: unknown): boolean =>
    !changes.some((one) => one.kind === removal && one.key === key);
  return {
    counter: values.counter,
    register: values.register,
    multiValueRegister: values.multiValueRegister,
    set: values.set.filter((key) => isKept('remove', key)),
    map: Object.entries(values.map).filter(([key]) => isKept('delete', key)),
    lastWriteMap: Object.entries(values.lastWriteMap).filter(([key]) => isKept('deleteLast', key)),
  };
}

describe('a later task reads what a later step has read', () => {
  test('without a server', async () => {
    const property = fc.property(fc.array(lanes, { minLength: 2, maxLength: 2 }), async (tasks) => {
      const options = { config, knowledge: Replica.create('team') };
      for (const one of tasks) {
        await callTask('write', { name: 'local', lanes: one }, options);
        expect(await callTask('read', 'local', options)).toEqual(readInTask.get('local'));
      }
    });
    await fc.assert(property, cases(10, 200));
  });

  /** Each way runs the scripts, and returns the handle that undoes them. */
  const ways = {
    async task([script]: Script[]) {
      const task = await cadre.client.start('write', script);
      await task.result();
      return task;
    },
    async map(scripts: Script[]) {
      const task = await cadre.client.start('write-all', scripts);
      expect(await task.result()).toBe(scripts.length);
      return task;
    },
    async batch(rows: Script[]) {
      const batch = await cadre.client.batch({ task: 'write', rows });
      const results: unknown[] = [];
      for await (const row of batch.results()) results.push(row);
      expect(results).toMatchObject(rows.map(() => ({ output: 'done' })));
      return cadre.client.task(batch.id);
    },
  };
  let names = 0;

  test.each([
    ['task', 1],
    ['map', 2],
    ['batch', 2],
  ] as const)('in a %s, and an undo takes the changes back', async (way, rows) => {
    const drawn = fc.array(fc.tuple(lanes, lanes), { minLength: rows, maxLength: rows });
    const property = fc.property(drawn, async (pairs) => {
      const scripts = pairs.map(([earlier, own]) => ({ name: `n${(names += 1)}`, earlier, lanes: own }));
      const readEach = () => Promise.all(scripts.map(({ name }) => readSaved(name)));
      const selectEach = (all: Values[]) =>
        all.map((one, row) => selectReversible(one, scripts[row] as Script));
      await Promise.all(scripts.map(({ name, earlier }) => runTask('write', { name, lanes: earlier })));
      const before = scripts.map(({ name }) => readInTask.get(name) as Values);

      const handle = await ways[way](scripts);
      expect(await readEach()).toEqual(scripts.map(({ name }) => readInTask.get(name)));

      await (await handle.undo()).result();
      expect(selectEach(await readEach())).toEqual(selectEach(before));
    });
    await fc.assert(property, { ...cases(1, 8), endOnFailure: true });
  });
});

test('steps that are hidden from each other keep both values', async () => {
  body = async ({ call }) => {
    await call(noter, { name: 'hidden', value: 'one' });
    return call(noter, { name: 'hidden', value: 'two' });
  };
  await runTask('hidden');
  expect((await readSaved('hidden')).multiValueRegister).toEqual(['one', 'two']);
});

describe('a completed delegate without `compensate`', () => {
  test('saves nothing if the task catches the failure of its caller, and replaces no value', async () => {
    body = async ({ call }) => {
      await call(noter, { name: 'caught', value: 'kept' });
      return call(failing, { name: 'caught', value: 'discarded' }).catch(() => 'caught');
    };
    expect(await runTask('job')).toBe('caught');
    expect(await readSaved('caught')).toMatchObject({ growOnlySet: ['kept'], multiValueRegister: ['kept'] });
  });

  test('saves nothing if its caller loses a race', async () => {
    body = ({ call }) => Promise.race([call(slow, { name: 'race', value: 'discarded' }), call(quick, {})]);
    expect(await runTask('job')).toBe('won');
    expect((await readSaved('race')).growOnlySet).toEqual([]);
  });

  test('of a replaced supervisor saves its changes only if the replacement makes the same call', async () => {
    const calls: Record<string, string[]> = { first: ['repeated', 'discarded'], second: ['repeated'] };
    model.becomes(({ system, turn }) => {
      const name = system.split('\n')[0] ?? '';
      const value = calls[name]?.[turn - 1];
      if (value !== undefined) return { kind: 'answer', toolCalls: [{ name: 'clerk', input: { value } }] };
      return name === 'second' ? 'done' : { kind: 'error', status: 402, message: 'insufficient_quota' };
    });
    body = ({ call }) => call(supervisors[0] as (typeof supervisors)[number], 'Go');
    expect(await runTask('job')).toBe('done');
    expect((await readSaved('replaced')).growOnlySet).toEqual(['repeated']);
  });

  test('saves its changes if the task fails', async () => {
    body = ({ call }) => call(failing, { name: 'failed', value: 'kept' });
    await expect(runTask('job')).rejects.toThrow('The desk is closed');
    expect((await readSaved('failed')).growOnlySet).toEqual(['kept']);
  });
});
