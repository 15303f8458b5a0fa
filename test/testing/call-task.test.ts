// `callTask` for tasks with `run`. test/guarantees covers tasks with `plan`.
import { z } from 'zod';
import { ApplicationFailure, type RunContext, defineAgent, defineTask } from '../../src';
import { type CallTaskOptions, callTask } from '../../src/testing/call-task';

const DAY = 24 * 60 * 60 * 1000;
let log: string[];

const common = { description: 'For tests', input: z.string(), output: z.string() };
const book = defineAgent({
  ...common,
  name: 'book',
  act(item, { attempt }) {
    if (item === 'car') throw ApplicationFailure.nonRetryable('sold out', 'SoldOut');
    if (item === 'ferry' && attempt === 1) throw new Error('busy');
    log.push(item);
    return item;
  },
  compensate: ({ input }) => void log.push(`undo ${input}`),
});
const slow = defineAgent({
  ...common,
  name: 'slow',
  act: (_item, { signal }) =>
    new Promise<string>((_resolve, reject) => {
      signal.throwIfAborted();
      signal.addEventListener('abort', () => reject(signal.reason));
    }),
  compensate: () => void log.push('undo slow'),
});
const curious = defineAgent({
  ...common,
  name: 'curious',
  act: async (_item, { ask }) => (await ask({ name: 'tone', question: 'Tone?' })).answer,
});
const origins = defineAgent({
  ...common,
  name: 'origins',
  trusted: true,
  act: (_item, { inputFrom }) => inputFrom.join(),
});
const lead = defineAgent({ ...common, name: 'lead', act: (item, { call }) => call(book, item) });

