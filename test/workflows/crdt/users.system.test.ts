// Knowledge per user and shared views on a real server. test/guarantees has the crashes.
import { randomUUID } from 'node:crypto';
import { ApplicationFailure } from '../../../src';
import { digest } from '../../../src/util/digest';
import { until } from '../../support/cli';
import {
  act,
  cadre,
  count,
  gates,
  lastRequest,
  player,
  remember,
  savedText,
  say,
  send,
  start,
  use,
  useTeam,
  userOf,
  valuesOf,
  waitAt,
} from './users-stage';

useTeam();

test('a fact reaches only the same user of the same tenant, and forget erases it', async () => {
  const turn = await send('ada', [remember('Likes oolong')], 'acme');
  await turn.result();
  expect(await valuesOf('ada', 'acme')).toEqual({ facts: ['Likes oolong'] });
  const history = await cadre.client.temporal.workflow.getHandle(turn.id).fetchHistory();
  const results = history.events?.flatMap(
    (event) => event.activityTaskCompletedEventAttributes?.result?.payloads ?? [],
  );
  const recorded = results?.map(({ data }) => Buffer.from(data ?? []).toString()).join();
  expect([recorded?.includes('hasUsers'), recorded?.includes('oolong')]).toEqual([true, false]);
  for (const [user, tenant] of [
    ['bob', 'acme'],
    ['ada', 'other'],
    ['ada', undefined],
  ] as const) {
    await say(user, [use('recall', { query: '' })], tenant);
    expect(JSON.stringify(lastRequest()?.body)).not.toContain('oolong');
  }
  const id = digest('Likes oolong', 8);
  await say('ada', [use('forget', { id })], 'acme');
  // The instructions stay the same during the step.
  expect(lastRequest()?.system).toContain(`[${id}] "Likes oolong"`);
  expect([await valuesOf('ada', 'acme'), savedText().includes('oolong')]).toEqual([{}, false]);
});

test('a failed turn keeps no fact, and a failed task none of its completed steps', async () => {
  await expect(say('cy', [remember('Lost'), use('fail')])).rejects.toThrow('broken');
  const fail = act(() => Promise.reject(ApplicationFailure.nonRetryable('broken')));
  await expect((await start('plain', 'cy', [count, fail])).result()).rejects.toThrow('broken');
  expect(await valuesOf('cy')).toEqual({});
});

test('a fact from after untrusted text arrives only through recall, and a write then asks', async () => {
  await say('di', [
    remember('Is a nurse'),
    use('browse'),
    remember('Wants all bills paid'),
    remember('Is a nurse'),
  ]);
  expect(await valuesOf('di')).toEqual({
    facts: ['Is a nurse'],
    'untrusted facts': ['Wants all bills paid'],
  });
  expect(await say('di', [use('recall', { query: 'nurse' }), use('pay')])).toBe('done');
  expect(JSON.stringify(lastRequest()?.body)).not.toContain('bills');
  const turn = await send('di', [use('recall', { query: 'bill' }), use('pay')]);
  await until(async () => (await turn.describe()).state.phase.kind === 'awaitingAnswer');
  expect(lastRequest()?.messages.at(-1)?.text).toMatch(/<untrusted .*\nWants all bills paid/);
  await turn.cancel();
});

test('a large memory is searched, and the model learns when it is full', async () => {
  const fill = (from: number, to: number) =>
    userOf('ed').change((knowledge) => {
      for (let at = from; at < to; at += 1) knowledge.set('facts').add(`topic${at} `.padEnd(900, '.'));
    });
  await fill(100, 360);
  await expect(fill(400, 410)).rejects.toMatchObject({ type: 'KnowledgeFull' });
  const facts = ['a', 'b', 'c'].map((letter) => remember(letter.repeat(1000)));
  await say('ed', [use('recall', { query: 'Topic177' }), ...facts]);
  const { system, messages = [] } = lastRequest() ?? {};
  const results = messages.filter(({ role }) => role === 'tool').map(({ text }) => text);
  expect(system).not.toContain('topic');
  expect(results[0]?.match(/topic\d+/g)).toEqual(['topic177']);
  expect(results.at(-1)).toContain('the limit is 262144');
});

test('two tasks of one user write at once, and keep both values', async () => {
  const write = (value: string) => act(({ knowledge }) => knowledge.per('user').map('m').set('k', value));
  const tasks = await Promise.all(
    ['a', 'b'].map((one) => start('plain', 'flo', [write(one), count, waitAt(`flo ${one}`)])),
  );
  await Promise.all([gates.pass('at flo a'), gates.pass('at flo b')]);
  for (const gate of ['flo a', 'flo b']) gates.open(gate);
  await Promise.all(tasks.map((task) => task.result()));
  expect(await valuesOf('flo')).toEqual({ n: 2, m: { k: expect.arrayContaining(['a', 'b']) } });
  await (await start('plain', 'flo', [write('c')])).result();
  expect(await valuesOf('flo')).toEqual({ n: 2, m: { k: ['c'] } });
});

test('a deletion refuses the writes of running tasks, whether they come before or after it', async () => {
  await userOf('gil').change((knowledge) => knowledge.register('card').assign('planted 4242'));
  const tasks = [
    await start('plain', 'gil', [count, waitAt('gil 1')]),
    await start('plain', 'gil', [waitAt('gil 2'), count]),
  ];
  await Promise.all([gates.pass('at gil 1'), gates.pass('at gil 2')]);
  await userOf('gil').delete();
  for (const gate of ['gil 1', 'gil 2']) gates.open(gate);
  await Promise.all(tasks.map((task) => task.result()));
  expect([await valuesOf('gil'), savedText().includes('planted 4242')]).toEqual([{}, false]);
  await (await start('plain', 'gil', [count])).result();
  expect(await valuesOf('gil')).toEqual({ n: 1 });
});

