import { z } from 'zod';
import { defineTask, defineTeam } from '../../../src';
import { checkRuntime } from '../../../src/activities/run/check-runtime';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { callTask } from '../../../src/testing';

const work = defineTask({ name: 'work', description: 'Works', input: z.object({}), run: async () => 1 });
const config = defineTeam({ tasks: [work] });
const REFUSAL = /"work".*Bun.*Node\.js/;

beforeAll(() => void (process.versions['bun'] = '1.5.0'));
afterAll(() => void delete process.versions['bun']);

test.each(['workflows', 'agents'])('on Bun, a worker for %s refuses a task with a function', async (role) => {
  const options = { ...config, agents: [], roles: [role], connection: {}, namespace: 'default' };
  await expect(CadreWorker.create(options as never)).rejects.toThrow(REFUSAL);
});

test('on Bun, callTask names Node.js', async () => {
  await expect(callTask('work', {}, { config })).rejects.toThrow(REFUSAL);
});

test('Bun may run tasks that have a plan', () => {
  expect(() => checkRuntime([{ name: 'planned' }])).not.toThrow();
});