describe.each([false, true])('with full: %s', (full) => {
  function run(body: (context: RunContext) => unknown, options?: CallTaskOptions): Promise<unknown> {
    log = [];
    const job = defineTask({
      name: 'job',
      description: 'For tests',
      input: z.string(),
      run: (_input, context) => body(context),
    });
    return callTask('job', '', {
      config: { agents: [book, slow, curious, origins, lead], tasks: [job] },
      full,
      ...options,
    });
  }

  test('messages arrive in order by name, without those that fail the schema', async () => {
    const messages = [{ name: 'end' }, ...[1, 'two', 3].map((data) => ({ name: 'bid', data }))];
    const schema = z.number();
    expect(
      await run(
        async ({ receive }) => [
          await receive('bid', { schema }),
          await receive('bid', { schema }),
          await receive('end'),
        ],
        { messages },
      ),
    ).toEqual([1, 3, null]);
  });

  test('the data of a message is JSON, as after `task.send`', async () => {
    const messages = [{ name: 'at', data: new Map([[1, 2]]) }];
    await expect(run(({ receive }) => receive('at'), { messages })).rejects.toThrow('JSON');
  });

  test('a missing message names the option', async () => {
    await expect(run(({ receive }) => receive('bid'))).rejects.toThrow("messages: [{ name: 'bid'");
  });

  test('a message beats a sleep and a time limit', async () => {
    const messages = [{ name: 'bid', data: 1 }];
    expect(
      await run(
        ({ receive, sleep }) => Promise.race([sleep('1 day'), receive('bid', { within: '1 hour' })]),
        { messages },
      ),
    ).toBe(1);
  });

  test('sleeps and time limits only advance `now`', async () => {
    const result = await run(async ({ sleep, receive, now }) => {
      const start = now();
      await sleep('2 days');
      const type = await receive('bid', { within: '1 day' }).catch((error: { type: string }) => error.type);
      return [type, now() - start];
    });
    expect(result).toEqual(['MessageTimedOut', 3 * DAY]);
  });

  test('answers are found by the ids of the questions', async () => {
    const answers = { ask: 'a', 'ask-2': 'b', tone: { answer: 'calm', by: 'ada' } };
    expect(
      await run(
        async ({ ask }) => [
          await ask('First?'),
          await ask('Second?'),
          await ask({ name: 'tone', question: 'Tone?' }),
        ],
        { answers },
      ),
    ).toMatchObject([{ answer: 'a' }, { answer: 'b' }, answers.tone]);
  });

  test('a missing answer to an agent cannot be caught', async () => {
    const body = ({ call }: RunContext) => call(curious, '').catch(() => 'caught');
    await expect(run(body)).rejects.toMatchObject({ type: 'QuestionAsked' });
    expect(await run(body, { answers: { tone: 'calm' } })).toBe('calm');
  });

  test('a missing answer cannot be caught, and names the option', async () => {
    await expect(
      run(({ ask }) => ask({ name: 'tone', question: 'Tone?' }).catch(() => 'caught')),
    ).rejects.toMatchObject({
      type: 'QuestionAsked',
      message: expect.stringContaining("{ 'tone':") as string,
    });
  });

  test('an answer that is no option cannot be caught', async () => {
    await expect(
      run(({ ask }) => ask({ question: 'Tone?', options: ['calm', 'lively'] }).catch(() => 'caught'), {
        answers: { ask: 'loud' },
      }),
    ).rejects.toThrow('calm or lively');
  });

  test('approvals are granted unless they are refused', async () => {
    const body = async ({ call }: RunContext) => [
      await call(book, 'room'),
      await call(book, 'suite', { approval: true }),
    ];
    expect(await run(body)).toEqual(['room', 'suite']);
    await expect(run(body, { approvals: { 'book-2': 'no' } })).rejects.toMatchObject({
      details: { failed: { failure: { type: 'ApprovalRefused' } } },
    });
    expect(log).toEqual(['room', 'undo room']);
    await expect(run(body, { approvals: { book: 'no' } })).rejects.toThrow(
      'a step with an approval (book-2)',
    );
  });

  test.each([book, lead])('a caught failure of $name undoes only its step', async (agent) => {
    const result = await run(async ({ call }) => [
      await call(book, 'room'),
      await call(agent, 'car').catch((error: { details: unknown }) => error.details),
    ]);
    expect(result).toMatchObject(['room', { failed: { agent: agent.name } }]);
    expect(log).toEqual(['room', 'undo car']);
  });

  test.each([book, lead])('an uncaught failure of $name rejects, and only `full` undoes', async (agent) => {
    const failure = { type: 'SoldOut' };
    await expect(run(({ call }) => call(book, 'room').then(() => call(agent, 'car')))).rejects.toMatchObject(
      full ? { type: 'StepFailed', details: { failed: { failure } } } : failure,
    );
    expect(log).toEqual(full ? ['room', 'undo car', 'undo room'] : ['room']);
  });

  test('an error of the function rejects, and only `full` undoes', async () => {
    await expect(
      run(({ call }) => call(book, 'room').then(() => Promise.reject(new Error('too small')))),
    ).rejects.toThrow('too small');
    expect(log).toEqual(full ? ['room', 'undo room'] : ['room']);
  });

  test('only `full` retries', async () => {
    expect(await run(({ call }) => call(book, 'ferry').catch(() => 'failed'))).toBe(
      full ? 'ferry' : 'failed',
    );
  });

  test('a running loser of a race is undone', async () => {
    expect(await run(({ call }) => Promise.race([call(slow, ''), call(book, 'room')]))).toBe('room');
    expect(log).toEqual(['room', 'undo slow']);
  });

  test('a completed loser of a race is undone', async () => {
    await run(({ call, sleep }) =>
      Promise.race([call(book, 'room'), call(book, 'tent')]).then(() => sleep('1 day')),
    );
    expect(log).toEqual(['room', 'tent', 'undo tent']);
  });

  test('a call is trusted until an untrusted result or a message arrives', async () => {
    const result = await run(
      async ({ ask, call, receive }) => [
        await call(origins, '', { trusted: false }),
        await ask('Go?').then(() => call(origins, '')),
        await receive('bid').then(() => call(origins, '')),
        await call(origins, '', { trusted: true }),
      ],
      { answers: { ask: 'yes' }, messages: [{ name: 'bid' }] },
    );
    expect(result).toEqual(['run', '', 'receive', '']);
  });

  test('a function that does not repeat its calls rejects with the difference', async () => {
    let clock = 0;
    await expect(run(({ call }) => call(book, `${(clock += 1)}`))).rejects.toThrow('was "1" and is now "2"');
    expect(log).toEqual(['1']);
  });

  test('a budget cannot be caught', async () => {
    await expect(
      run(({ call }) => call(book, 'room').then(() => call(book, 'tent').catch(() => 'caught')), {
        budget: { steps: 1 },
      }),
    ).rejects.toMatchObject({ type: 'BudgetReached' });
  });

  test('an agent outside the team and a vote are named', async () => {
    await expect(run(({ call }) => call({ ...book, name: 'other' }, ''))).rejects.toThrow(
      'the agent "other"',
    );
    await expect(run(({ call }) => call([book, lead], ''))).rejects.toThrow('needs TestCadre');
  });
});

test('the name of an agent is refused with the task that would call it', async () => {
  await expect(callTask('book', 'hotel', { config: { agents: [book] } })).rejects.toMatchObject({
    type: 'InputInvalid',
    message: expect.stringMatching(/^"book" is an agent, not a task.*call\(agent, input\)/),
  });
});
