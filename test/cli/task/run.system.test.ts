// Runs the main commands against a real server.
import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { step } from '../../support/agents';
import { type CliProcess, json, jsonLines, sane } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { CliTeam } from '../../support/cli-team';

let cli: CliStage;
let team: CliTeam;
let worker: CliProcess;

beforeAll(async () => {
  cli = await CliStage.start();
  team = new CliTeam(cli.folder, { heartbeatTimeout: '10s', lease: '10 s' });
  worker = await cli.worker('--json');
});

afterAll(() => cli.close());

describe('cadre worker', () => {
  test('reports in JSON that it is ready, with its server and agents', () => {
    expect(jsonLines(worker.stdout)).toEqual([
      {
        ready: true,
        roles: ['leader', 'workflows', 'agents'],
        identity: expect.stringMatching(new RegExp(`^${worker.pid}@`)) as string,
        queues: ['cadre'],
        agents: ['echo', 'gate', 'gate-once', 'stubborn', 'broken', 'person'],
      },
    ]);
  });
});

describe('cadre run', () => {
  test('answers the example question, writes the report, and prints its path and its first lines', async () => {
    const args = ['--cadre', 'embedded', '--reports', 'out', '--id', 'main-job'];
    renameSync(team.config, `${team.config}.away`);
    const ended = await cli
      .run(['run', ...args])
      .finally(() => renameSync(`${team.config}.away`, team.config));
    sane(ended);
    expect(ended.stderr).toBe('');
    expect(ended.code).toBe(0);
    const report = readFileSync(join(cli.folder.path, 'out', 'main-job.md'), 'utf8');
    expect(ended.stdout).toMatch(
      /^Embedded agents \(no model\); set CADRE_MODEL=provider\/model to use one\n✓ Temporal [\d.]+ at 127\.0\.0\.1/,
    );
    expect(ended.stdout).toMatch(/Web UI {2}http:\S+\/namespaces\/default\/workflows\/main-job/);
    expect(ended.stdout).toMatch(/✓ done in .*: out\/main-job\.md/);
    expect(ended.stdout).toContain(report.split('\n')[0]);
  });

  test('writes one JSON value with the outputs, and everything else to stderr', async () => {
    const ended = await cli.run([
      'run',
      'a goal',
      '--json',
      '--id',
      'run-json',
      '--plan',
      team.plan('a', step('a', 'echo', { input: { text: 'é"\n' } })),
    ]);
    expect(ended.code).toBe(0);
    expect(json(ended)).toMatchObject({
      task: 'run-json',
      status: 'completed',
      outputs: { a: { text: 'é"\n' } },
    });
    expect(ended.stderr).toContain('worker already running');
  });

  test('does not mention a running worker with the same agents', async () => {
    const plan = team.plan('same', step('a', 'echo', { input: 1 }));
    const { code, stdout } = await cli.run(['run', 'a goal', '--config', 'cadre.config.js', '--plan', plan]);
    expect(code).toBe(0);
    expect(stdout).not.toContain('has other');
  });

  test('starts nothing next to a local worker with other agents, unless it has --no-worker', async () => {
    cli.folder.write('other.config.js', 'module.exports = {};');
    const plan = team.plan('same', step('a', 'echo', { input: 1 }));
    const args = ['run', 'a goal', '--id', 'outdated', '--config', 'other.config.js', '--plan', plan];
    const refused = await cli.run(args);
    expect(refused).toMatchObject({
      code: 2,
      stdout: expect.stringContaining(`process ${worker.pid} on this machine has other agents or tasks`),
    });
    const { workflow } = (await cli.client()).temporal;
    await expect(workflow.getHandle('outdated').describe()).rejects.toThrow(/not found/i);
    expect(await cli.run([...args, '--no-worker'])).toMatchObject({ code: 0 });
  });

  test('with --follow and --json prints one event per line, then the result', async () => {
    const ended = await cli.run([
      'run',
      'a goal',
      '--json',
      '--follow',
      '--plan',
      team.plan('b', step('a', 'echo', { input: 1 })),
    ]);
    expect(ended.code).toBe(0);
    const lines = jsonLines(ended.stdout);
    expect(lines.slice(0, -1).map(({ number }) => number)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9]);
    expect(lines.slice(0, -1).map(({ type }) => type)).toEqual([
      'taskStarted',
      'planRequested',
      'planned',
      'stepScheduled',
      'stepStarted',
      'stepCompleted',
      'aggregateRequested',
      'aggregated',
      'taskCompleted',
    ]);
    expect(lines.at(-1)).toMatchObject({ status: 'completed', outputs: { a: 1 } });
  });

  test('with --detach prints the id and exits', async () => {
    const ended = await cli.run([
      'run',
      'a goal',
      '--detach',
      '--json',
      '--id',
      'detached',
      '--no-worker',
      '--plan',
      team.plan('c', step('a', 'echo', { input: 1 })),
    ]);
    expect(ended.code).toBe(0);
    expect(json(ended)).toMatchObject({ task: 'detached' });
  });

  test('prints the whole report if it cannot be written to a file', async () => {
    const report = ['# Tides', ...Array.from({ length: 20 }, (_, n) => `line ${n}`)].join('\n');
    const plan = team.plan('tides', step('a', 'echo', { input: { report } }));
    const ended = await cli.run([
      'run',
      'tides',
      '--plan',
      plan,
      '--reports',
      cli.folder.write('a-file', ''),
    ]);
    expect(ended.code).toBe(0);
    expect(ended.stdout).toContain('  line 19\n\n! The report could not be written: EEXIST');
    expect(ended.stdout).toContain('→ Choose another folder with --reports FOLDER.');
  });

  test('exits with 1, and shows the reason and a hint', async () => {
    const file = team.plan('d', step('a', 'echo', { input: 'kept' }), step('b', 'broken', { needs: ['a'] }));
    const ended = await cli.run(['run', 'a goal', '--id', 'failing', '--plan', file]);
    sane(ended);
    expect(ended.code).toBe(1);
    expect(ended.stdout).toMatch(/✗ Step "b" \(broken\) failed: no such city\n {2}→ .*cadre show/);
    const again = await cli.run(['run', 'a goal', '--id', 'failing-json', '--json', '--plan', file]);
    expect(again.code).toBe(1);
    expect(json(again)).toMatchObject({
      error: { type: 'StepFailed', message: expect.any(String) as string, fix: expect.any(String) as string },
    });
  });

  test('rejects an id that is in use with exit code 1', async () => {
    const args = [
      'run',
      'a goal',
      '--json',
      '--id',
      'taken',
      '--plan',
      team.plan('e', step('a', 'echo', { input: 1 })),
    ];
    expect((await cli.run(args)).code).toBe(0);
    const ended = await cli.run(args);
    expect(ended.code).toBe(1);
    expect(json(ended)).toMatchObject({ error: { type: 'TaskExists' } });
  });
});
