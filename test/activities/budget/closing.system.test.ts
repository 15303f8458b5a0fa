// A cancellation closes an account at once. Only `closing.long.test.ts` waits for the accounts' timers.
import { NOTHING_SPENT } from '../../../src/core/budget/account';
import { taskAccount } from '../../../src/core/budget/budget';
import { threadKey, threadWorkflowId } from '../../../src/core/thread/turn';
import { mapConcurrently } from '../../../src/util/map-concurrently';
import { step } from '../../support/agents';
import { until } from '../../support/cli';
import {
  ONE_CALL,
  REACHED,
  accountOf,
  budgets,
  cadre,
  close,
  newName,
  paid,
  parent,
  reserve,
  send,
  start,
  stored,
  useAccounts,
  workflowOf,
  workflowsWith,
} from './closing-stage';

useAccounts();

test('a closed account is readable, and a resume continues with its usage', async () => {
  const task = await start(5, { budget: { calls: 2 } });
  await expect(task.result()).rejects.toMatchObject(REACHED);
  const account = await accountOf(task);
  await close(account);
  const closed = { account, running: false, refused: 1, rows: [{}, { unit: 'calls', allowed: 2, used: 2 }] };
  expect(await cadre.client.budgets.read(account)).toMatchObject(closed);
  await until(async () => (await workflowsWith('Completed')) === 1);
  expect(await cadre.client.budgets.list()).toMatchObject([closed]);

  const resumed = await task.resume({ budget: { calls: 3 } });
  await expect(resumed.result()).rejects.toMatchObject(REACHED);
  expect(paid).toBe(3);
  await until(async () => (await budgets.state(account)).used.calls === 3);
});

test('a late child pays from the rest of a closed budget, and a fork gets a separate one', async () => {
  const task = await start(2, { budget: { calls: 3 } });
  await task.result();
  await close(await accountOf(task));
  await expect((await start(2, { parent })).result()).rejects.toMatchObject(REACHED);
  expect(paid).toBe(3);
  const { id } = await cadre.client.fork(task.id, { at: { number: 2 }, repeatEffects: true });
  await cadre.client.task(id).result();
  expect(paid).toBe(5);
});

test('an account opens while 120 local agents wait for it', async () => {
  const steps = Array.from({ length: 120 }, (_, number) => step(`s${number}`, 'local'));
  const task = await cadre.client.start({ goal: 'count', plan: { steps }, budget: { steps: 1000 } });
  // Each agent returns the number of its attempt.
  expect(Object.values(await task.result())).toEqual(steps.map(() => 1));
});

test('a batch that continues with a larger budget keeps the usage of its closed account', async () => {
  const run = async (calls: number): Promise<void> => {
    const batch = await cadre.client.batch({
      id: 'rows',
      task: 'pay',
      rows: [1, 1, 1, 1],
      atOnce: 1,
      budget: { calls },
    });
    const read = async (): Promise<void> => {
      for await (const { kind } of batch.results()) expect(kind).toBe('completed');
    };
    await expect(read()).rejects.toMatchObject(REACHED);
    expect(paid).toBe(calls);
    await close(taskAccount(batch.root));
  };
  await run(2);
  await run(3);
});

test('a thread counts each turn once after its account has closed or was terminated', async () => {
  const thread = cadre.client.thread('chat', { agent: 'payer', budget: { calls: 4 } });
  const account = taskAccount(threadWorkflowId('cadre', threadKey(cadre.server.namespace, 'cadre', 'chat')));
  const say = async (): Promise<unknown> => (await thread.send('hello')).result();
  await say();
  await close(account);
  await say();
  await until(async () => (await budgets.state(account)).used.calls === 2);
  await workflowOf(account).terminate();
  await say();
  await close(account);
  await say();
  await expect(say()).rejects.toMatchObject(REACHED);
  expect(paid).toBe(4);
});

test('a refused turn of a thread uses no step after the account has closed', async () => {
  const chat = async (steps: number) =>
    (await cadre.client.thread('refused', { agent: 'payer', budget: { steps } }).send('hi')).result();
  await chat(1);
  await expect(chat(1)).rejects.toMatchObject(REACHED);
  await close(taskAccount(threadWorkflowId('cadre', threadKey(cadre.server.namespace, 'cadre', 'refused'))));
  await chat(2);
  await expect(chat(2)).rejects.toMatchObject(REACHED);
  expect(paid).toBe(2);
});

