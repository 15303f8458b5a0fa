// The pause before an extra attempt on a real server. The first five attempts take 15 s.
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { defineTask } from '../../src/activities/tasks/define-task';
import { modelAgent } from '../../src/models/model-agent';
import { modelOfFile } from './scripted';
import { until } from '../support/cli';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';

const model = modelOfFile();
const requests: string[] = [];
const writer = (name: string) =>
  modelAgent({ name, description: name, instructions: name, model: `openai/${name}` });
const [single, inRow] = [writer('single'), writer('row')];
const described = { description: 'Asks', input: z.any() };
const ask = defineTask({ name: 'ask', ...described, run: (_input, { call }) => call(single, 'Write') });
const row = defineTask({ name: 'each', ...described, run: (_input, { call }) => call(inRow, 'Write') });
const all = defineTask({
  name: 'all',
  ...described,
  run: async (_input, { map }) => (await map(row, ['a'])).completed,
});

let cadre: ServerCadre;
beforeAll(async () => {
  model.becomes(({ model: name }) => {
    requests.push(name);
    return countRequests(name) > 5 ? 'Done.' : { kind: 'error', status: 503, message: 'Overloaded' };
  });
  cadre = await startServerCadre([single, inRow], { tasks: [ask, row, all] });
});
afterAll(() => cadre.close());

function countRequests(name: string): number {
  return requests.filter((one) => one === name).length;
}

test.concurrent('the state has the cause of a pause, and a cancellation ends it', async () => {
  const task = await cadre.client.start('ask', {});
  const readStep = async (): Promise<unknown> => (await task.describe()).state.steps['single'];
  await until(async () => (await task.describe()).state.steps['single']?.kind === 'refused', 90_000);
  expect(await readStep()).toMatchObject({
    retryAfter: 30_000,
    lastError: 'openai/single answered 503: Overloaded',
  });
  await task.cancel();
  await expect(task.result()).rejects.toThrow(/cancel/i);
  expect(countRequests('single')).toBe(5);
}, 120_000);

test.concurrent('a row of a map pauses, and completes in its sixth attempt', async () => {
  const task = await cadre.client.start('all', {});
  await until(() => countRequests('row') === 5, 90_000);
  await delay(3000);
  expect(countRequests('row')).toBe(5);
  expect(await task.result()).toBe(1);
  expect(countRequests('row')).toBe(6);
}, 120_000);
