import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { defineTask } from '../../../src';
import { agent } from '../../support/agents';
import { useStage } from '../../workers/extensions/stage';

const echo = agent('echo', (input) => input);
const twice = defineTask({
  name: 'twice',
  description: 'Makes two steps',
  input: z.null(),
  run: async (_input, { call }) => [await call(echo, 1), await call(echo, 2)],
});
const stage = useStage({ agents: [echo], tasks: [twice] });

test('`resume` outlasts a restart that takes longer than an account may take to answer', async () => {
  const stop = await stage.worker({});
  const task = await stage.client().start('twice', null, { budget: { steps: 1 } });
  await expect(task.result()).rejects.toMatchObject({ type: 'BudgetReached' });
  await stop();
  const resuming = task.resume({ budget: { steps: 5 } });
  await Promise.race([resuming, delay(7000)]);
  await stage.worker({});
  expect(await (await resuming).result()).toEqual([1, 2]);
});
