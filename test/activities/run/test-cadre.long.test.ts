import { join } from 'node:path';
import { z } from 'zod';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { TestCadre } from '../../../src/testing/test-cadre';
import { book, broken, lead, world } from './stage';

const job = defineTask({
  name: 'job',
  description: 'Runs the test',
  input: z.object({}),
  run: (_input, context) => world.run(context),
});
let cadre: TestCadre;
beforeAll(async () => {
  cadre = await TestCadre.create({
    agents: [book, broken, lead],
    tasks: [job],
    workflowsPath: join(__dirname, 'saga-workflows.ts'),
  });
});
afterAll(() => cadre.close());

test('a Saga undoes only the delegates of the step that it gave up', async () => {
  world.lead = async (city, { call }) => [
    await call(book, city),
    city === 'oslo' && (await call(broken, 'car')),
  ];
  const task = await cadre.client.startWorkflow('trips', {});
  expect(await task.result()).toEqual([['rome done', false], 'failed']);
  expect(world.log.slice(2)).toEqual(['undo car', 'undo oslo', 'undo oslo']);
  expect((await task.describe()).state.steps['rome.book']).toMatchObject({ kind: 'completed' });
});

test('TestCadre skips waits, but not while an agent runs', async () => {
  world.run = async ({ call, sleep, receive, now }) => {
    const since = now();
    const winner = await Promise.race([call(book, 'room'), sleep('1 day')]);
    await sleep('2 days');
    await receive('never', { within: '3 days' }).catch(() => undefined);
    return [winner, Math.round((now() - since) / 86_400_000)];
  };
  expect(await (await cadre.client.start('job', {})).result()).toEqual(['room done', 5]);
});

test('`asked` skips the sleeps before a question', async () => {
  world.run = async ({ sleep, ask }) => {
    await sleep('2 days');
    return Promise.race([ask('Ready?'), sleep('1 day')]);
  };
  const task = await cadre.client.start('job', {});
  await task.answer('ask', 'yes', { hash: (await cadre.asked(task, 'ask')).hash });
  expect(await task.result()).toMatchObject({ answer: 'yes' });
});
