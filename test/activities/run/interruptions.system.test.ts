// Calls next to pivots, cancellations, time limits, terminations and forks.
import { WithStartWorkflowOperation } from '@temporalio/client';
import { ApplicationFailure } from '@temporalio/common';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { STOP_UPDATE } from '../../../src/core/delegation/stop-requests';
import type { CadreError } from '../../../src/core/errors/failures';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { longTest } from '../../support/long-test';
import { book, broken, echo, hang, lead, mail, stepIs, useStage, world } from './stage';

const refuse = () => Promise.reject(ApplicationFailure.nonRetryable('no', 'Refused'));
const first = agent('first', refuse, { skills: ['drive'] });
const second = agent('second', (input) => input, { skills: ['drive'] });
const quick = agent('quick', (input, context) => world.lead(input, context), {
  policy: { local: true, startToClose: 5000 },
});
const refund = agent('refund', (input) => world.log.push(JSON.stringify(input)));
const { start, end, run, client } = useStage({
  cache: '0',
  agents: [first, second, quick, refund],
});

const PIVOT = { kind: 'pivot' } as const;
const typeOf = (error: CadreError) => error.type;
const temporal = ({ id }: TaskHandle<unknown>) => client().temporal.workflow.getHandle(id);
const fork = async ({ id }: TaskHandle<unknown>) => client().task((await client().fork(id)).id);

async function answer(task: TaskHandle<unknown>, step: string, kind: string, text = 'yes') {
  await stepIs(task, step, kind);
  const question = await task.question(step);
  await task.answer(step, text, { hash: question.hash });
  return question;
}

longTest('an answer that arrives with the start of the next run is accepted', async () => {
  const asking = await start(async ({ ask }) => (await ask('Ready?')).answer);
  const snapshot = await stepIs(asking, 'ask', 'asking');
  const { hash } = await asking.question('ask');
  const { runId, taskQueue } = await temporal(asking).describe();
  await temporal(asking).terminate();
  const next = client().task(`${asking.id}-next`);
  const origin = { kind: 'continuedAsNew', workflowId: asking.id, runId };
  await client().temporal.workflow.executeUpdateWithStart('answer', {
    args: [{ step: 'ask', answer: 'yes', hash, note: '' }],
    startWorkflowOperation: new WithStartWorkflowOperation('task', {
      workflowId: next.id,
      taskQueue,
      args: [{ snapshot, origin, overrides: {} }],
      workflowIdConflictPolicy: 'FAIL',
    }),
  });
  expect(await end(next)).toBe('yes');
});

describe('a pivot', () => {
  test('a cancellation after it does not stop messages while a question is open', async () => {
    const task = await start(async ({ call, ask, receive }) => {
      await call(mail, 'pay', PIVOT);
      return Promise.race([ask('Shipped?'), receive('shipped')]);
    });
    await stepIs(task, 'ask', 'asking');
    await temporal(task).cancel();
    await task.send('shipped', 'today');
    expect(await end(task)).toBe('today');
  });

  longTest('a cancellation during it takes effect if it fails', async () => {
    world.lead = (_input, { call }) => call(echo, 1, { approval: true }).then(refuse);
    const task = await start(async ({ call, sleep }) => {
      await call(book, 'room');
      await call(lead, 'pay', PIVOT).catch(() => sleep('2 days'));
    });
    await stepIs(task, 'lead.echo', 'awaitingApproval');
    await temporal(task).cancel();
    await answer(task, 'lead.echo', 'awaitingApproval');
    expect(await end(task)).toMatchObject({ type: 'Cancelled' });
    expect(world.log).toEqual(['room', 'undo room']);
  });

  longTest('a time limit during it takes effect if it fails', async () => {
    world.lead = async (_input, { call, task }) => {
      await until(async () => (await client().task(task).describe()).state.cancellation !== undefined);
      return call(echo, 1).then(refuse);
    };
    world.run = ({ call, sleep }) => Promise.allSettled([call(lead, 'pay', PIVOT), sleep('2 days')]);
    const task = await client().start({ goal: 'pay', task: 'job', input: {}, timeLimit: 3000 });
    expect(await end(task)).toMatchObject({ type: 'TimeLimitReached' });
  });

  longTest.each([
    ['fails', refuse, { type: 'TimeLimitReached' }],
    ['completes', () => 'paid', ['paid']],
  ])(
    'a time limit while it waits for a delegate counts only after a failure: it %s',
    async (_title, outcome, expected) => {
      world.lead = (_input, { call }) => call(echo, 1, { approval: true }).then<unknown>(outcome);
      world.run = async ({ call, sleep }) => [await call(lead, 'pay', PIVOT).catch(() => sleep('2 days'))];
      const task = await client().start({ goal: 'pay', task: 'job', input: {}, timeLimit: 6000 });
      await until(async () =>
        ((await temporal(task).fetchHistory()).events ?? []).some((event) => event.timerFiredEventAttributes),
      );
      await answer(task, 'lead.echo', 'awaitingApproval');
      expect(await end(task)).toMatchObject(expected);
    },
  );

  longTest('an expired question after it can be caught', async () => {
    const result = await run(async ({ call, ask }) => {
      await call(mail, 'pay', PIVOT);
      return ask({ question: 'Happy?', answerWithin: 1000 }).catch(typeOf);
    });
    expect(result).toBe('QuestionExpired');
  });

  test('a task that is terminated after it continues', async () => {
    const task = await start(async ({ call, receive }) => {
      await call(broken, 'car').catch(() => call(book, 'train'));
      await call(mail, 'pay', PIVOT);
      return call(mail, await receive('address'));
    });
    await stepIs(task, 'receive', 'suspended');
    await temporal(task).terminate();
    const resumed = await client().resumeSaga(task.id);
    await resumed.send('address', 'Rome');
    expect(await end(resumed)).toBe('Rome done');
    expect(world.log).toEqual(['undo car', 'train', 'pay', 'Rome']);
  });
});

