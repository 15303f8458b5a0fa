// A team that only has functions as workers. The worker controller of a real server invokes them in real
// processes.
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { NativeConnection } from '@temporalio/worker';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { stepState } from '../../../src/core/event-log/state';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryLedger } from '../../../src/testing';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { installRuntime } from '../../../src/workers/runtime';
import { agent, step } from '../../support/agents';
import { until } from '../../support/cli';
import { FunctionCadre } from '../../support/function-cadre';
import { queryAwake } from '../../../src/client/deployment/query-awake';

const SOURCE = `
const agents = [
  agent('clerk', async (_input, { ask, once }) => {
    await once('offer', () => note('offered'));
    const { answer } = await ask({ name: 'accept', question: 'Accept?', options: ['yes', 'no'] });
    return once('accept', () => { note('accepted ' + answer); return answer; });
  }),
  agent('counter', async (to, { checkpoint, lastCheckpoint = 0, signal }) => {
    for (let at = lastCheckpoint; at < to; ) {
      await delay(1000, undefined, { signal });
      note('counted ' + ++at);
      checkpoint(at);
    }
    return 'counted';
  }),
  agent('sleeper', () => { note('sleeps'); return delay(60_000); }, {
    policy: { retry: { maximumAttempts: 2, initialInterval: '10ms' } },
  }),
  agent('effects', async (to, { once, idempotencyKey }) => {
    for (let at = 1; at <= to; at += 1) {
      const effect = idempotencyKey + ' ' + at;
      const run = async () => { await delay(50); note(effect); await delay(50); };
      await once('effect ' + at, run, { reconcile: async () => ({ done: isNoted(effect) }) });
    }
    return 'done';
  }, { policy: { retry: { maximumAttempts: 20, initialInterval: '10ms' } } }),
  agent('caller', () => {
    note('called');
    if (isNoted('up')) return 'answered';
    throw new Error('the provider is down');
  }, { policy: { breaker: { minimumCalls: 1, cooldown: '20s' }, retry: { initialInterval: '10ms' } } }),
  agent('late', () => {
    note('tried');
    if (isNoted('up')) return 'done';
    throw new Error('too early');
  }, { policy: { retry: { initialInterval: '20s' } } }),
  agent('renderer', () => { note('rendered'); return 'picture'; }, { pool: 'gpu' }),
  agent('booker', () => { note('booked'); return 'booked'; }, { compensate: () => note('unbooked') }),
];
`;

let cadre: FunctionCadre;
beforeAll(() => installRuntime('ERROR'));
afterEach(() => cadre?.close());

async function asks(task: TaskHandle, id: string): Promise<boolean> {
  return stepState((await task.describe()).state, id).kind === 'asking';
}

test('a task starts, waits for a person and completes without a running worker', async () => {
  cadre = await FunctionCadre.start({ source: SOURCE });
  const { client, emulator } = cadre;
  await emulator.settled();
  const task = await client.start({ goal: 'to buy', plan: { steps: [step('buy', 'clerk')] } });
  await until(() => asks(task, 'buy'));
  await emulator.settled();
  const before = emulator.invocations.length;
  await delay(3000);
  expect(emulator.invocations).toHaveLength(before);
  const { hash } = await task.question('buy');
  await task.answer('buy', 'yes', { hash });
  expect(await task.result()).toEqual({ buy: 'yes' });
  expect(cadre.notes).toEqual(['offered', 'accepted yes']);
  await emulator.settled();
  // One for the deployment, one for the start, and one for the answer.
  expect(emulator.invocations.map(({ outcome }) => outcome)).toEqual(['succeeded', 'succeeded', 'succeeded']);
});

test('a step longer than the function continues in the next invocation from its checkpoint', async () => {
  cadre = await FunctionCadre.start({ source: SOURCE, timeout: 12, options: '{ grace: 500 }' });
  const task = await cadre.client.start({
    goal: 'to count',
    plan: { steps: [step('count', 'counter', { input: 31 })] },
  });
  expect(await task.result()).toEqual({ count: 'counted' });
  expect(cadre.notes).toEqual(Array.from({ length: 31 }, (_, index) => `counted ${index + 1}`));
  // An invocation works for at most 10 s, so three cannot count to 31.
  expect(cadre.emulator.invocations.length).toBeGreaterThan(3);
  expect(cadre.emulator.invocations.filter(({ outcome }) => outcome === 'timedOut')).toEqual([]);
}, 120_000);

test('a step that is too long and records no progress fails instead of starting again for ever', async () => {
  cadre = await FunctionCadre.start({ source: SOURCE, timeout: 12, options: '{ grace: 500 }' });
  // An attempt does not count if it had less time than a whole invocation.
  await cadre.emulator.settled();
  const task = await cadre.client.start({ goal: 'to sleep', plan: { steps: [step('sleep', 'sleeper')] } });
  await expect(task.result()).rejects.toThrow(
    /until its function reached the time limit, and recorded no progress/,
  );
  expect(cadre.notes).toEqual(['sleeps', 'sleeps']);
}, 120_000);

