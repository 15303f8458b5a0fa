// Runs commands that change a task while no worker runs, against a real server.
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type CliProcess, ROOT, json, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

let cli: CliStage;

const SOURCE = `
const { defineAgent, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
module.exports = defineTeam({
  agents: [defineAgent({ name: 'pay', description: 'pays', input: anything, output: anything, act: () => 'paid' })],
});
`;
const SAGA = { name: 'a payment', steps: [{ id: 'pay', agent: 'pay', input: 1, approval: {} }] };

/** Worker that the tests stop and kill. */
let worker: CliProcess;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
  worker = await cli.worker();
  const client = await cli.client();
  for (const id of ['slow', 'before-kill', 'after-kill', 'sent', 'unsent']) {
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

test('an answer outlasts a restart of the worker, whether it was sent before the kill or not', async () => {
  worker.kill('SIGSTOP');
  const before = cli.run(['answer', 'before-kill', 'pay', 'yes']);
  await updateIsSent('before-kill');
  worker.kill('SIGKILL');
  await worker.ended;
  const after = cli.follow(['answer', 'after-kill', 'pay', 'yes']);
  await after.says(/No worker runs for the cadre cadre: waiting up to 30 s for one/);
  // Longer than a check for workers takes.
  await delay(5000);
  worker = await cli.worker();
  for (const answered of await Promise.all([before, after.ended]))
    expect([answered.code, answered.stdout]).toEqual([0, expect.stringContaining('✓ pay may run')]);
  for (const id of ['before-kill', 'after-kill'])
    await expect((await cli.client()).task(id).result()).resolves.toEqual({ pay: 'paid' });
});

test('after 30 s without a worker, commands and programs fail and report whether the request was sent', async () => {
  const client = await cli.client('nobody');
  const saga = await client.startSaga(SAGA, { id: 'nobody' });
  worker.kill('SIGSTOP');
  const answering = cli.run(['answer', 'sent', 'pay', 'yes']);
  await updateIsSent('sent');
  worker.kill('SIGKILL');
  await worker.ended;
  const began = performance.now();
  const [sent, answered, resolved, value, error] = await Promise.all([
    answering,
    cli.run(['answer', 'unsent', 'pay', 'yes']),
    cli.run(['answer', 'unsent', 'pay', 'no', '--no-worker']),
    cli.run(['answer', 'unsent', 'pay', 'yes', '--json']),
    saga.resolve('pay', 'retry').catch((thrown: unknown) => thrown),
  ]);
  expect(performance.now() - began).toBeGreaterThan(30_000);
  for (const ended of [sent, answered, resolved]) {
    sane(ended);
    expect(ended.code).toBe(1);
  }
  expect(sent.stdout).toMatch(
    /✗ The last worker that runs the workflows of "cadre" has stopped; the request may still take effect once a worker starts\n/,
  );
  for (const { stdout } of [answered, resolved]) {
    expect(stdout).toMatch(
      /✗ No worker runs the workflows of "cadre", so nothing was sent\n {2}→ Start a worker that runs workflows: `cadre worker`\./,
    );
  }
  expect(json(value)).toMatchObject({ error: { type: 'NoWorker' } });
  expect(error).toMatchObject({
    type: 'NoWorker',
    message: 'No worker runs the workflows of "nobody", so nothing was sent',
  });
  await client.temporal.workflow.getHandle('nobody').terminate();
  await expect(saga.resolve('pay', 'retry')).rejects.toMatchObject({ type: 'NotParked' });

  await cli.worker();
  const task = (await cli.client()).task('unsent');
  expect((await task.describe()).state.phase.kind).toBe('awaitingApproval');
  expect((await cli.run(['answer', 'unsent', 'pay', 'yes'])).code).toBe(0);
  await expect(task.result()).resolves.toEqual({ pay: 'paid' });
}, 240_000);

test('starting or cancelling a task without a worker reports that the task waits', async () => {
  const none = ['--cadre', 'empty'];
  const warning =
    '! No worker runs for the cadre empty: the request waits until one starts.\n  → npx --no-install cadre worker\n  Teams with workers: "cadre".\n';
  const plan = cli.folder.write(
    'pay.json',
    JSON.stringify({ steps: [{ id: 'pay', agent: 'pay', instruction: '' }] }),
  );
  const started = await cli.run(['run', 'a goal', '--plan', plan, '--detach', '--id', 'early', ...none]);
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

test('result() warns once of a team without workers, and names the teams that have some', async () => {
  const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const served = await (await cli.client()).startSaga(SAGA, { id: 'served' });
  const client = await cli.client('emtpy');
  const tasks = [served, ...(await Promise.all(['one', 'two'].map((id) => client.startSaga(SAGA, { id }))))];
  const results = Promise.allSettled(tasks.map((task) => task.result()));
  await until(() => warn.mock.calls.length > 0);
  const shown = await cli.run(['show', 'one']);
  expect(shown.stdout).toMatch(
    /No worker runs for the cadre emtpy: .*\n.*\n {2}Teams with workers: "cadre", "empty"/,
  );
  for (const { id } of tasks) await client.temporal.workflow.getHandle(id).terminate();
  await results;
  expect(warn.mock.calls).toEqual([
    [
      expect.stringMatching(/^No worker runs for the team "emtpy".* Teams with workers: "cadre", "empty"\./),
      { code: 'CADRE_NO_WORKER' },
    ],
  ]);
  warn.mockRestore();
});

/** Waits until a workflow task is scheduled for the update. The stopped worker has it or will get it. */
async function updateIsSent(id: string): Promise<void> {
  const { workflow } = (await cli.client()).temporal;
  await until(async () => {
    const { raw } = await workflow.getHandle(id).describe();
    return raw.pendingWorkflowTask !== undefined && raw.pendingWorkflowTask !== null;
  });
}
