// Forks a model agent after its calls have paid. With another goal it starts again, and may repeat, reorder or reword them.
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { ApplicationFailure, defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import type { RunContext } from '../../../src/activities/run/run-context';
import { formatQuestion, openQuestions } from '../../../src/core/task/details';
import type { ScriptedToolCall } from '../../../src/testing';
import { modelOfFile } from '../../models/scripted';
import { playing } from '../../support/folders';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

type Answers = (ScriptedToolCall | ScriptedToolCall[])[];

const model = modelOfFile();
let paid: string[] = [];
const input = z.object({ note: z.string() });
const pay = ({ note }: { note: string }) => (paid.push(note), `paid ${note}`);
const common = { description: 'Pays', input, trusted: true, compensate: () => void paid.push('undo') };
const payer = defineAgent({ ...common, name: 'payer', output: z.string(), act: pay });
const twice = defineTask({
  name: 'twice',
  description: 'Pays twice',
  input,
  queue: () => 'key',
  run: async (given, { call }) => [await call(payer, given), await call(payer, given)],
});
const chat = { description: 'Helps', model: 'openai/gpt-6-luna', trusted: true };
const tools = {
  wire: { description: 'Pays', input, trusted: true, run: pay },
  post: {
    description: 'Pays, and then fails',
    input,
    trusted: true,
    run: (given: { note: string }) => Promise.reject(new Error(`no receipt after ${pay(given)}`)),
  },
  look: { description: 'Reads', input, trusted: true, effect: 'read' as const, run: pay },
  query: {
    description: 'Reads or pays',
    input,
    trusted: true,
    effect: ({ note }: { note: string }) => (note === 'read' ? ('read' as const) : ('write' as const)),
    run: pay,
  },
  refund: { ...common, input: input.extend({ id: z.string().default(randomUUID) }), run: pay },
};
const clerk = modelAgent({ ...chat, name: 'clerk', instructions: 'clerk', input, tools });
const agents = [payer, twice, clerk].map((agent) => ({ agent, onFailure: 'return' as const }));
const desk = modelAgent({ ...chat, name: 'desk', instructions: 'desk', agents, tools });
const help = defineTask({
  name: 'help',
  description: 'Helps',
  input: z.object({}),
  run: (_, { call }) => call(desk, 'Pay'),
});

const code = { description: 'Has no compensation', input, output: z.string(), trusted: true };
const sender = defineAgent({ ...code, name: 'sender', act: pay });
const reader = defineAgent({ ...code, name: 'reader', effect: 'read', act: pay });
let losesReply = false;
const flaky = defineAgent({
  ...code,
  name: 'flaky',
  act(given) {
    const receipt = pay(given);
    if (losesReply) throw ApplicationFailure.nonRetryable('The reply was lost');
    return receipt;
  },
});
let body: (context: RunContext) => Promise<unknown>;
const script = defineTask({
  name: 'script',
  description: 'Runs a test',
  input: z.object({}),
  run: (_, context) => body(context),
});

let cadre: ServerCadre;
beforeAll(async () => {
  const team = defineTeam({ agents: [desk, sender, reader, flaky], tasks: [help, twice, script] });
  cadre = await startServerCadre(team.agents ?? [], { tasks: team.tasks ?? [] });
});
afterAll(() => cadre.close());

const use = (name: string, note: string): ScriptedToolCall => ({ name, input: { note } });

/** Runs a task to its end, and gives `answer` to each approval. `number`: the event of its last payment. */
async function play(answers: Answers, start: () => Promise<{ id: string }>, answer = 'no') {
  paid = [];
  model.becomes(playing({ desk: answers, clerk: [use('refund', 'inner')] }));
  const task = cadre.client.task((await start()).id);
  const asked: string[] = [];
  let number = 0;
  for await (const event of task.events({ follow: true })) {
    if (event.type === 'stepCompleted' && /refund|payer/.test(event.step)) ({ number } = event);
    if (event.type !== 'approvalRequested' && event.type !== 'questionAsked') continue;
    const questions = openQuestions((await task.describe()).state);
    asked.push(...questions.map((question) => formatQuestion(task.id, question).text));
    await task.answer(event.step, answer, { hash: event.hash });
  }
  await task.result();
  return { id: task.id, number, asked, paid };
}

const overrides = { goal: 'Start again' };

async function playFork(before: Answers, after: Answers, answer?: string) {
  const { id, number } = await play(before, () => cadre.client.start('help', {}));
  return play(after, () => cadre.client.fork(id, { at: { number }, overrides }), answer);
}

const QUESTION: unknown = expect.stringMatching(/because it may repeat the earlier call /);

test('a fork reuses each completed call once, in any order, and then runs new calls', async () => {
  const [small, large, delegate] = [use('refund', 'a'), use('refund', 'b'.repeat(2000)), use('payer', 'c')];
  const fork = await playFork([delegate, [small, small], large], [large, small, [small, small, delegate]]);
  expect(fork).toMatchObject({ paid: ['a'], asked: [] });
  const results = model.calls.at(-1)?.request.messages.filter(({ role }) => role === 'tool');
  expect(results?.map(({ text }) => /paid (.)/.exec(text)?.[1]).join('')).toBe('baaac');
});

test.each(['refund', 'payer', 'twice', 'clerk'])(
  'a fork asks before a reworded call of %s pays',
  async (name) => {
    const fork = await playFork([use(name, 'late')], [use(name, 'delayed')]);
    expect(fork).toMatchObject({ paid: [], asked: [QUESTION] });
  },
);

test('a fork asks before it repeats a write without `compensate`, and so does a fork of that fork', async () => {
  const asked = [expect.stringMatching(/tool wire .* may repeat a call of the original task/)];
  const answers = [use('look', 'read'), use('wire', 'a'), use('payer', 'b')];
  const { id, ...fork } = await playFork(answers, answers);
  expect(fork).toMatchObject({ paid: ['read'], asked });
  const again = await play(answers, () => cadre.client.fork(id, { at: { number: 1 } }), 'yes');
  expect(again).toMatchObject({ paid: ['read', 'a'], asked });
});

test('a fork asks before it repeats a write that paid and then threw', async () => {
  const answers = [use('post', 'a'), use('payer', 'b')];
  const asked = [expect.stringMatching(/tool post .* may repeat a call of the original task/)];
  expect(await playFork(answers, answers)).toMatchObject({ paid: [], asked });
});

test('a call that its tool has declared a read does not make a write of that tool ask', async () => {
  const fork = await playFork([use('query', 'read'), use('payer', 'b')], [use('query', 'a')]);
  expect(fork).toMatchObject({ paid: ['a'], asked: [] });
});

test('an approved call runs, and calls of other agents do not ask', async () => {
  const fork = await playFork(
    [use('refund', 'a')],
    [use('wire', 'w'), use('payer', 'b'), use('refund', 'c')],
    'yes',
  );
  expect(fork).toMatchObject({ paid: ['w', 'b', 'c'], asked: [QUESTION] });
});

test('calls of a task with `queue` in one answer run one at a time, also in a fork', async () => {
  const calls = ['a', 'b', 'c', 'd'].map((note) => use('twice', note));
  const original = await play([calls.slice(0, 2)], () => cadre.client.start('help', {}));
  expect(original.paid.join('')).toBe('aabb');
  const fork = await play([calls.toReversed()], () =>
    cadre.client.fork(original.id, { at: { number: original.number }, overrides }),
  );
  expect(fork).toMatchObject({ paid: ['d', 'd', 'c', 'c'], asked: [] });
});

describe('a fork that would repeat the effect of an agent in code', () => {
  const planned = (id: string, agent: string, needs: string[] = []) => ({
    id,
    agent,
    instruction: '',
    input: { note: id },
    needs,
  });
  const steps = [planned('read', 'reader'), planned('send', 'sender', ['read'])];
  const startPlan = () => cadre.client.start({ goal: 'Send', plan: { steps } });
  const startScript = (given: typeof body) => {
    body = given;
    return cadre.client.start('script', {});
  };
  const readAndSend: typeof body = async ({ call }) => [
    await call(reader, { note: 'read' }),
    await call(sender, { note: 'send' }),
  ];

  /** Forks the task before its first step. */
  async function forkAtPlan(id: string, repeatEffects = false) {
    for await (const { type, number } of cadre.client.task(id).events())
      if (type === 'planned' || type === 'taskResumed')
        return cadre.client.fork(id, { at: { number }, repeatEffects });
    throw new Error('Expected a plan');
  }

  test.each([
    ['a plan', startPlan],
    ['`run`', () => startScript(readAndSend)],
  ])('asks before a step of %s that completed after its event', async (_path, start) => {
    const { id } = await play([], start);
    const refused = play([], () => forkAtPlan(id), 'no');
    await expect(refused).rejects.toThrow(/A person said no/);
    expect(paid).toEqual(['read']);
    // The refused fork has had no effect, but its original has.
    const approved = await play([], () => forkAtPlan(`${id}.fork-1`), 'yes');
    expect(approved).toMatchObject({ paid: ['read', 'send'], asked: [QUESTION] });
    expect(await play([], () => forkAtPlan(id, true))).toMatchObject({ paid: ['read', 'send'], asked: [] });
  });

  test.each(['equal', 'reworded'])(
    'asks once before a failed call that is %s, and not for the rest of a loop',
    async (how) => {
      losesReply = true;
      let prefix = '';
      const task = await startScript(async ({ call }) => {
        for (const note of ['a', 'b', 'c']) await call(flaky, { note: `${prefix}${note}` });
        return null;
      });
      await expect(task.result()).rejects.toThrow('lost');
      [losesReply, prefix] = [false, how === 'equal' ? '' : 'new '];
      const fork = await play([], () => cadre.client.fork(task.id), 'yes');
      expect([fork.paid.length, fork.asked]).toEqual([3, [QUESTION]]);
    },
  );

  test('asks before each write while its original is open, and so does a fork of that fork', async () => {
    const calls = [
      use('look', 'look'),
      use('query', 'read'),
      use('wire', 'w'),
      use('refund', 'r'),
      use('payer', 'p'),
    ];
    const original = await startScript(async ({ call, receive }) => {
      await receive('go');
      await call(reader, { note: 'reader' });
      await call(sender, { note: 'sender' });
      return call(desk, 'Pay', { trusted: true });
    });
    const forkAndSend = async (id: string, repeatEffects = false) => {
      const forked = await forkAtPlan(id, repeatEffects);
      expect(forked.isOriginalOpen).toBe(!repeatEffects);
      await cadre.client.task(forked.id).send('go');
      return forked;
    };
    for await (const { type } of original.events({ follow: true })) if (type === 'stepSuspended') break;
    const all = ['reader', 'sender', 'look', 'read', 'w', 'r', 'p'];
    const asked = ['sender', 'wire', 'refund', 'payer'].map((name): unknown =>
      expect.stringMatching(new RegExp(`${name} .*The original task may .*still (run|make) it too`)),
    );
    const fork = await play(calls, () => forkAndSend(original.id), 'yes');
    expect(fork).toMatchObject({ paid: all, asked });
    expect(await play(calls, () => forkAndSend(original.id, true))).toMatchObject({ paid: all, asked: [] });
    await expect(cadre.client.fork(original.id, { at: { number: 1 } })).rejects.toThrow(/may still have/);

    await expect(play(calls, () => forkAndSend(fork.id), 'no')).rejects.toThrow(/A person said no/);
    expect(paid).toEqual(['reader']);

    await original.cancel();
    await expect(original.result()).rejects.toThrow(/cancel/i);
    const afterEnd = await play(calls, async () => {
      const forked = await forkAtPlan(original.id);
      await cadre.client.task(forked.id).send('go');
      return forked;
    });
    expect(afterEnd).toMatchObject({ paid: all, asked: [] });
  });

  test('also asks before the tools that a model has used after its event', async () => {
    const answers = [use('wire', 'a'), use('refund', 'b')];
    const { id } = await play(answers, () => cadre.client.start('help', {}));
    const fork = await play(answers, () => forkAtPlan(id));
    expect([fork.paid, fork.asked.length]).toEqual([[], 2]);
  });
});