test('a late settlement and a repeated message count once', async () => {
  const account = newName();
  const reservation = { do: 'reserve', id: 'a', amount: ONE_CALL } as const;
  await send(account, reservation, 'slow');
  await close(account, 1);
  expect((await reserve(account, 'b')).short).toMatchObject({ 0: { reserved: 1 } });
  await close(account, 1);
  await send(account, { ...reservation, do: 'settle' });
  await send(account, reservation, 'slow');
  const state = await budgets.state(account);
  expect(state).toMatchObject({ used: ONE_CALL, reserved: NOTHING_SPENT });
  expect(state).toEqual(await workflowOf(account).query('account'));
});

test('a message that arrives between storing and closing is kept', async () => {
  const account = newName();
  await reserve(account, 'a', 2);
  const { artifacts } = cadre.client;
  const record = artifacts.record.bind(artifacts);
  let late: Promise<unknown> | undefined;
  jest.spyOn(artifacts, 'record').mockImplementation(async (name, content) => {
    const written = await record(name, content);
    if (name.startsWith(stored.folderOf(account))) await (late ??= reserve(account, 'b', 2));
    return written;
  });
  await workflowOf(account).cancel();
  await until(() => late !== undefined);
  await late;
  await untilTimers(account, 2);
  expect((await reserve(account, 'c', 2)).short).toMatchObject({ 0: { reserved: 2 } });
});

/** Waits until the account has started this number of timers. It starts one before each retry, and after each try to close. */
function untilTimers(account: string, count: number): Promise<void> {
  return until(async () => {
    const { events } = await workflowOf(account).fetchHistory();
    return (events ?? []).filter((event) => event.timerStartedEventAttributes).length >= count;
  });
}

test('messages that race with closing are all answered and counted', async () => {
  await mapConcurrently([0, 1, 2, 3, 5, 8, 12, 20], 4, async (requests) => {
    const account = newName();
    await reserve(account, 'a', 2);
    await workflowOf(account).cancel();
    for (let left = requests; left > 0; left -= 1) await workflowOf(account).describe();
    expect(await reserve(account, 'b', 2)).toEqual({ short: {} });
    expect((await reserve(account, 'c', 2)).short).toMatchObject({ 0: { reserved: 2 } });
  });
});

test('an account stays open if the store fails', async () => {
  const account = newName();
  await reserve(account, 'a');
  jest.spyOn(cadre.client.artifacts, 'record').mockRejectedValue(new Error('down'));
  await workflowOf(account).cancel();
  await untilTimers(account, 5);
  expect(await budgets.read(account)).toMatchObject({ running: true, state: { reserved: ONE_CALL } });
});

test('an account opens with its usage if each read of the store is slower than an attempt waits', async () => {
  const account = newName();
  await reserve(account, 'a');
  await close(account, 1);
  const { artifacts } = cadre.client;
  const recall = artifacts.recall.bind(artifacts);
  const { promise: isFast, resolve } = makeGate();
  jest.spyOn(artifacts, 'recall').mockImplementation((name) => isFast.then(() => recall(name)));
  const answer = reserve(account, 'b');
  // The timer of a retry shows that the workflow task has ended, and has given up its slot.
  await untilTimers(account, 1);
  resolve();
  expect((await answer).short).toMatchObject({ 0: { reserved: 1 } });
});

function makeGate() {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((done) => (resolve = done));
  return { promise, resolve };
}

test('an account does not answer until it has read its stored usage', async () => {
  const account = newName();
  await reserve(account, 'a');
  await close(account, 1);
  const recall = jest.spyOn(cadre.client.artifacts, 'recall').mockRejectedValue(new Error('down'));
  const answer = reserve(account, 'b');
  await until(() => recall.mock.calls.length >= 2);
  recall.mockRestore();
  expect((await budgets.state(account)).reserved).toEqual(ONE_CALL);
  expect((await answer).short).toMatchObject({ 0: { reserved: 1 } });
});
