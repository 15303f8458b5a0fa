// The long poll with which a client waits for the close of a batch.
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { step } from '../../../src/activities/tasks/step';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const released = new Set<unknown>();
const gated = agent('gated', async (row, { signal }) => {
  while (!released.has(row)) await delay(20, undefined, { signal });
  return row;
});
const waiting = defineTask({
  name: 'waiting',
  description: 'waits until the test releases the row',
  input: z.unknown(),
  plan: (row) => step(gated, row),
});

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([gated], { tasks: [waiting] });
});
afterAll(() => cadre.close());

test('an idle iterator has no open request that keeps the process alive, and can continue', async () => {
  const batch = await cadre.client.batch({ task: 'waiting', rows: ['first', 'second'] });
  const polls = jest.spyOn(cadre.client.temporal.workflowService, 'getWorkflowExecutionHistory');
  const results = batch.results();
  const first = results.next();
  await until(() => polls.mock.calls.length > 0);
  released.add('first');
  await first;

  const ended = Promise.allSettled(polls.mock.results.map(({ value }): unknown => value));
  const limit = delay(5000, 'open', { ref: false });
  expect(await Promise.race([ended.then(() => 'ended'), limit])).toBe('ended');

  polls.mockClear();
  const second = results.next();
  await until(() => polls.mock.calls.length > 0);
  released.add('second');
  expect(await second).toMatchObject({ value: { output: 'second' } });
  expect(await results.next()).toMatchObject({ done: true });
});
