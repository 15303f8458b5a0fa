// The test helpers check a start as a client does, and give the task the test's own modules.
import { z } from 'zod';
import { defineTask } from '../../src';
import { callTask } from '../../src/testing/call-task';
import { crashTest } from '../../src/testing/crash-test/crash-test';
import type { LocalTaskOptions } from '../../src/testing/local-task/local-task';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
afterEach(() => jest.restoreAllMocks());

const config = {
  tasks: [
    defineTask({ name: 'echo', description: 'Echoes', input: z.unknown(), run: (input) => input }),
    defineTask({ name: 'dated', description: 'Needs a Date', input: z.date(), run: () => 'ran' }),
  ],
};

describe.each([
  ['callTask', callTask],
  [
    'crashTest',
    (task: string, input: unknown, options: LocalTaskOptions) =>
      crashTest(task, input, { ...options, check: () => true }),
  ],
])('%s', (_name, run: (task: string, input: unknown, options: LocalTaskOptions) => Promise<unknown>) => {
  test.each([
    ['a large input', 'echo', () => 'x'.repeat(3_000_000), 'InputTooLarge'],
    ['an input that is not JSON', 'echo', () => ({ amount: 1n }), 'InputInvalid'],
    ['an input that JSON changes', 'dated', () => new Date(), 'InputInvalid'],
  ])('%s is refused', async (_title, task, input, type) => {
    await expect(run(task, input(), { config })).rejects.toMatchObject({ type });
  });

  test('under Vitest, the configuration must be imported', async () => {
    jest.replaceProperty(process, 'env', { ...process.env, VITEST: 'true' });
    const file = folder.write('cadre.config.js', 'throw new Error("loaded");');
    await expect(run('echo', 1, { config: file })).rejects.toMatchObject({
      type: 'ConfigInvalid',
      message: expect.stringMatching(/^Under Vitest.*import config from/),
    });
  });
});

test('under Jest, a configuration that the test has not imported gets its mocks', async () => {
  const payments = folder.write('payments.ts', `export const charge = (): string => 'real';`);
  jest.doMock(payments, () => ({ tasks: config.tasks }));
  const file = folder.write(
    'cadre.config.ts',
    `import { tasks } from './payments'; export default { tasks };`,
  );
  expect(await callTask('echo', 'mocked', { config: file })).toBe('mocked');
});
