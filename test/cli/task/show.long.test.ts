// Runs `cadre list`, `show` and `cancel` against a real server.
import { step } from '../../support/agents';
import { type CliProcess, type Ended, json, jsonLines, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { CliTeam } from '../../support/cli-team';

let cli: CliStage;
let team: CliTeam;
let worker: CliProcess;

beforeAll(async () => {
  cli = await CliStage.start();
  team = new CliTeam(cli.folder, { heartbeatTimeout: '10s' });
  worker = await cli.worker();
});

afterAll(() => cli.close());

describe('cadre list, show and cancel', () => {
  test('list shows tasks, the latest first, as text and as JSON', async () => {
    const one = team.plan('list', step('a', 'echo', { input: 1 }));
    await cli.run(['run', 'the older one', '--id', 'list-1', '--cadre', 'lists', '--plan', one]);
    await cli.run(['run', 'the newer one', '--id', 'list-2', '--cadre', 'lists', '--plan', one]);
    let ended: Ended | undefined;
    await until(async () => {
      ended = await cli.run(['list', '--json', '--cadre', 'lists']);
      return jsonLines(ended.stdout).filter(({ status }) => status === 'completed').length === 2;
    });
    expect(jsonLines(ended?.stdout ?? '')).toMatchObject([
      { id: 'list-2', status: 'completed', goal: 'the newer one' },
      { id: 'list-1', status: 'completed', goal: 'the older one' },
    ]);
    const lines = await cli.run(['list', '--cadre', 'lists', '--limit', '1']);
    sane(lines);
    expect(lines.stdout).toMatch(/^TASK +STATUS +STARTED \(UTC\) +TOOK +GOAL\nlist-2 .* the newer one\n$/);
    expect((await cli.run(['list', '--cadre', 'empty'])).stdout).toMatch(/No tasks in the cadre "empty"/);
    const select = (...flags: string[]) => cli.run(['list', '--cadre', 'lists', ...flags]);
    expect((await select('--agent', 'echo', '--since', '1h')).stdout).toMatch(
      /AGENTS +GOAL\nlist-2 .* echo .*\nlist-1 /,
    );
    expect((await select('--agent', 'eco')).stdout).toMatch(/no agent "eco"\. Its agents: .*echo/);
    expect((await select('--tenant', '')).stdout).toMatch(/--tenant.*variable/);
    expect((await select('--task', 'a', '--task', 'b')).stderr).toMatch(/already "a"/);
  });

  test('show explains what a running task waits for, and cancel stops it', async () => {
    const file = team.plan('g', step('gated', 'gate'), step('after', 'echo', { needs: ['gated'] }));
    const run = cli.follow(['run', 'a goal', '--id', 'shown', '--plan', file]);
    await until(() => team.has('began', 'gated'));
    const shown = await cli.run(['show', 'shown']);
    sane(shown);
    expect(shown.stdout).toMatch(/^shown {2}running/);
    expect(shown.stdout).toMatch(new RegExp(`gated +gate +running for .* on ${worker.pid}@`));
    expect(shown.stdout).toMatch(/after +echo +waiting/);
    const early = await cli.run(['show', 'shown', '--result']);
    expect([early.code, early.stdout]).toEqual([
      2,
      expect.stringContaining('The task shown has no result yet: running'),
    ]);
    const cancelled = await cli.run(['cancel', 'shown', '--json']);
    expect(json(cancelled)).toEqual({ task: 'shown', cancelRequested: true });
    const { code, stdout } = await run.ended;
    expect(code).toBe(1);
    expect(stdout).toContain('The task was cancelled');
    expect((await cli.run(['show', 'shown'])).stdout).toMatch(/^shown {2}cancelled/);
    // A second cancel finds nothing to stop.
    const again = await cli.run(['cancel', 'shown']);
    sane(again);
    expect([0, 1]).toContain(again.code);
  });

  test('show explains that a task waits for a worker', async () => {
    const file = team.plan('h', step('a', 'echo', { input: 1 }));
    await cli.run([
      'run',
      'a goal',
      '--id',
      'waits',
      '--cadre',
      'deserted',
      '--no-worker',
      '--detach',
      '--plan',
      file,
    ]);
    const shown = await cli.run(['show', 'waits']);
    sane(shown);
    expect(shown.code).toBe(0);
    expect(shown.stdout).toMatch(/waits {2}planning/);
    expect(shown.stdout).toMatch(/no worker|waits for a worker/);
  });

  test('show explains why a task failed, with the outputs of its completed steps', async () => {
    const file = team.plan(
      'i',
      step('a', 'echo', { input: { kept: true } }),
      step('b', 'broken', { needs: ['a'] }),
      step('c', 'echo', { needs: ['b'] }),
    );
    await cli.run(['run', 'a goal', '--id', 'why', '--plan', file]);
    const shown = await cli.run(['show', 'why']);
    sane(shown);
    expect(shown.stdout).toMatch(/^why {2}failed: StepFailed/);
    expect(shown.stdout).toMatch(/a +echo +completed, 13 B/);
    expect(shown.stdout).toMatch(/b +broken +failed: no such city/);
    expect(shown.stdout).toMatch(/c +echo +waiting/);
    expect(shown.stdout).toMatch(
      /✗ Step "b" \(broken\) failed: no such city\n {2}thrown at cadre\.config\.js:\d+\n {2}→ .*`cadre fork why`/,
    );
    const output = await cli.run(['show', 'why', '--step', 'a']);
    expect(JSON.parse(output.stdout)).toEqual({ kept: true });
    expect(await cli.json(['show', 'why', '--step', 'a'])).toEqual({
      step: 'a',
      output: { kept: true },
    });
    const events = jsonLines((await cli.run(['show', 'why', '--events', '--json'])).stdout);
    expect(events.at(-1)).toMatchObject({ type: 'taskFailed', failure: { type: 'StepFailed' } });
    const lines = await cli.run(['show', 'why', '--events']);
    sane(lines);
    expect(lines.stdout.trim().split('\n')).toHaveLength(events.length + 1);
    expect(await cli.json(['show', 'why'])).toMatchObject({
      id: 'why',
      state: { phase: { kind: 'failed' } },
    });
  });

  test('show prints the beginning of the result of a completed task, and --result all of it', async () => {
    const rows = Array.from({ length: 20 }, (_, row) => row);
    const file = team.plan('r', step('a', 'echo', { input: rows }));
    await cli.run(['run', 'a goal', '--id', 'resulting', '--plan', file]);
    const shown = await cli.run(['show', 'resulting']);
    sane(shown);
    expect(shown.stdout).toMatch(/\n {2}result\n {2}\{\n {4}"a": \[\n {6}0,\n/);
    expect(shown.stdout).not.toMatch(/^ +19,?$/m);
    expect(shown.stdout).toContain('  → npx --no-install cadre show resulting --result  prints all of it\n');
    const whole = await cli.run(['show', 'resulting', '--result']);
    expect(JSON.parse(whole.stdout)).toEqual({ a: rows });
    expect(await cli.json(['show', 'resulting', '--result'])).toEqual({
      task: 'resulting',
      result: { a: rows },
    });
  });

  test('show warns if the workflow fails on its workers', async () => {
    const client = await cli.client();
    await client.startWorkflow('unknownWorkflow', {}, { id: 'failing' });
    let ended: Ended | undefined;
    await until(async () => {
      ended = await cli.run(['show', 'failing']);
      return ended.stdout.includes('The workflow fails on its workers');
    });
    expect(ended?.stdout).toContain('temporal workflow show --workflow-id failing');
    expect(ended?.stdout).not.toContain('no worker has taken the task');
    await client.temporal.workflow.getHandle('failing').terminate();
  });

  test.each([
    [['show', 'nowhere']],
    [['show', 'nowhere', '--events']],
    [['cancel', 'nowhere']],
    [['show', '']],
    [['show', 'x'.repeat(2000)]],
  ])('cadre %j reports an unknown task', async (args) => {
    const ended = await cli.run([...args, '--json']);
    expect(ended.code).toBe(1);
    expect(json(ended)).toMatchObject({
      error: { type: 'TaskNotFound', fix: expect.stringContaining('cadre list') as string },
    });
  });

  test('an unknown step of a task is reported', async () => {
    await cli.run([
      'run',
      'a goal',
      '--id',
      'one-step',
      '--plan',
      team.plan('f', step('a', 'echo', { input: 1 })),
    ]);
    const ended = await cli.run(['show', 'one-step', '--step', 'b']);
    expect(ended.stdout).toMatch(/Step "b" of one-step has no output \(finished steps: a\)/);
    expect(ended.code).toBe(2);
  });
});
