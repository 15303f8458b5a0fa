// The board in the helpers of `cadre/testing`, and agents that already have its names.
import { z } from 'zod';
import { ApplicationFailure, defineTask, defineTeam, modelAgent } from '../../../src';
import {
  ScriptedModel,
  TestCadre,
  callAgent,
  callTask,
  compensateAgent,
  crashTest,
} from '../../../src/testing';
import { agent } from '../../support/agents';
import {
  READ,
  TEAM,
  colleague,
  fail,
  listener,
  posting,
  readValues,
  running,
  saying,
  use,
  worker,
} from './team';

test('each callAgent has an empty board with the same limits', async () => {
  for (const note of ['one', 'two'])
    expect((await callAgent(worker, posting(note, readValues))).output).toEqual([note]);
  await expect(callAgent(worker, posting('long'.repeat(3000)))).rejects.toMatchObject({ type: 'BoardFull' });
  const model = saying(use('postNote', { text: 'Mine' }), use('run', { key: READ }));
  expect((await callAgent(listener, model)).output).toBe('["Mine"]');
});

test('compensateAgent has no board', async () => {
  const undoer = agent('undoer', () => null, { compensate: (_undo, { board }) => board?.post('undone') });
  const undoing = compensateAgent(undoer, { input: null, outcome: 'completed', output: null } as never);
  await expect(undoing).rejects.toMatchObject({ type: 'CallInvalid' });
});

test('no crash of crashTest loses or doubles a note, or changes a read', async () => {
  const [delegate, failing] = [posting('delegate'), posting('withdrawn', fail)];
  const model = saying(use('postNote', { text: 'model' }), 'Done.');
  const caller = posting('caller', async (context) => {
    const before = await readValues(context);
    await context.once('effect', () => context.board.post('effect'), {
      reconcile: () => ({ happened: false }),
    } as never);
    await context.call(colleague, delegate);
    await context.call(colleague, failing).catch(() => null);
    await context.call(listener, model);
    return { before, after: await readValues(context) };
  });
  const expected = { before: ['caller'], after: ['caller', 'effect', 'delegate', 'model'] };
  const task = running(({ call }) => call(worker, caller));
  const { passed } = await crashTest('main', task, {
    config: TEAM,
    check({ schedule, result }) {
      // The other schedules fail or cancel a step for good.
      if (!/^(fail|cancel)/.test(schedule)) expect(result).toEqual(expected);
    },
  });
  expect(passed).toBeGreaterThan(5);
});

test('TestCadre has a board, and still skips time', async () => {
  const cadre = await TestCadre.create(TEAM);
  try {
    const [post, failing] = [posting('yesterday'), posting('withdrawn', fail)];
    const model = saying(use('postNote', { text: 'today' }), 'Done.');
    const input = running(async ({ call, sleep }) => {
      await Promise.allSettled([call(worker, post), call(worker, failing)]);
      await sleep('1d');
      await call(listener, model);
      await sleep('1d');
      return call(worker, READ);
    });
    expect(await (await cadre.client.start('main', input)).result()).toEqual(['yesterday', 'today']);
  } finally {
    await cadre.close();
  }
});

describe('the names of the board stay free', () => {
  const NAMES = ['board', 'note', 'postNote'];
  function run(
    lead: Parameters<typeof callAgent>[0],
    others: readonly (typeof lead)[] = [],
  ): Promise<unknown> {
    const input = z.null();
    const task = defineTask({
      name: 'board',
      description: 'Runs',
      input,
      run: (_input, { call }) => call(lead, 'Go.'),
    });
    return callTask('board', null, { config: defineTeam({ agents: [lead, ...others], tasks: [task] }) });
  }
  function makeLead(replies: readonly ReturnType<typeof use>[], options: object): Parameters<typeof run>[0] {
    const model = ScriptedModel.imitate('openai/gpt-6-luna', ({ turn, messages }) => {
      const results = messages.filter(({ role }) => role === 'tool').map(({ text }) => text);
      return replies[turn - 1] ?? results.join();
    });
    return modelAgent({ name: 'lead', description: 'Leads', model, instructions: 'Lead.', ...options });
  }
  const makeTool = (work: () => unknown): object => ({
    description: 'Works',
    input: z.object({}),
    trusted: true,
    run: work,
  });

  test('for tools', async () => {
    const tools = Object.fromEntries(NAMES.map((name) => [name, makeTool(() => name)]));
    expect(
      await run(
        makeLead(
          NAMES.map((name) => use(name, {})),
          { tools },
        ),
      ),
    ).toBe(NAMES.join());
  });

  test('for delegates and tools of an agent with a board', async () => {
    const agents = [
      agent('board', (_input, { board }) => board.post(1).then(() => 'board'), { trusted: true }),
    ];
    const options = { board: true, agents, tools: { note: makeTool(() => 'note') } };
    expect(await run(makeLead([use('note', {}), use('board', { input: 'Go.' })], options), agents)).toBe(
      'note,board',
    );
  });

  test("for a tool's failure", async () => {
    const tools = {
      pin: makeTool(() => Promise.reject(ApplicationFailure.nonRetryable('No room', 'BoardFull'))),
    };
    await expect(run(makeLead([use('pin', {})], { tools }))).rejects.toThrow('No room');
  });

  test('for a recorded call', async () => {
    const reader = agent('reader', async (_input, { calls, tool, board }) => [
      await calls.run({ kind: 'tool', name: 'board', request: {}, run: async () => 'call' }),
      await tool('board', () => 'tool')(null),
      await board.read(),
    ]);
    expect(await run(reader)).toEqual(['call', 'tool', []]);
  });
});
