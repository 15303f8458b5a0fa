// Tests signals, closed pipes and several processes at once, against a real server.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { step } from '../support/agents';
import { type CliProcess, TRACE, jsonLines, until } from '../support/cli';
import { CliStage } from '../support/cli-stage';
import { CliTeam } from '../support/cli-team';
import { SOAK } from '../support/size';

let cli: CliStage;
let team: CliTeam;

beforeAll(async () => {
  cli = await CliStage.start();
  team = new CliTeam(cli.folder, { heartbeatTimeout: '10s' });
});

afterEach(() => cli.stop());
afterAll(() => cli.close());

/**
 * Starts `cadre run` with one step of `agent`, and waits until the agent runs. This process has the only
 * worker.
 */
async function startRun(cadre: string, agent: string, ...more: string[]): Promise<CliProcess> {
  const run = cli.start([...runOf(cadre, agent), ...more]);
  return acting(cadre, run);
}

/** Does the same while another worker runs. */
function runBeside(cadre: string, agent: string): Promise<CliProcess> {
  return acting(cadre, cli.follow([...runOf(cadre, agent), '--no-worker']));
}

function runOf(cadre: string, agent: string): string[] {
  const plan = team.plan(cadre, step(cadre, agent));
  return ['run', 'a goal', '--plan', plan, '--cadre', cadre, '--id', cadre];
}

async function acting(cadre: string, run: CliProcess): Promise<CliProcess> {
  await until(() => team.has('began', cadre) || run.child.exitCode !== null);
  return run;
}

test('Ctrl-C ends a run with 130, shows how to continue the task, and lets the agent finish', async () => {
  const run = await startRun('drain', 'gate');
  run.kill('SIGINT');
  await run.says(/Stopping: running agents may finish/);
  team.open('drain');
  const { code, stdout, stderr } = await run.ended;
  expect(code).toBe(130);
  expect(stdout).toMatch(
    /The task is not finished\. .*npx --no-install cadre show drain\. .*npx --no-install cadre cancel drain/,
  );
  expect(`${stdout}${stderr}`).not.toMatch(TRACE);
  expect(
    team
      .lines()
      .filter(({ step: of }) => of === 'drain')
      .map(({ what }) => what),
  ).toEqual(['began', 'ended']);
  const shown = await cli.run(['show', 'drain', '--json']);
  expect(jsonLines(shown.stdout)).toMatchObject([{ state: { steps: { drain: { kind: 'completed' } } } }]);
});

test('a run with --json that gets SIGHUP, even twice, lets the agent finish and reports that in JSON', async () => {
  const run = await startRun('drain-json', 'gate', '--json');
  run.kill('SIGHUP');
  await run.says(/Stopping/);
  run.kill('SIGHUP');
  team.open('drain-json');
  const { code, stdout } = await run.ended;
  expect(code).toBe(130);
  expect(jsonLines(stdout)).toMatchObject([{ task: 'drain-json', status: 'running' }]);
});

test('a second Ctrl-C ends a run at once, even if its agents still run', async () => {
  const run = await startRun('twice', 'stubborn');
  run.kill('SIGINT');
  await run.says(/Stopping/);
  run.kill('SIGINT');
  const { code, stderr } = await run.ended;
  expect(code).toBe(130);
  expect(team.has('ended', 'twice')).toBe(false);
  expect(stderr).not.toMatch(TRACE);
});