test('functions that are killed while they work have every effect once', async () => {
  cadre = await FunctionCadre.start({ source: SOURCE });
  const { emulator, client } = cadre;
  const tasks = await Promise.all(
    [1, 2, 3].map((one) =>
      client.start({ goal: `to act ${one}`, plan: { steps: [step('act', 'effects', { input: 30 })] } }),
    ),
  );
  const results = Promise.all(tasks.map((task) => task.result()));
  for (let kills = 0; kills < 5; kills += 1) {
    // Wait for progress. If an invocation and both its retries die before they poll, Temporal invokes the
    // next one only after minutes.
    const { length } = cadre.notes;
    await until(() => cadre.notes.length > length || length >= 90, 60_000);
    await delay(Math.random() * 400);
    const running = emulator.invocations.filter((one) => one.ended === undefined);
    for (const { id } of running) await emulator.kill(id).catch(() => undefined);
  }
  expect(await results).toEqual([{ act: 'done' }, { act: 'done' }, { act: 'done' }]);
  expect(cadre.notes).toHaveLength(90);
  expect(new Set(cadre.notes).size).toBe(90);
  expect(emulator.invocations.some(({ outcome }) => outcome === 'killed')).toBe(true);
}, 180_000);

test('only the agents of a pool run in functions, next to a permanent worker', async () => {
  cadre = await FunctionCadre.start({ source: SOURCE, options: "{ roles: ['agents'], serve: ['gpu'] }" });
  const { server, client, emulator, folder } = cadre;
  await emulator.settled();
  const connection = await NativeConnection.connect({ address: server.address });
  const artifacts = new FileArtifactStore(join(folder.path, 'artifacts'));
  const agents = [agent('echo', (input) => input), agent('renderer', () => 'here', { pool: 'gpu' })];
  const worker = await CadreWorker.create({
    connection,
    agents,
    artifacts,
    ledger: new MemoryLedger(),
    serve: ['main'],
  });
  const steps = [step('one', 'echo', { input: 1 }), step('two', 'renderer', { needs: ['one'] })];
  const result = await worker.runUntil(async () =>
    (await client.start({ goal: 'to draw', plan: { steps } })).result(),
  );
  await connection.close();
  expect(result).toEqual({ two: 'picture' });
  expect(cadre.notes).toEqual(['rendered']);
  await emulator.settled();
  expect(emulator.invocations).toHaveLength(2);
});

test('the scheduled function undoes the steps of a terminated task', async () => {
  cadre = await FunctionCadre.start({ source: SOURCE });
  const { client } = cadre;
  const steps = [step('book', 'booker'), step('buy', 'clerk', { needs: ['book'] })];
  const task = await client.start({ goal: 'to travel', plan: { steps } }, { id: 'trip' });
  await until(() => asks(task, 'buy'));
  const { temporal } = client;
  await temporal.workflow.getHandle('trip').terminate('by hand');
  await temporal.schedule.getHandle('cadre.sweep').trigger();
  await until(() => cadre.notes.includes('unbooked'), 30_000);
  expect(cadre.notes.filter((note) => note === 'unbooked')).toHaveLength(1);
});

test('nothing runs while a step waits for a breaker, a retry or an approval', async () => {
  cadre = await FunctionCadre.start({ source: SOURCE });
  const { client, emulator, folder } = cadre;
  await emulator.settled();
  const steps = [step('call', 'caller'), step('retry', 'late'), { ...step('pay', 'sleeper'), approval: {} }];
  const task = await client.start({ goal: 'to wait', plan: { steps } });
  await until(() => cadre.notes.includes('called') && cadre.notes.includes('tried'));
  await emulator.settled();
  const before = emulator.invocations.length;
  appendFileSync(join(folder.path, 'notes'), 'up\n');
  await delay(10_000);
  expect(emulator.invocations).toHaveLength(before);
  // The breaker and the retry are due after a wait of 20 s.
  await until(async () => {
    const { state } = await task.describe();
    return ['call', 'retry'].every((id) => stepState(state, id).kind === 'completed');
  }, 60_000);
  await task.cancel();
}, 120_000);

test('a sleeping task answers a query, takes its next update, and answers again after its end', async () => {
  cadre = await FunctionCadre.start({ source: SOURCE });
  const { client, emulator } = cadre;
  const task = await client.start({ goal: 'to buy', plan: { steps: [step('buy', 'clerk')] } });
  await until(() => asks(task, 'buy'), 60_000);
  const { hash } = await task.question('buy');
  await emulator.settled();
  expect(await queryAwake(client.temporal, task.id, 'state')).toHaveProperty('historyLength');
  await task.answer('buy', 'yes', { hash });
  expect(await task.result()).toEqual({ buy: 'yes' });
  await emulator.settled();
  expect(await queryAwake(client.temporal, task.id, 'state')).toHaveProperty('historyLength');
}, 180_000);
