// Tests which changes the steps of one task see, without a server.
import { z } from 'zod';
import { type AgentContext, ApplicationFailure, defineTask, defineTeam, step } from '../../../src';
import type { RunContext } from '../../../src/activities/run/run-context';
import { Replica } from '../../../src/knowledge';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { callTask } from '../../../src/testing';
import { agent } from '../../support/agents';
import { Gates } from '../../support/gates';

type Move = (context: AgentContext) => unknown;

const moves: Move[] = [];
const play = (input: unknown, context: AgentContext) => (moves[input as number] as Move)(context);
const [first, second] = [agent('first', play), agent('second', play)];
const undoable = agent('undoable', play, { compensate: () => undefined });
const agents = [first, second, undoable];
const move = (made: Move): number => moves.push(made) - 1;
const readSet = move(({ knowledge }) => knowledge.set('s').values());
const addTo = (value: string) => move(({ knowledge }) => knowledge.set('s').add(value));

async function run(
  body: (context: RunContext) => unknown,
  knowledge = Replica.create('team'),
  sharesKnowledge = true,
) {
  const task = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    sharesKnowledge,
    run: (_, context) => body(context),
  });
  const config = defineTeam({ agents, tasks: [task] });
  return callTask('work', null, { config, knowledge, full: true });
}

test.each([
  [true, ['found']],
  [false, []],
])('with sharesKnowledge %s, the next step reads %j', async (shares, expected) => {
  const add = addTo('found');
  const body = async ({ call }: RunContext) => (await call(first, add), call(second, readSet));
  expect(await run(body, undefined, shares)).toEqual(expected);
});

test('a task with a plan shares too', async () => {
  const add = addTo('found');
  const plan = () => step(second, readSet, { needs: [step(first, add)] });
  const task = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    sharesKnowledge: true,
    plan,
  });
  const config = defineTeam({ agents, tasks: [task] });
  expect(await callTask('work', null, { config })).toEqual(['found']);
});

test('parallel steps miss each other, and the next one sees both values', async () => {
  const gates = new Gates();
  const write = (value: string) =>
    move(async ({ knowledge }) => {
      if (value === 'late') await gates.pass('seen');
      const before = await knowledge.map('m').getAll('k');
      knowledge.map('m').set('k', value);
      return before;
    });
  const [early, late, open] = [write('early'), write('late'), move(() => gates.open('seen'))];
  const read = move(({ knowledge }) => knowledge.map('m').getAll('k'));
  const result = await run(async ({ call }) => {
    const slow = call(first, late);
    await call(second, early);
    await call(second, open);
    return [await slow, await call(first, read)];
  });
  expect(result).toEqual([[], ['early', 'late']]);
});

test('a read before a call repeats in the next attempt, and the delegate sees the earlier steps', async () => {
  const [before, inner] = [
    addTo('before'),
    move(({ knowledge }) => (knowledge.set('s').add('inner'), knowledge.set('s').values())),
  ];
  const caller = move(async ({ knowledge, call }) => {
    const seen = await knowledge.set('s').values();
    return [await call(second, inner), seen];
  });
  const result = await run(
    async ({ call }) => (await call(first, before), [await call(first, caller), await call(first, readSet)]),
  );
  expect(result).toEqual([
    [['before', 'inner'], ['before']],
    ['before', 'inner'],
  ]);
});

test('a step removes and replaces what another agent has written in the task', async () => {
  const team = Replica.create('team');
  team.knowledge.set('s').add('saved');
  const write = move(({ knowledge }) => {
    for (const value of ['saved', 'new', 'kept']) knowledge.set('s').add(value);
    knowledge.register('r').assign('old');
  });
  const change = move(({ knowledge }) => {
    for (const value of ['saved', 'new']) void knowledge.set('s').remove(value);
    knowledge.register('r').assign('new');
  });
  // The agent `second` gets its changes first.
  const start = addTo('start');
  const seen = await run(async ({ call }) => {
    await call(second, start);
    await call(first, write);
    await call(second, change);
    return call(first, readSet);
  }, team);
  expect(seen).toEqual(['start', 'kept']);
  expect([team.knowledge.set('s').values(), team.knowledge.register('r').value()]).toEqual([seen, 'new']);
});

test('the team gets no change of an undone step, not even its removal', async () => {
  const team = Replica.create('team');
  const [add, fail] = [addTo('kept'), move(() => Promise.reject(ApplicationFailure.nonRetryable('broken')))];
  const replace = move(
    ({ knowledge }) => (knowledge.set('s').add('undone'), knowledge.set('s').remove('kept')),
  );
  const body = async ({ call }: RunContext) => (
    await call(first, add), await call(undoable, replace), call(first, fail)
  );
  await expect(run(body, team)).rejects.toThrow('broken');
  expect(team.knowledge.set('s').values()).toEqual(['kept']);
});

test('each step of ten rounds sees all earlier rounds once', async () => {
  const team = Replica.create('team');
  const count = move(({ knowledge }) => (knowledge.counter('n').increment(), knowledge.counter('n').value()));
  const seen = await run(async ({ call }) => {
    const all = [];
    for (let round = 0; round < 10; round += 1)
      all.push(await Promise.all(agents.map((one) => call(one, count))));
    return all;
  }, team);
  expect(seen).toEqual(Array.from({ length: 10 }, (_, round) => agents.map(() => 3 * round + 1)));
  expect(team.knowledge.counter('n').value()).toBe(30);
});

test('four times the steps store and read about four times as much', async () => {
  const count = move(
    async ({ knowledge }) => (knowledge.counter('n').increment(), knowledge.counter('n').value()),
  );
  const measure = async (steps: number) => {
    const [put, get] = [
      jest.spyOn(FileArtifactStore.prototype, 'put'),
      jest.spyOn(FileArtifactStore.prototype, 'get'),
    ];
    const last = await run(async ({ call }) => {
      for (let done = 1; done < steps; done += 1) await call(first, count);
      return call(second, count);
    });
    const used = {
      bytes: put.mock.calls.reduce((sum, [content]) => sum + content.length, 0),
      reads: get.mock.calls.length,
    };
    jest.restoreAllMocks();
    expect(last).toBe(steps);
    return used;
  };
  const [short, long] = [await measure(32), await measure(128)];
  expect(Math.min(short.bytes, short.reads)).toBeGreaterThan(0);
  expect(long.bytes / short.bytes).toBeLessThan(4.5);
  expect(long.reads / short.reads).toBeLessThan(4.5);
});

test('a step sees all earlier ones if several run at a time, in any order', async () => {
  const count = move(({ knowledge }) => knowledge.counter('n').increment());
  const read = move(({ knowledge }) => knowledge.counter('n').value());
  const total = await run(async ({ call }) => {
    const lane = async (steps: number) => {
      for (let done = 0; done < steps; done += 1) await call(first, count);
    };
    await Promise.all([lane(30), lane(9), lane(21), ...Array.from({ length: 45 }, () => lane(1))]);
    return call(second, read);
  });
  expect(total).toBe(105);
});

test('the option is refused for a workflow, and if it is no boolean', () => {
  const common = { name: 'work', description: 'Works', input: z.null() };
  const define = (more: object) => () => defineTask({ ...common, ...more } as never);
  expect(define({ sharesKnowledge: true, workflow: async () => null })).toThrow('not `workflow`');
  expect(define({ sharesKnowledge: 'yes', run: () => null })).toThrow('true or false');
});