test('Ctrl-C before a worker is ready ends a run with 130, and the task is not started', async () => {
  const plan = team.plan('early', step('early', 'echo'));
  // A worker loads its keys before it is ready, and these arrive only after the signal.
  const config = cli.folder.write(
    'early.config.js',
    `const alive = setInterval(() => undefined, 1000);
    const interrupted = new Promise((resolve) => process.once('SIGINT', resolve)).then(() => clearInterval(alive));
    const encryptionKeys = () => interrupted.then(() => 'one:' + Buffer.alloc(32, 1).toString('base64'));
    module.exports = { ...require(${JSON.stringify(team.config)}), encryptionKeys };`,
  );
  const run = cli.start([
    'run',
    'a goal',
    '--plan',
    plan,
    '--cadre',
    'early',
    '--id',
    'early',
    '--config',
    config,
  ]);
  await run.says(/Temporal .* at/);
  run.kill('SIGINT');
  const { code, stdout, stderr } = await run.ended;
  expect(code).toBe(130);
  expect(stdout).toMatch(/^Stopped: nothing was started\.$/m);
  expect(`${stdout}${stderr}`).not.toMatch(TRACE);
  const { workflow } = (await cli.client()).temporal;
  await expect(workflow.getHandle('early').describe()).rejects.toThrow(/not found/);
});

// The next tests also send SIGINT to a worker.
test.each(SOAK ? (['SIGTERM', 'SIGINT'] as const) : (['SIGTERM'] as const))(
  '%s ends a worker with 0 when its agents are done',
  async (signal) => {
    const id = `worker-${signal.toLowerCase()}`;
    const worker = await cli.worker('--cadre', id);
    await runBeside(id, 'gate');
    worker.kill(signal);
    await worker.says(/Stopping: no new work/);
    team.open(id);
    const { code, stdout, stderr } = await worker.ended;
    expect(code).toBe(0);
    expect(stdout).toContain('Stopped.');
    expect(`${stdout}${stderr}`).not.toMatch(TRACE);
    expect(team.has('ended', id)).toBe(true);
  },
);

test('a worker aborts its agents after the grace period, and another worker continues their steps', async () => {
  const worker = await cli.worker('--cadre', 'grace', '--grace', '0');
  const run = await runBeside('grace', 'gate');
  worker.kill('SIGINT');
  expect((await worker.ended).code).toBe(0);
  expect(team.has('aborted', 'grace')).toBe(true);
  team.open('grace');
  await cli.worker('--cadre', 'grace');
  expect((await run.ended).code).toBe(0);
});

test('a second Ctrl-C ends a worker at once with 130', async () => {
  const worker = await cli.worker('--cadre', 'worker-twice');
  await runBeside('worker-twice', 'stubborn');
  worker.kill('SIGINT');
  await worker.says(/Stopping/);
  worker.kill('SIGINT');
  expect((await worker.ended).code).toBe(130);
});

test('a run continues after the end of the run whose worker it used', async () => {
  const cadre = 'together';
  const plan = (id: string): string =>
    team.plan(id, step(`${id}-gate`, 'gate'), step(id, 'echo', { needs: [`${id}-gate`] }));
  const start = (id: string): CliProcess =>
    cli.start(['run', 'a goal', '--plan', plan(id), '--cadre', cadre, '--id', id]);
  const first = start('first');
  await until(() => team.has('began', 'first-gate'));
  const second = start('second');
  await until(() => team.has('began', 'second-gate'));
  team.open('first-gate');
  expect((await first.ended).code).toBe(0);
  team.open('second-gate');
  expect((await second.ended).code).toBe(0);
});

test('a closed pipe ends the command without a stack trace', async () => {
  const plan = team.plan(
    'many',
    ...Array.from({ length: 12 }, (_, index) => step(`m${index}`, 'echo', { input: 'x'.repeat(10_000) })),
  );
  await cli.worker();
  await cli.run(['run', 'a goal', '--plan', plan, '--id', 'many', '--json']);
  const listed = await cli.shell('$CADRE show many --events --json | head -1');
  expect(jsonLines(listed.stdout)).toMatchObject([{ number: 1, type: 'taskStarted' }]);
  expect(listed.stderr).toBe('');
  const run = await cli.shell(
    `$CADRE run 'a goal' --plan ${plan} --id many-2 --follow --json 2>err.txt | head -1`,
  );
  expect(jsonLines(run.stdout)).toMatchObject([{ type: 'taskStarted' }]);
  expect(existsSync(join(cli.folder.path, 'err.txt'))).toBe(true);
  const closed = await cli.shell('$CADRE show many --step m0 >&-');
  expect(closed.stderr).not.toMatch(TRACE);
});