test('a terminated caller is undone after its delegates', async () => {
  world.lead = async (_input, { call }) => [
    await call(book, 'room'),
    await call(mail, 'hi', { approval: true }),
  ];
  const task = await start(({ call }) => call(lead, 'trip'));
  await stepIs(task, 'lead.mail', 'awaitingApproval');
  await temporal(task).terminate();
  expect(await end(await client().resumeSaga(task.id))).toMatchObject({ type: 'TerminatedBefore' });
  expect(world.log).toEqual(['room', 'undo room', 'undo trip']);
});

describe('a fork', () => {
  test('repeats the undone delegates after a caught failure', async () => {
    world.lead = async (_input, { call }) => [await call(mail, 'hi'), await call(book, 'room')];
    const task = await start(async ({ call }) => [
      await call(broken, 'bus').catch(typeOf),
      await call(lead, 'trip'),
      await call(broken, 'car'),
    ]);
    await end(task);
    Object.assign(world, { log: [], isBroken: false });
    expect(await end(await fork(task))).toEqual(['StepFailed', ['hi done', 'room done'], 'fixed']);
    expect(world.log).toEqual(['room']);
  });

  longTest('repeats a failed call whose error was thrown again after a clean-up', async () => {
    const task = await start(async ({ call }) => {
      try {
        return await call(broken, 'car');
      } finally {
        await call(echo, 'clean up');
      }
    });
    await end(task);
    world.isBroken = false;
    expect(await end(await fork(task))).toBe('fixed');
  });

  longTest('waits again for a message that came too late', async () => {
    const task = await start(({ receive }) => receive('signed', { within: 100 }));
    await end(task);
    const before = Date.now();
    const forked = await fork(task);
    await end(forked);
    expect((await forked.describe()).state.plan?.steps[1]?.wait?.until).toBeGreaterThan(before);
  });
});

longTest('a call is reassigned with its large input', async () => {
  const large = 'x'.repeat(50_000);
  world.lead = (input, { call }) => call(first, input);
  expect(await run(({ call }) => Promise.all([call(first, 1), call(lead, large)]))).toEqual([1, large]);
});

longTest('a failed vote can be caught', async () => {
  expect(await run(({ call }) => call([broken, first], 1).catch(typeOf))).toBe('StepFailed');
});

longTest('a vote and an approval can lose a race', async () => {
  const result = await run(({ call }) =>
    Promise.race([call([hang, broken], 1), call(book, 'room', { approval: true }), call(echo, 'won')]),
  );
  expect([result, world.log]).toEqual(['won', []]);
});

