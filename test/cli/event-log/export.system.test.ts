// Runs `cadre export` with a real server, and then `cadre verify` without it.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { step } from '../../support/agents';
import { type Ended, json, sane } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { CliTeam } from '../../support/cli-team';

let cli: CliStage;
let team: CliTeam;
let file: string;
let exported: Ended;
let head: string;
let text: string;

beforeAll(async () => {
  cli = await CliStage.start();
  team = new CliTeam(cli.folder);
  const plan = team.plan('trip', step('a', 'echo', { input: 1 }), step('b', 'echo', { needs: ['a'] }));
  await cli.run(['run', 'a trip', '--id', 'trip', '--plan', plan]);
  file = join(cli.folder.path, 'trip.json');
  exported = await cli.shell(`$CADRE export trip > ${file}`);
  head = /head ([0-9a-f]{64})/.exec(exported.stderr)?.[1] ?? '';
  text = readFileSync(file, 'utf8');
});

afterAll(() => cli.close());

/** Changes the text of the export and runs `cadre verify` on it. */
async function verified(change: (text: string) => string, ...flags: string[]) {
  const path = join(cli.folder.path, 'changed.json');
  writeFileSync(path, change(text));
  const ended = await cli.run(['verify', path, ...flags]);
  sane(ended);
  return ended;
}

test('export prints its head hash to stderr, and verify finds no problem', async () => {
  sane(exported);
  expect(exported).toMatchObject({ code: 0, stdout: '' });
  expect(exported.stderr).toMatch(
    /^trip: 1 run, \d+ events; \d+ events in the log\nhead [0-9a-f]{64}: store it elsewhere/,
  );
  const ended = await cli.run(['verify', file, '--head', head]);
  sane(ended);
  expect(ended.code).toBe(0);
  expect(ended.stdout).toMatch(
    /unchanged since the export\n {2}task trip, at .* UTC\n {2}1 run, \d+ events; \d+ events in the log\n/,
  );
  expect(ended.stdout).toContain(`head ${head}, as expected`);
  const report = json(await cli.run(['verify', file, '--json']));
  expect(report).toMatchObject({ file, intact: true, head, problems: [], header: { workflowId: 'trip' } });
});

test('verify exits with 1 and names the position if the log was changed', async () => {
  const { code, stdout } = await verified((all) =>
    all.replace('"type":"stepCompleted"', '"type":"stepCancelled"'),
  );
  expect(code).toBe(1);
  expect(stdout).toMatch(/changed\.json was changed after the export:\n/);
  expect(stdout).toMatch(/line \d+: this line does not match its hash/);
  expect(stdout).toMatch(/line \d+: event \d+ of the log: it does not match Temporal's events/);
});

test('verify exits with 1 if the head hash differs from the expected one', async () => {
  const { code, stdout } = await verified((all) => all, '--head', 'f'.repeat(64));
  expect(code).toBe(1);
  expect(stdout).toContain(`not the expected ${'f'.repeat(64)}`);
});

test('verify exits with 2 for a file that is not an export, and for an invalid head hash', async () => {
  const other = await verified(() => 'name: trip\n');
  expect(other.code).toBe(2);
  expect(`${other.stdout}${other.stderr}`).toContain('it is not an export of Cadre');
  const short = await cli.run(['verify', file, '--head', 'abc']);
  expect(short.code).toBe(2);
  sane(short);
});

test('export of an unknown task exits with 1, and writes nothing to stdout', async () => {
  const ended = await cli.run(['export', 'none']);
  sane(ended);
  expect(ended.code).toBe(1);
  expect(ended.stderr).toContain('There is no task "none"');
  expect(ended.stdout).toBe('');
});

test('the log is read from the file without the server', async () => {
  const away = { TEMPORAL_ADDRESS: '127.0.0.1:1' };
  const fromFile = await cli.run(['log', file, '--json'], away);
  const fromServer = await cli.run(['log', 'trip', '--json']);
  expect(fromFile.code).toBe(0);
  expect(fromFile.stdout).toBe(fromServer.stdout);
  const missing = await cli.run(['log', join(cli.folder.path, 'none.json')], away);
  expect(missing.code).toBe(2);
  expect(`${missing.stdout}${missing.stderr}`).toContain('there is no such file');
});
