// `cadre dev`: a worker that restarts when a file of the project changes.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { step } from '../../../support/agents';
import { type CliProcess, ROOT, json, jsonLines, until } from '../../../support/cli';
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

test('dev names the tools that can wait for an operator once, and doctor warns of them', async () => {
  const write = (rights: string): string =>
    cli.folder.write(
      'trust.config.js',
      `const { defineTeam, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist'))});
      const { z } = require(${JSON.stringify(require.resolve('zod'))});
      const tools = { save: { description: 'Writes', input: z.object({}), run: () => 'ok', ${rights} } };
      const desk = modelAgent({ name: 'desk', description: 'Helps', instructions: 'Help.', model: 'openai/gpt-6-luna', tools });
      module.exports = defineTeam({ cadre: 'trust', agents: [desk] });`,
    );
  const flags = ['--config', write('')];
  const doctor = json(await cli.run(['doctor', '--json', ...flags])) as { findings: object[] };
  expect(doctor.findings).toContainEqual({
    check: 'trust',
    kind: 'warning',
    message: expect.stringContaining('desk: save can wait'),
    fix: expect.stringContaining('tools.save'),
    marks: expect.stringContaining("// effect: 'read',"),
  });

  const dev = cli.start(['dev', ...flags]);
  await dev.says(/desk: save can wait/);
  write('/* the same rights */');
  await times(dev, /worker ready/g, 2);
  write('trusted: true');
  await dev.says(/trust warnings are resolved/);
  dev.kill('SIGINT');
  expect((await dev.ended).stdout.match(/can wait for an operator/g)).toHaveLength(1);
});
