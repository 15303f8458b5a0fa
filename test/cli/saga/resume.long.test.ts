// Runs `cadre saga resume` and `cadre saga sweep` against a real server, on tasks that were terminated from
// outside.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CadreClient } from '../../../src/assembly/cadre-client';
import type { Plan } from '../../../src/core/task/plan';
import { step } from '../../support/agents';
import { Cli, type CliProcess, type Ended, ROOT, json, sane, until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { TemporaryFolder } from '../../support/temporary-folder';

let server: DevServer;
let folder: TemporaryFolder;
let cli: Cli;
let client: CadreClient;

const SOURCE = `
const { appendFileSync } = require('node:fs');
const { defineAgent, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const write = (what, { task, step }) => appendFileSync('ledger', what + ' ' + task + ' ' + step + '\\n');
const make = (name, act, startToClose) =>
  defineAgent({
    name, description: name, input: anything, output: anything, act,
    // A resume waits startToClose for attempts that ran at the terminate. Attempts that a busy machine
    // interrupts are repeated.
    policy: { startToClose, heartbeatTimeout: 500, retry: { initialInterval: 10, maximumInterval: 10, maximumAttempts: 1000 } },
    compensate: (_undo, context) => write('undo', context),
  });
const hold = (_input, context) => {
  write('do', context);
  return new Promise((_resolve, reject) =>
    context.signal.addEventListener('abort', () => reject(context.signal.reason)));
};
module.exports = defineTeam({
  agents: [
    make('booker', (_input, context) => write('do', context), 60000),
    make('held', hold, 1000),
    make('held-long', hold, 60 * 60 * 1000),
  ],
});
`;

const ledger = (): string[] => readFileSync(join(folder.path, 'ledger'), 'utf8').split('\n').slice(0, -1);

beforeAll(async () => {
  server = await startDevServer();
  folder = new TemporaryFolder();
  folder.write('cadre.config.js', SOURCE);
  folder.write('ledger', '');
  folder.write('trip.json', JSON.stringify(tripWith('held')));
  cli = Cli.at(server, folder);
  client = await CadreClient.connect({ address: server.address });
});

afterAll(async () => {
  await cli.stop();
  await client.close();
  await server.stop();
  folder.remove();
});

/** Returns a plan whose second step has this agent. */
const tripWith = (agent: string): Plan => ({
  steps: [step('train', 'booker'), step('hotel', agent, { needs: ['train'] })],
});

/** Waits until the second step of the task `id` runs, and terminates the task. */
async function cutOff(id: string): Promise<void> {
  await until(() => ledger().includes(`do ${id} hotel`));
  await client.temporal.workflow.getHandle(id).terminate();
  await listed(id, 'Terminated');
}

/** Waits until the server lists `id` with `status`, which takes about a second. */
async function listed(id: string, status: 'Terminated' | 'Failed'): Promise<void> {
  const query = `WorkflowId = '${id}' AND ExecutionStatus = '${status}'`;
  await until(async () => (await client.temporal.workflow.count(query)).count > 0);
}

const runAll = (...commands: readonly (readonly string[])[]): Promise<Ended[]> =>
  Promise.all(commands.map((args) => cli.run(args)));

/** `cadre run` with the task `trip`. Its worker also runs the other tasks until `trip` is terminated. */
let run: CliProcess;

test('sweep lists the resumed sagas, and leaves the rest to a worker', async () => {
  run = cli.start(['run', 'a trip', '--plan', 'trip.json', '--id', 'trip']);
  // A worker sweeps when it starts, so terminate these tasks later.
  await until(() => ledger().includes('do trip hotel'));
  await client.start({ goal: 'a trip', plan: tripWith('held') }, { id: 'swept' });
  await client.start({ goal: 'a trip', plan: tripWith('held-long') }, { id: 'long' });
  await Promise.all(['swept', 'long'].map(cutOff));
  const swept = await cli.run(['saga', 'sweep']);
  sane(swept);
  expect(swept.code).toBe(0);
  expect(swept.stdout).toMatch(/✓ swept is resumed as swept\.resume\n/);
  expect(swept.stdout).toMatch(/: 2 resumed now, 0 before, 0 with nothing to undo, 0 failed\.\n/);
  expect(swept.stdout).toMatch(/A worker runs the resumed tasks/);
  await until(() => ledger().includes('undo swept.resume train'));
  expect(json(await cli.run(['saga', 'sweep', '--json']))).toMatchObject({
    executions: expect.arrayContaining([
      expect.objectContaining({ id: 'swept', kind: 'resumedBefore', as: 'swept.resume' }),
    ]) as unknown,
    locks: [],
  });
});

test('resume shows how long it waits for running attempts', async () => {
  const resumed = cli.start(['saga', 'resume', 'long', '--no-worker']);
  await resumed.says(
    /waits +\d+ min \d+ s, the time limit of the steps that were running when it was terminated/,
  );
  expect(ledger().filter((line) => line.startsWith('undo long'))).toEqual([]);
  resumed.kill('SIGKILL');
  await resumed.ended;
});

test('resume starts its own worker, shows the undone steps, and can be repeated', async () => {
  await cutOff('trip');
  const { code, stdout } = await run.ended;
  expect([code, stdout]).toEqual([1, expect.stringContaining('run cadre saga resume trip\n')]);
  const [before, list] = await runAll(['saga', 'show', 'trip'], ['list']);
  expect(before?.stdout).toMatch(/→ To undo or complete its steps, run cadre saga resume trip\n/);
  expect(list?.stdout).toMatch(/→ .* cadre saga sweep/);
  // The resume of `long` is still open.
  const resumed = await cli.run(['saga', 'resume', 'trip', '--worker']);
  sane(resumed);
  expect(resumed.code).toBe(0);
  expect(resumed.stdout).toMatch(/worker ready on cadre/);
  expect(resumed.stdout).toMatch(/resumes trip\n +task +trip\.resume\n/);
  expect(resumed.stdout).toMatch(/hotel +is being undone; its outcome is unknown/);
  expect(resumed.stdout).toMatch(/✓ trip: Undone: hotel, train \(cadre saga show trip\.resume\)\n/);
  expect(ledger().slice(-2)).toEqual(['undo trip.resume hotel', 'undo trip.resume train']);
  await listed('trip.resume', 'Failed');
  const [shown, asJson, listAfter, again] = await runAll(
    ['show', 'trip'],
    ['saga', 'show', 'trip', '--json'],
    ['list'],
    ['saga', 'resume', 'trip', '--no-worker', '--json'],
  );
  expect(shown?.stdout).toMatch(/It was resumed as trip\.resume: see cadre saga show/);
  expect(json(asJson as Ended)).toMatchObject({ resumedAs: 'trip.resume' });
  expect(listAfter?.stdout).toMatch(/trip\.resume/);
  expect(listAfter?.stdout).not.toMatch(/→/);
  expect(json(again as Ended)).toMatchObject({
    task: 'trip.resume',
    resumed: 'trip',
    status: 'undone',
    compensations: [
      { step: 'hotel', outcome: 'unknown', kind: 'undone' },
      { step: 'train', outcome: 'completed', kind: 'undone' },
    ],
  });
  expect(ledger().filter((line) => line.startsWith('undo trip'))).toHaveLength(2);
});

test('resume reports if there is nothing to resume, or no such task', async () => {
  const [nowhere, ended] = await runAll(
    ['saga', 'resume', 'nowhere', '--no-worker'],
    ['saga', 'resume', 'trip.resume', '--no-worker', '--json'],
  );
  sane(nowhere as Ended);
  expect(nowhere).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/There is no "nowhere"/) as string,
  });
  expect(ended?.code).toBe(1);
  expect(json(ended as Ended)).toMatchObject({
    error: {
      type: 'NothingToResume',
      message: expect.stringMatching(/ended by itself \(failed\)/) as string,
    },
  });
});
