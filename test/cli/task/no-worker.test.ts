// Runs commands that change a task while no worker runs, against a real server.
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type CliProcess, ROOT, json, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

let cli: CliStage;

const SOURCE = `
const { defineAgent, defineConfig } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
module.exports = defineConfig({
  embedded: false,
  agents: [defineAgent({ name: 'pay', description: 'pays', input: anything, output: anything, act: () => 'paid' })],
});
`;
const SAGA = { name: 'a payment', steps: [{ id: 'pay', agent: 'pay', input: 1, approval: {} }] };

/** Worker that runs until the second test ends it. */
let worker: CliProcess;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
  worker = await cli.worker();
  const client = await cli.client();
  for (const id of ['slow', 'sent', 'unsent']) {
    const saga = await client.startSaga(SAGA, { id });
    await until(async () => (await saga.describe()).state.phase.kind === 'awaitingApproval');
  }
});

afterAll(() => cli.close());

test('a slow worker is waited for', async () => {
  worker.kill('SIGSTOP');
  const answering = cli.follow(['answer', 'slow', 'pay', 'yes']);
  await updateIsSent('slow');
  // Longer than a worker may be absent.
  await delay(6000);
  expect(answering.child.exitCode).toBeNull();
  worker.kill('SIGCONT');
  const answered = await answering.ended;
  sane(answered);
  expect([answered.code, answered.stdout]).toEqual([0, expect.stringContaining('✓ pay may run')]);
});

test('a command reports that it may still take effect if it was sent before the last worker ended', async () => {
  worker.kill('SIGSTOP');
  const answering = cli.run(['answer', 'sent', 'pay', 'yes']);
  await updateIsSent('sent');
  worker.kill('SIGKILL');
  await worker.ended;
  const answered = await answering;
  sane(answered);
  expect(answered.code).toBe(1);
  expect(answered.stdout).toMatch(
    /✗ The last worker that runs the workflows of "cadre" has stopped; the request may still take effect once a worker starts\n/,
  );
});

test('a command reports that no worker runs, and sends nothing', async () => {
  const [answered, resolved, value] = await Promise.all([
    cli.run(['answer', 'unsent', 'pay', 'yes']),
    cli.run(['saga', 'resolve', 'unsent', 'pay', 'retry']),
    cli.run(['answer', 'unsent', 'pay', 'yes', '--json']),
  ]);
  for (const ended of [answered, resolved]) {
    sane(ended);
    expect(ended.code).toBe(1);
    expect(ended.stdout).toMatch(
      /✗ No worker runs the workflows of "cadre", so nothing was sent\n {2}→ Start a worker that runs workflows: `cadre worker`\./,
    );
  }
  expect(json(value)).toMatchObject({ error: { type: 'NoWorker' } });
  await cli.worker();
  const task = (await cli.client()).task('unsent');
  expect((await task.describe()).state.phase.kind).toBe('awaitingApproval');
  expect((await cli.run(['answer', 'unsent', 'pay', 'yes'])).code).toBe(0);
  await expect(task.result()).resolves.toEqual({ pay: 'paid' });
});

test('a program gets the same error for a team that never had a worker', async () => {
  const client = await cli.client('nobody');
  const saga = await client.startSaga(SAGA, { id: 'nobody' });
  await expect(saga.resolve('pay', 'retry')).rejects.toMatchObject({
    type: 'NoWorker',
    message: 'No worker runs the workflows of "nobody", so nothing was sent',
  });
  await client.temporal.workflow.getHandle('nobody').terminate();
  await expect(saga.resolve('pay', 'retry')).rejects.toMatchObject({ type: 'NotParked' });
});

test('starting or cancelling a task without a worker reports that the task waits', async () => {
  const none = ['--cadre', 'empty'];
  const warning =
    '! No worker runs for the cadre empty: the request waits until one starts.\n  → npx --no-install cadre worker\n';
  const started = await cli.run(['run', 'a goal', '--detach', '--id', 'early', ...none]);
  sane(started);
  expect([started.code, started.stdout]).toEqual([0, expect.stringContaining(warning)]);
  const cancelled = await cli.run(['cancel', 'early', ...none]);
  sane(cancelled);
  expect(cancelled.stdout).toBe(`Asked early to stop.\n${warning}`);
  await cli.worker(...none);
  await expect((await cli.client('empty')).task('early').result()).rejects.toMatchObject({
    type: 'Cancelled',
  });
});

/** Waits until a workflow task is scheduled for the update. The stopped worker has it or will get it. */
async function updateIsSent(id: string): Promise<void> {
  const { workflow } = (await cli.client()).temporal;
  await until(async () => {
    const { raw } = await workflow.getHandle(id).describe();
    return raw.pendingWorkflowTask !== undefined && raw.pendingWorkflowTask !== null;
  });
}
