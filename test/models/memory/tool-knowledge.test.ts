// Tools that read and write knowledge, and the options of memory. test/workflows/crdt/users.system.test.ts has threads.
import { z } from 'zod';
import {
  type AnyAgent,
  ApplicationFailure,
  type ToolContext,
  defineTask,
  defineTeam,
  modelAgent,
} from '../../../src';
import { Replica } from '../../../src/knowledge';
import { callAgent, callTask, crashTest } from '../../../src/testing';
import { agent } from '../../support/agents';
import { playing } from '../../support/folders';
import { modelOfFile } from '../scripted';

const model = modelOfFile();
const toolOf = (run: (context: ToolContext) => unknown) =>
  ({
    description: 'Works',
    input: z.object({}),
    effect: 'read',
    trusted: true,
    run: (_: object, context: ToolContext) => run(context),
  }) as const;
const tools = {
  count: toolOf(({ knowledge }) => (knowledge.counter('n').increment(), knowledge.counter('n').value())),
  fail: toolOf(
    ({ knowledge }) => (knowledge.counter('n').increment(100), Promise.reject(new Error('broken'))),
  ),
  large: toolOf(({ knowledge }) => knowledge.set('s').add('x'.repeat(9000))),
  zero: toolOf(({ knowledge }) => knowledge.counter('n').increment(0)),
  big: toolOf(({ knowledge }) => [1, 2, 3, 4, 5].forEach(() => knowledge.log('l').append('x'.repeat(8000)))),
  add: toolOf(({ knowledge }) => knowledge.set('s').add('x')),
  drop: toolOf(({ knowledge }) => void knowledge.set('s').remove('x')),
};
const use = (name: string, input = {}) => ({ name, input });
const counter = (more: object = {}): AnyAgent =>
  modelAgent({
    name: 'counter',
    description: 'Counts',
    model: 'openai/gpt-6-luna',
    instructions: 'counter',
    tools,
    ...more,
  });
const results = () =>
  model.calls
    .at(-1)
    ?.request.messages.filter(({ role }) => role === 'tool')
    .map(({ text }) => text);

test('a tool sees earlier calls, and the changes of one that fails are discarded', async () => {
  model.becomes(
    playing({ counter: ['count', 'fail', 'large', 'add', 'drop', 'count'].map((name) => use(name)) }),
  );
  const { knowledge } = await callAgent(counter(), 'go');
  expect(results()).toEqual([
    '1',
    expect.stringContaining('broken'),
    expect.stringContaining('8 KiB'),
    'null',
    'null',
    '2',
  ]);
  expect([knowledge.counter('n').value(), knowledge.set('s').values()]).toEqual([2, []]);
});

test('the model gets the error for an invalid amount, and for parallel calls that exceed the limit', async () => {
  model.becomes(playing({ counter: [use('zero'), [use('big'), use('big')], use('count')] }));
  const { knowledge } = await callAgent(counter(), 'go');
  expect(results()?.join()).toMatch(/whole number of 1 or more.*64 KiB in total.*,1$/s);
  expect(knowledge.log('l').values()).toHaveLength(5);
});

test('after a crash at any point, and after a delegate, each change of a tool counts once', async () => {
  model.becomes(
    playing({ counter: [[use('count'), use('count')], use('reader', { input: 1 }), use('count')] }),
  );
  const reader = agent('reader', (_, { knowledge }) => knowledge.counter('n').value());
  const writer = counter({ agents: [reader] });
  const task = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    sharesKnowledge: true,
    run: async (_, { call }) => (await call(writer, 'go'), call(reader, 2)),
  });
  const config = defineTeam({ agents: [writer], tasks: [task] });
  const seen: unknown[] = [];
  await crashTest('work', null, {
    config,
    check: (end) => void (end.outcome === 'completed' && seen.push(end.result)),
  });
  expect([seen.length > 10, new Set(seen)]).toEqual([true, new Set([3])]);
});

