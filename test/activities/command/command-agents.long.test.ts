// Tests agents that run local programs, with real workers, a real server and the CLI.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { step } from '../../support/agents';
import { type CliProcess, ROOT, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { carriedOut, dyingAtRecords, repeatedCalls } from '../../support/dying-workers';
import { STUBBORN, isAlive } from '../../support/programs';
import { logOf } from '../../support/team-processes';

let cli: CliStage;
let client: CadreClient;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', teamOf(cli.folder.path));
  client = await cli.client();
  await cli.start(['worker', '--role', 'leader', '--role', 'workflows']).says(/worker ready/);
});
afterAll(() => cli.close());

/** `program` runs the code in its input with Node.js, in a separate folder for each step. */
function teamOf(folder: string): string {
  return `${dyingAtRecords(folder)}
const { commandAgent, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
module.exports = defineTeam({
  agents: [
    commandAgent({
      name: 'program',
      description: 'runs a program',
      command: process.execPath,
      args: ({ program }) => ['-e', program],
      root: ${JSON.stringify(folder)},
      cwd: (_input, { step }) => step,
      exitCodes: { final: [3] },
      policy: { retry: { initialInterval: '10ms', maximumAttempts: 5 } },
    }),
  ],
});
`;
}

/** Code that counts how often the program has run, including this time. */
const COUNTS = `
  const fs = require('node:fs');
  fs.appendFileSync('runs', 'x');
  const times = fs.readFileSync('runs', 'utf8').length;`;

const read = (id: string, name: string): string => readFileSync(join(cli.folder.path, id, name), 'utf8');
const runsOf = (id: string): number => read(id, 'runs').length;

/** Returns a step that runs `program`, and its folder. */
function running(id: string, program: string, more: object = {}) {
  cli.folder.write(join(id, 'runs'), '');
  return step(id, 'program', { input: { program, ...more } });
}

const started = (id: string, program: string): Promise<TaskHandle> =>
  client.start({ goal: 'to run', plan: { steps: [running(id, program)] } }, { id });

/** Returns the command with which a user runs the steps on existing workers. */
function command(id: string, ...steps: readonly object[]): string[] {
  const plan = cli.folder.write(`${id}.json`, JSON.stringify({ steps }));
  return ['run', 'to run', '--plan', plan, '--id', id, '--no-worker'];
}

async function worker(): Promise<CliProcess> {
  const ready = cli.start(['worker', '--role', 'agents', '--grace', '0']);
  await ready.says(/worker ready/);
  return ready;
}

/** Returns the ids of both processes of {@link STUBBORN} when they run. */
async function stubborn(id: string): Promise<number[]> {
  await until(() => existsSync(join(cli.folder.path, id, 'pids')) && read(id, 'pids') !== '');
  const pids = read(id, 'pids').split(' ').map(Number);
  expect(pids.map(isAlive)).toEqual([true, true]);
  return pids;
}

