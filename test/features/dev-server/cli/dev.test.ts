// `cadre dev`: a worker that restarts when a file of the project changes.
import { readFileSync, writeFileSync } from 'node:fs';
import { step } from '../../../support/agents';
import { type CliProcess, jsonLines, until } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';
import { CliTeam } from '../../../support/cli-team';

let cli: CliStage;
let team: CliTeam;

beforeAll(async () => {
  cli = await CliStage.start();
  team = new CliTeam(cli.folder, { heartbeatTimeout: '10s' });
});

afterAll(() => cli.close());

/** Waits until `dev` has written `count` matching lines. */
function times(dev: CliProcess, pattern: RegExp, count: number): Promise<void> {
  return until(() => [...`${dev.stdout}${dev.stderr}`.matchAll(pattern)].length >= count);
}

/** Returns the team as the page at `link` shows it. */
async function readTeam(link: URL, token = link.hash.replace('#token=', '')): Promise<string> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return (await fetch(new URL('/api/team', link), { method: 'POST', headers })).text();
}

test('the worker restarts with each change, waits while there are errors, and tasks continue', async () => {
  const source = readFileSync(team.config, 'utf8');
  const dev = cli.start(['dev', '--json']);
  await times(dev, /"ready":true/g, 1);
  const link = new URL(String(jsonLines(dev.stdout)[0]?.['url']));
  expect(await readTeam(link, 'wrong')).toContain('Refused');
  const plan = team.plan('kept', step('first', 'gate'), step('second', 'echo', { needs: ['first'] }));
  await cli.run(['run', 'a goal', '--plan', plan, '--id', 'kept', '--detach', '--no-worker']);
  await until(() => team.has('began', 'first'));

  writeFileSync(team.config, 'module.exports = {');
  await dev.says(/Cannot load .*cadre\.config\.js/);
  await dev.says(/Waiting for a change/);
  expect(await readTeam(link)).toContain('the agent echo');

  writeFileSync(team.config, source.replace("'the agent ' + name", "'the new ' + name"));
  await times(dev, /"changed"/g, 2);
  expect(await readTeam(link)).toContain('the new echo');
  await times(dev, /"ready":true/g, 2);
  team.open('first');
  await (await cli.client()).task('kept').result();
  // The first worker stops when its agent has finished.
  await dev.says(/Stopped\./);

  dev.kill('SIGINT');
  const { code, stdout } = await dev.ended;
  expect(code).toBe(0);
  const values = jsonLines(stdout);
  expect(values.filter((value) => 'changed' in value)).toEqual([
    { changed: 'cadre.config.js' },
    { changed: 'cadre.config.js' },
  ]);
});