test('a person decides about the completed loser in an async function, and the result stays', async () => {
  const task = await start(async ({ call, receive }) => {
    await Promise.race([(async () => [await call(book, 'tent')])(), Promise.resolve()]);
    return Promise.race([receive('go'), receive('other')]);
  });
  await stepIs(task, 'book', 'completed');
  await task.send('go', 'done');
  await stepIs(task, 'race-losers', 'asking');
  await task.send('other', 'too late');
  expect(world.log).toEqual(['tent']);
  const question = await answer(task, 'race-losers', 'asking', 'undo');
  expect(question).toMatchObject({ options: ['keep', 'undo'], about: { calls: [{ step: 'book' }] } });
  expect([await end(task), world.log]).toEqual(['done', ['tent', 'undo tent']]);
});

describe('`cancel({ step })`', () => {
  const failureOf = (error: CadreError) => error.message;

  test('stops and undoes one call with its calls, while the other continues', async () => {
    world.lead = async (_input, { call }) => (await call(book, 'tent'), call(hang, 'boat'));
    const task = await start(async ({ call, receive }) => {
      const other = receive('go').then(() => call(book, 'room'));
      return [await call(lead, 'trip').catch(failureOf), await other];
    });
    await stepIs(task, 'lead.hang', 'scheduled');
    await task.cancel({ step: 'lead' });
    await task.cancel({ step: 'lead' });
    await task.send('go');
    expect(await end(task)).toEqual(['Step "lead" (lead) failed: A person stopped this call', 'room done']);
    expect(world.log).toEqual(['tent', 'undo boat', 'undo tent', 'undo trip', 'room']);
  });

  longTest('withdraws an approval and ends a vote', async () => {
    const task = await start(({ call }) =>
      Promise.all(
        [call(book, 'room', { approval: true }), call([hang, hang], 1)].map((one) => one.catch(typeOf)),
      ),
    );
    await stepIs(task, 'book', 'awaitingApproval');
    await stepIs(task, 'vote', 'voting');
    await task.cancel({ step: 'book' });
    expect((await task.describe()).state.phase).toEqual({ kind: 'running' });
    await task.cancel({ step: 'vote' });
    expect([await end(task), world.log]).toEqual([['StepFailed', 'StepFailed'], []]);
  });

  test('refuses wrong arguments, a pivot and the steps after it, and changes nothing', async () => {
    const task = await start(async ({ call }) => [
      await call(book, 'room'),
      await call(mail, 'pay', { ...PIVOT, approval: true }),
      await call(mail, 'receipt', { approval: true }),
    ]);
    await stepIs(task, 'mail', 'awaitingApproval');
    for (const [argument, message] of [
      [{ steps: 'book' }, '`steps` is not an option of task.cancel'],
      ['book', 'the argument of task.cancel'],
      [{ step: undefined }, 'the id of a step'],
      [{ step: 'boat' }, 'no such step'],
      [{ step: 'run' }, 'cancel the whole task'],
      [{ step: 'book' }, 'it has ended'],
      [{ step: 'mail' }, 'a pivot and the steps after it'],
    ] as const)
      await expect(task.cancel(argument as never)).rejects.toThrow(message);
    await answer(task, 'mail', 'awaitingApproval');
    await stepIs(task, 'mail-2', 'awaitingApproval');
    await expect(
      temporal(task).executeUpdate(STOP_UPDATE, { args: [{ step: 'mail-2' }] }),
    ).rejects.toMatchObject({
      cause: { type: 'CancelRefused' },
    });
    await answer(task, 'mail-2', 'awaitingApproval');
    await end(task);
    expect(world.log).toEqual(['room', 'pay', 'receipt']);
  });
});

longTest('an abort stops a running call, and a fork keeps its failure', async () => {
  const task = await start(async ({ call, receive }) => {
    const controller = new AbortController();
    const stopped = call(hang, 'boat', { signal: controller.signal }).catch(typeOf);
    await receive('stop');
    controller.abort();
    return [await stopped, await call(book, 'room'), await receive('end')];
  });
  await stepIs(task, 'hang', 'scheduled');
  await task.send('stop');
  await stepIs(task, 'receive-2', 'suspended');
  for (const one of [await fork(task), task]) {
    await one.send('end');
    expect(await end(one)).toEqual(['StepFailed', 'room done', null]);
  }
  expect(world.log).toEqual(['undo boat', 'room']);
});