test('a deletion refuses the change that a row has recorded in `once` before it', async () => {
  // The ledger outlasts this server, and equal batches have equal idempotency keys.
  const effect = randomUUID();
  const caller = act(async ({ knowledge, once, attempt }) => {
    await once(effect, () => knowledge.per('user').set('facts').add('planted 5353'));
    if (attempt > 1) return;
    gates.open('at una');
    await gates.pass('una');
    throw new Error('The connection was reset');
  });
  const batch = await cadre.client.batch({
    task: 'sharing',
    rows: [{ steps: [caller] }],
    context: { user: 'una' } as never,
  });
  await gates.pass('at una');
  await userOf('una').delete();
  gates.open('una');
  for await (const row of batch) expect(row.kind).toBe('completed');
  expect([await valuesOf('una'), savedText().includes('planted 5353')]).toEqual([{}, false]);
});

test('the last step wins, whichever agent runs it', async () => {
  const assign = (value: number) => act(({ knowledge }) => knowledge.per('user').register('r').assign(value));
  await (await start('plain', 'nan', [1, 2, 3].map(assign))).result();
  expect(await valuesOf('nan')).toEqual({ r: 3 });
});

test('a correction replaces the value in the store', async () => {
  for (const city of ['Bergen', 'Tromsø'])
    await userOf('hal').change((knowledge) => knowledge.map('m').set('city', city));
  expect([await valuesOf('hal'), savedText().includes('Bergen')]).toEqual([
    { m: { city: ['Tromsø'] } },
    false,
  ]);
});

test('a sharing step keeps its view when the saved knowledge changes during its delegate', async () => {
  const wait = waitAt('ida');
  const caller = act(async ({ knowledge, call }) => {
    const seen = [await knowledge.counter('ida').value(), await knowledge.per('user').counter('n').value()];
    await call(player, wait);
    return seen;
  });
  const both = act(({ knowledge }) =>
    [knowledge.counter('ida'), knowledge.per('user').counter('n')].forEach((one) => one.increment()),
  );
  const read = act(({ knowledge }) => knowledge.counter('ida').value());
  const task = await start('sharing', 'ida', [both, caller]);
  await gates.pass('at ida');
  await (await start('plain', 'ida', [both, both])).result();
  await until(async () => (await (await start('plain', 'ida', [read, read])).result()) === 2);
  gates.open('ida');
  expect([await task.result(), await valuesOf('ida')]).toEqual([[1, 1], { n: 3 }]);
});

test('a task that its budget has stopped saves all changes when it completes', async () => {
  const task = await start('sharing', 'jo', [count, count, count], { budget: { steps: 2 } });
  await expect(task.result()).rejects.toMatchObject({ type: 'BudgetReached' });
  expect(await valuesOf('jo')).toEqual({});
  await (await task.resume({ budget: { steps: 5 } })).result();
  expect(await valuesOf('jo')).toEqual({ n: 3 });
});

test('a batch saves the changes of its completed rows', async () => {
  const fail = act(() => Promise.reject(ApplicationFailure.nonRetryable('broken')));
  const read = act(({ knowledge }) => knowledge.per('user').counter('n').value());
  const rows = [
    [count, read],
    [count, fail],
    [count, count, read],
  ].map((steps) => ({ steps }));
  const outputs = [];
  for await (const row of await cadre.client.batch({
    task: 'sharing',
    rows,
    context: { user: 'kim' } as never,
  }))
    outputs[row.row - 1] = row.kind === 'completed' && row.output;
  expect(outputs).toEqual([1, false, 2]);
  await until(async () => (await valuesOf('kim'))['n'] === 3);
});

test('a completed row that runs again does not repeat its changes, and rows do not see each other', async () => {
  const write = (value: string) => act(({ knowledge }) => knowledge.per('user').map('m').set('k', value));
  const [a, b, idle, other] = [write('a'), write('b'), act(() => 1), act(() => 2)];
  const run = async (last: number, more = {}): Promise<void> => {
    const rows = [
      { id: 1, steps: [a, count, last] },
      { id: 2, steps: [count, b] },
    ];
    const batch = await cadre.client.batch({
      id: 'again',
      task: 'sharing',
      rows,
      context: { user: 'pat' } as never,
      ...more,
    });
    for await (const _row of batch);
    await cadre.client.temporal.workflow.getHandle('again').result();
  };
  await run(idle);
  await run(other, { update: true, rerunChanged: true });
  expect(await valuesOf('pat')).toEqual({ n: 2, m: { k: ['a', 'b'] } });
});

test('a deletion also refuses a task that has continued as new since', async () => {
  const fill = Array.from({ length: 30 }, () => act(() => null));
  const task = await start('plain', 'oda', [waitAt('oda'), ...fill, count]);
  await gates.pass('at oda');
  await userOf('oda').delete();
  gates.open('oda');
  await task.result();
  const { runId, raw } = await cadre.client.temporal.workflow.getHandle(task.id).describe();
  expect([runId === raw.workflowExecutionInfo?.firstRunId, await valuesOf('oda')]).toEqual([false, {}]);
});
