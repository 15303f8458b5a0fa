// Runs commands that repair while no worker runs, against a real server. Each test has its own team.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type CliProcess, ROOT, json, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

let cli: CliStage;

const SOURCE = `
const { appendFileSync, existsSync } = require('node:fs');
const { ApplicationFailure, defineAgent, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const note = (text) => appendFileSync('effects', text + ' on ' + (process.env.MACHINE ?? 'server') + '\\n');
const agent = (name, act, compensate) => defineAgent({ name, description: name, input: anything, output: anything, act, compensate });
module.exports = defineTeam({
  agents: [
    agent('pay', (order) => (note('pay ' + order), 'paid'), ({ input }) => {
      if (existsSync('refuse-' + input)) throw ApplicationFailure.nonRetryable('refused');
      note('reverse ' + input);
    }),
  ],
});
`;
const LAPTOP = { MACHINE: 'laptop' };

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
});

afterAll(() => cli.close());

function effects(team: string): string[] {
  const path = join(cli.folder.path, 'effects');
  return (existsSync(path) ? readFileSync(path, 'utf8') : '')
    .split('\n')
    .filter((line) => line.includes(team));
}

async function pay(team: string, order: string, more: object = {}) {
  const id = `${team}-${order}`;
  const saga = { name: id, steps: [{ id: 'pay', agent: 'pay', input: id, ...more }] };
  return (await cli.client(team)).startSaga(saga, { id });
}

/** Pays the order `wrong` on a worker, and returns that worker. */
async function payWrongly(team: string): Promise<CliProcess> {
  const worker = await cli.worker('--cadre', team);
  await (await pay(team, 'wrong')).result();
  return worker;
}

async function kill(worker: CliProcess): Promise<void> {
  worker.kill('SIGKILL');
  await worker.ended;
}

async function untilListed(id: string): Promise<void> {
  const { workflow } = (await cli.client()).temporal;
  await until(async () => (await workflow.count(`WorkflowId = "${id}"`)).count > 0);
}

function undo(team: string, ...more: string[]): CliProcess {
  return cli.start(['undo', `${team}-wrong`, '--yes', '--cadre', team, ...more], LAPTOP);
}

test('an undo takes no waiting work, neither when its worker stops nor at its start, unless it has --worker', async () => {
  const server = await payWrongly('shop');
  server.kill('SIGSTOP');
  await pay('shop', 'new');
  await untilListed('shop-new');
  const late = undo('shop');
  await late.says(/task +shop-wrong\.resume/);
  await kill(server);
  const early = undo('shop', '--json');
  for (const command of [late, early])
    await command.says(/this command starts none.*\n {2}The team has unrelated work: shop-new\n.*--worker/);
  expect(effects('shop')).toEqual(['pay shop-wrong on server']);

  const forced = await undo('shop', '--worker').ended;
  expect([forced.code, forced.stdout]).toEqual([0, expect.stringContaining('worker ready')]);
  expect(await late.ended).toMatchObject({ code: 0, stdout: expect.not.stringContaining('worker ready') });
  expect(json(await early.ended)).toMatchObject({
    status: 'undone',
    noWorker: { reasons: [{ type: 'unrelatedWork' }], fix: expect.stringContaining('--worker') },
  });
}, 180_000);

test('a repair gets a worker that resumes no terminated task, and that stops when other work arrives', async () => {
  const server = await payWrongly('solo');
  const { temporal } = await cli.client('solo');
  const steps = [
    { id: 'pay', agent: 'pay', input: 'earlier' },
    { id: 'more', agent: 'pay', input: 'later', approval: {} },
  ];
  const asking = await (await cli.client('solo')).startSaga(
    { name: 'two', steps },
    { id: 'solo-terminated' },
  );
  await until(async () => (await asking.describe()).state.phase.kind === 'awaitingApproval');
  await kill(server);
  await temporal.workflow.getHandle('solo-terminated').terminate();
  const query = 'WorkflowId = "solo-terminated" AND ExecutionStatus = "Terminated"';
  await until(async () => (await temporal.workflow.count(query)).count > 0);
  cli.folder.write('refuse-solo-wrong', '');
  const undoing = undo('solo');
  await undoing.says(/worker ready[^]*cadre answer/);
  await temporal.workflow.start('unknown', { workflowId: 'solo-other', taskQueue: 'solo' });
  await undoing.says(/This command stops its worker.*\n {2}The team has unrelated work: solo-other\n/);
  await kill(undoing);
  await temporal.workflow.getHandle('solo-other').terminate();

  rmSync(join(cli.folder.path, 'refuse-solo-wrong'));
  const args = ['answer', 'solo-wrong.resume', 'pay', 'retry', '--cadre', 'solo'];
  const resolved = await cli.start(args, LAPTOP).ended;
  sane(resolved);
  expect([resolved.code, resolved.stdout]).toEqual([0, expect.stringContaining('worker ready')]);
  expect(effects('solo')).toEqual(['pay solo-wrong on server', 'reverse solo-wrong on laptop']);
  await expect(temporal.workflow.getHandle('solo-terminated.resume').describe()).rejects.toThrow(
    /not found/i,
  );
}, 180_000);

test('cancel starts a worker only with --worker', async () => {
  const server = await cli.worker('--cadre', 'desk');
  const task = await pay('desk', 'asked', { approval: {} });
  await until(async () => (await task.describe()).state.phase.kind === 'awaitingApproval');
  await kill(server);
  const args = ['cancel', task.id, '--cadre', 'desk'];
  expect((await cli.start(args).ended).stdout).toContain('No worker runs');
  expect((await cli.start([...args, '--worker']).ended).stdout).toContain('worker ready');
  await expect(task.result()).rejects.toMatchObject({ type: 'Cancelled' });
}, 180_000);

test('resume, fork and saga resume leave waiting work alone', async () => {
  await kill(await payWrongly('bank'));
  await pay('bank', 'new');
  await untilListed('bank-new');
  for (const args of [['resume'], ['fork'], ['saga', 'resume']]) {
    const command = cli.start([...args, 'bank-wrong', '--cadre', 'bank'], LAPTOP);
    await command.says(/The team has unrelated work: bank-new/);
    await kill(command);
  }
  expect(effects('bank')).toEqual(['pay bank-wrong on server']);
}, 180_000);