describe('with a running worker', () => {
  let here: CliProcess;
  beforeAll(async () => {
    here = await worker();
  });
  afterAll(async () => {
    here.kill('SIGTERM');
    await here.ended;
  });

  test('a program gets the input, and its output is the result and the input of the next program', async () => {
    const says = `console.log('Mara of task ' + process.env.CADRE_TASK)`;
    const greets = `
      process.stdin.on('data', (given) => {
        const { who } = JSON.parse(given);
        console.log('Hello ' + who + ', said ' + process.env.CADRE_INPUT_FROM);
      });`;
    const ended = await cli.run(
      command('greeting', running('says', says), running('greets', greets, { who: { $output: 'says' } })),
    );
    sane(ended);
    expect([ended.code, ended.stderr]).toEqual([0, '']);
    expect(ended.stdout).toContain('"greets": "Hello Mara of task greeting, said says"');
  });

  test('a program with a final failure ends the task at its first run, with its exit code and stderr', async () => {
    const program = `${COUNTS} console.error('there is no order A-17'); process.exitCode = 3;`;
    const ended = await cli.run(command('failing', running('orders', program)));
    sane(ended);
    expect(ended.code).toBe(1);
    expect(ended.stdout).toMatch(
      /✗ Step "orders" \(program\) failed: ".*node" ended with exit code 3: there is no order A-17\n/,
    );
    expect(ended.stdout).toContain("read its standard error in the worker's log");
    expect(runsOf('orders')).toBe(1);
    expect(await logOf(client.task('failing'))).toContainEqual(
      expect.objectContaining({
        type: 'stepFailed',
        failure: expect.objectContaining({ type: 'CommandFailed', final: true }) as unknown,
      }),
    );
  });

  test('a program with a temporary failure is retried', async () => {
    const program = `${COUNTS} if (times < 3) { console.error('busy'); process.exitCode = 4; } else console.log(times);`;
    const ended = await cli.run(command('passing', running('passes', program)));
    sane(ended);
    expect(ended.code).toBe(0);
    expect(await client.task('passing').result()).toEqual({ passes: '3' });
    expect(await logOf(client.task('passing'))).toContainEqual(
      expect.objectContaining({
        type: 'stepRetried',
        attempts: 2,
        failure: expect.objectContaining({
          message: expect.stringMatching(/code 4: busy$/) as string,
        }) as unknown,
      }),
    );
  });

  test('`cadre cancel` ends a program and its child processes', async () => {
    const task = await started('cancelled', STUBBORN);
    const pids = await stubborn('cancelled');
    expect((await cli.run(['cancel', 'cancelled'])).code).toBe(0);
    await expect(task.result()).rejects.toMatchObject({ type: 'Cancelled' });
    await until(() => !pids.some(isAlive));
  });
});

test('a worker that stops ends its programs, and another one runs them again with the same key and attempt', async () => {
  const stopped = await worker();
  const tells = `console.log(process.env.CADRE_ATTEMPT, process.env.CADRE_IDEMPOTENCY_KEY);`;
  const task = await started('handed', `${COUNTS} if (times === 1) {${STUBBORN}} else {${tells}}`);
  const pids = await stubborn('handed');
  stopped.kill('SIGTERM');
  const { code, stdout } = await stopped.ended;
  expect([code, stdout]).toEqual([
    0,
    expect.stringContaining('Other workers continue the unfinished steps.'),
  ]);
  expect(pids.map(isAlive)).toEqual([false, false]);
  expect(await carriedOut(cli, task)).toBe(0);
  const { handed } = await task.result();
  expect(handed).toMatch(/^1 handed\//);
  expect(runsOf('handed')).toBe(2);
});

test('a second signal ends a worker and its programs at once', async () => {
  const hasty = await worker();
  const task = await started('hasty', STUBBORN);
  const pids = await stubborn('hasty');
  hasty.kill('SIGINT');
  await hasty.says(/Stopping/);
  hasty.kill('SIGINT');
  expect((await hasty.ended).code).toBe(130);
  await until(() => !pids.some(isAlive));
  await task.cancel();
  await expect(task.result()).rejects.toMatchObject({ type: 'Cancelled' });
});

test('the output of a program is recorded, so it does not run again if the worker is killed later', async () => {
  const task = await started('recorded', `${COUNTS} console.log('run ' + times);`);
  expect(await carriedOut(cli, task, { DIES: 'after tool' })).toBe(1);
  expect(await task.result()).toEqual({ recorded: 'run 1' });
  expect(runsOf('recorded')).toBe(1);
  expect(await repeatedCalls(task)).toEqual([]);
});

test('a program runs again with the same key if the worker is killed earlier, and the log shows it', async () => {
  const tells = `console.log(JSON.stringify({ times, key: process.env.CADRE_IDEMPOTENCY_KEY }));`;
  const task = await started(
    'unrecorded',
    `${COUNTS} fs.appendFileSync('keys', process.env.CADRE_IDEMPOTENCY_KEY + ' '); ${tells}`,
  );
  expect(await carriedOut(cli, task, { DIES: 'before tool' })).toBe(1);
  const [first, second] = read('unrecorded', 'keys').split(' ');
  expect(second).toBe(first);
  expect(JSON.parse(String((await task.result())['unrecorded']))).toEqual({ times: 2, key: first });
  expect(await repeatedCalls(task)).toEqual([{ kind: 'tool', name: 'node', tries: 2, unseen: 1 }]);
});