longTest('a fork repeats no call that has followed the undone loser of a race', async () => {
  const task = await start(async ({ call, receive }) => {
    await Promise.race([call(book, 'tent'), Promise.resolve()]);
    await receive('go');
    await call(mail, 'letter');
    return receive('end');
  });
  await stepIs(task, 'book', 'completed');
  await task.send('go');
  await stepIs(task, 'receive-2', 'suspended');
  let at = 0;
  for await (const { number } of task.events()) at = number;
  await task.send('end');
  await end(task);
  const forked = client().task((await client().fork(task.id, { at: { number: at } })).id);
  await forked.send('end');
  await end(forked);
  expect(world.log).toEqual(['tent', 'letter', 'undo tent']);
});

test('an approval shows a stored input, and a refusal can be caught', async () => {
  world.lead = (_input, { call }) => call(book, 'suite '.repeat(100), { approval: true }).catch(typeOf);
  const task = await start(({ call }) => call(lead, 'trip'));
  expect(JSON.stringify(await answer(task, 'lead.book', 'awaitingApproval', 'no'))).toContain('suite suite');
  expect([await end(task), world.log]).toEqual(['StepFailed', []]);
});

test('a caller that asks a question is approved once', async () => {
  world.lead = async (_input, { call, ask }) => [
    await call(echo, 1),
    (await ask({ name: 'sure', question: 'Sure?' })).answer,
  ];
  const task = await start(({ call }) => call(lead, 'trip', { approval: true }));
  await answer(task, 'lead', 'awaitingApproval');
  await answer(task, 'lead', 'asking');
  expect(await end(task)).toEqual([1, 'yes']);
});

longTest('another agent undoes the calls of a delegate', async () => {
  const large = 'x'.repeat(1000);
  world.lead = async (_input, { call }) => {
    await call(echo, large, { compensate: { agent: refund } });
    await call(echo, 7, { compensate: { agent: refund, input: (output) => ({ output }) } });
    return refuse();
  };
  await run(({ call }) => call(lead, 'trip'));
  expect(world.log).toEqual(['{"output":7}', expect.stringContaining(`"input":"${large}"`), 'undo trip']);
});

longTest('local agents call, are called and fail', async () => {
  world.lead = (input, { call }) =>
    input === 0 ? refuse() : call(quick, Number(input) - 1).catch(() => call(book, 'room'));
  expect(await run(({ call }) => Promise.all([call(quick, 2), call(quick, 0).catch(typeOf)]))).toEqual([
    'room done',
    'StepFailed',
  ]);
});

longTest('a local agent can lose a race', async () => {
  world.lead = (input, context) => (input === 0 ? 'won' : hang.act(input, context));
  expect(await run(({ call }) => Promise.race([call(quick, 1), call(quick, 0)]))).toBe('won');
});

longTest.each(['a new', 'the same'])('a message after a lost race waits for %s `receive`', async (which) => {
  const task = await start(async ({ receive, sleep, ask }) => {
    const signed = receive('signed').then(String);
    await Promise.race([signed, sleep(1)]);
    await ask('Reminded?');
    return which === 'a new' ? receive('signed', { within: 1000 }) : signed;
  });
  await stepIs(task, 'ask', 'asking');
  await task.send('signed', 'Ada');
  await answer(task, 'ask', 'asking');
  expect(await end(task)).toBe('Ada');
});

describe('`context.call`', () => {
  test('fails inside `once`', async () => {
    world.lead = (_input, { call, once }) =>
      once('booking', async () => call(book, await Promise.resolve('room')));
    expect(await run(({ call }) => call(lead, 'trip'))).toMatchObject({
      message: expect.stringContaining('inside `once`'),
    });
  });

  longTest('fails its caller if nothing awaits its failure', async () => {
    world.lead = (_input, { call }) => void call(broken, 'car');
    expect(await run(({ call }) => call(lead, 'trip'))).toMatchObject({
      details: { failed: { step: 'lead.broken' } },
    });
  });

  longTest('rejects in the same order in each attempt', async () => {
    world.lead = (_input, { call }) =>
      Promise.all([call(book, 'room', { approval: true }), call(broken, 'car')]).catch((error: Error) =>
        call(echo, error.message),
      );
    const task = await start(({ call }) => call(lead, 'trip'));
    await stepIs(task, 'lead.echo', 'completed');
    await answer(task, 'lead.book', 'awaitingApproval', 'no');
    expect(await end(task)).toContain('sold out');
  });
});