describe('a tool with compensate', () => {
  const undoable = Object.fromEntries(
    Object.entries(tools).map(([name, tool]) => [
      `${name}Undoable`,
      { ...tool, effect: 'write', repeatable: true, onFailure: 'return', compensate: () => undefined },
    ]),
  );
  const writer = counter({ tools: { ...tools, ...undoable } });
  const broken = agent('broken', () => Promise.reject(ApplicationFailure.nonRetryable('broken')));
  async function run(names: string[], { fails = false, sharesKnowledge = true } = {}) {
    model.becomes(playing({ counter: names.map((name) => use(name)) }));
    const task = defineTask({
      name: 'work',
      description: 'Works',
      input: z.null(),
      sharesKnowledge,
      run: async (_, { call }) => (await call(writer, 'go'), fails && call(broken, null)),
    });
    const team = Replica.create('team');
    const config = defineTeam({ agents: [writer, broken], tasks: [task] });
    await callTask('work', null, { config, knowledge: team, full: true }).catch(
      (error) => fails || Promise.reject(error),
    );
    return [team.knowledge.counter('n').value(), team.knowledge.set('s').values()];
  }

  test.each([true, false])(
    'reads and writes as other tools do, with sharesKnowledge %s',
    async (sharesKnowledge) => {
      const names = [
        'count',
        'countUndoable',
        'failUndoable',
        'count',
        'add',
        'dropUndoable',
        'countUndoable',
      ];
      expect(await run(names, { sharesKnowledge })).toEqual([4, []]);
      expect(results()).toEqual(['1', '2', expect.stringContaining('broken'), '3', 'null', 'null', '4']);
    },
  );

  test('shares the limits of its caller', async () => {
    await run(['big', 'bigUndoable']);
    expect(results()?.at(-1)).toContain('64 KiB in total');
  });

  test('leaves no change if it is undone, but its caller keeps its own', async () => {
    expect(await run(['count', 'countUndoable', 'addUndoable'], { fails: true })).toEqual([1, []]);
  });
});

describe('memory', () => {
  test.each([
    [{ memory: { per: true } }, /`memory.per`.*name of a field/],
    [{ memory: { pre: 'user' } }, /per, replicas/],
    [{ memory: true }, /such as { per: 'user' }/],
    [{ memory: { per: 'user' }, tools: { recall: tools.count } }, /names of the memory's tools/],
  ])('refuses the options %j', (options, message) => {
    expect(() => counter(options)).toThrow(message);
  });

  test.each([[{}], [{ user: '' }], [{ user: { id: 1 } }], [{ user: null }]])(
    'fails the step before any call if the context is %j',
    async (context) => {
      model.calls.length = 0;
      await expect(
        callAgent(counter({ memory: { per: 'user' } }), 'go', { context: context as never }),
      ).rejects.toMatchObject({
        message: expect.stringContaining("`user` in the task's `context`"),
        nonRetryable: true,
      });
      expect(model.calls).toEqual([]);
    },
  );
});

test('code between two conversations sees the delegates of the first, and those of the second overwrite it', async () => {
  const assigning = (name: string) =>
    agent(name, (_, { knowledge }) => knowledge.register('r').assign(name), { effect: 'read' });
  const delegates = ['one', 'two', 'three'].map(assigning);
  const idle = agent('idle', () => null, { effect: 'read' });
  const [first, second] = ['first', 'second'].map((name) =>
    counter({ name, instructions: name, agents: [...delegates, idle] }),
  ) as [AnyAgent, AnyAgent];
  model.becomes(
    playing({ first: [use('one')], second: ['two', 'three', 'idle', 'idle'].map((name) => use(name)) }),
  );
  const between = new Set<unknown>();
  const lead = agent('lead', async (_, context) => {
    await first.act('go', context);
    between.add(await context.knowledge.register('r').value());
    context.knowledge.register('r').assign('between');
    return second.act('go', context);
  });
  const task = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    run: (_, { call }) => call(lead, null),
  });
  const knowledge = Replica.create('team');
  await callTask('work', null, {
    config: defineTeam({ agents: [lead, ...delegates, idle], tasks: [task] }),
    knowledge,
  });
  expect([[...between], knowledge.knowledge.register('r').value()]).toEqual([['one'], 'three']);
});
