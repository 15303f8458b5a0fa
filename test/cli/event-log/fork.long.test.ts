// Runs `cadre fork` on the server of the task, and from a file if that server is lost.
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { json, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { CliTeam } from '../../support/cli-team';

const PLAN = [
  { id: 'first', agent: 'echo', instruction: 'say it', input: 'hello' },
  { id: 'second', agent: 'gate', instruction: 'wait', needs: ['first'] },
  { id: 'third', agent: 'echo', instruction: 'say more', input: { $output: 'first' }, needs: ['second'] },
];

let cli: CliStage;
let team: CliTeam;
beforeAll(async () => {
  cli = await CliStage.start();
  team = new CliTeam(cli.folder, { heartbeatTimeout: '10s' });
  team.plan('plan', ...PLAN);
  await cli.worker();
  await cli.run(['run', 'try it', '--plan', 'plan.json', '--id', 'tried', '--detach', '--no-worker']);
  await until(() => team.has('began', 'second'));
});
afterAll(() => cli.close());

const began = (of: CliTeam, root: string): string[] =>
  of.lines().flatMap(({ what, step, key }) => (what === 'began' && key.startsWith(`${root}/`) ? [step] : []));

test('a fork shows the shared and the repeated steps, is followed to its end, and is named', async () => {
  const ended = await cli.run([
    'fork',
    'tried',
    '--at',
    'last',
    '--set',
    'steps.third.input={"to":"all"}',
    '--agent',
    'second=echo',
    '--repeat-effects',
    '--no-worker',
  ]);
  sane(ended);
  expect(ended.code).toBe(0);
  expect(ended.stdout).toMatch(/forks {3}tried, after event \d+\n/);
  expect(ended.stdout).toMatch(/task {4}tried\.fork-1\n/);
  expect(ended.stdout).toMatch(/shares {2}1 step: first\n/);
  expect(ended.stdout).toMatch(/! second had started in tried .* another idempotency key/);
  expect(ended.stdout).toMatch(/✓ tried\.fork-1 is completed/);
  expect(began(team, 'tried.fork-1')).toEqual(['second', 'third']);
  const log = await cli.run(['log', 'tried', '--tree']);
  expect(log.stdout).toMatch(/^tried .*running\n +tried\.fork-1 .*completed.*#\d+/m);
});

test('--json prints one value, and --detach does not wait', async () => {
  const value = await cli.json(['fork', 'tried', '--at', '3', '--detach', '--no-worker']);
  expect(value).toMatchObject({ task: 'tried.fork-2' });
  await until(async () => (await cli.run(['show', 'tried.fork-2'])).stdout.includes('second'));
  const followed = json(
    await cli.run(['fork', 'tried', '--agent', 'second=echo', '--repeat-effects', '--no-worker', '--json']),
  );
  expect(followed).toMatchObject({
    task: 'tried.fork-3',
    fork: { of: 'tried', shared: ['first'] },
    status: 'completed',
    outputs: { third: 'hello' },
  });
});

test.each<[string, string[], number, RegExp]>([
  ['an invalid change', ['tried', '--set', 'nonsense'], 2, /--set .*name=value.*"nonsense"/],
  ['an invalid point', ['tried', '--at', 'soon'], 2, /--at/],
  ['an event that there is not', ['tried', '--at', '999'], 2, /1 to \d+/],
  ['a step that there is not', ['tried', '--agent', 'fourth=echo'], 2, /first, second, third/],
  ['a task that there is not', ['nobody'], 1, /There is no task "nobody"/],
  ['a file without a history', ['./plan.json'], 2, /plan\.json/],
])('%s is rejected with a hint, and nothing starts', async (_what, args, code, message) => {
  const ended = await cli.run(['fork', ...args, '--no-worker']);
  sane(ended);
  expect(ended.stdout + ended.stderr).toMatch(message);
  expect(ended.code).toBe(code);
});

test('a task of a lost server continues from its export on another server, without repeating completed steps', async () => {
  const exported = await cli.shell('$CADRE export tried > tried.json');
  expect(exported.code).toBe(0);
  const other = await CliStage.start();
  try {
    cli.server.kill();
    const otherTeam = new CliTeam(other.folder);
    copyFileSync(join(cli.folder.path, 'tried.json'), join(other.folder.path, 'tried.json'));
    otherTeam.open('second');
    const ended = await other.run(['fork', 'tried.json', '--at', 'last', '--repeat-effects']);
    sane(ended);
    expect(ended.stdout).toMatch(/forks {3}tried, after event \d+\n/);
    expect(ended.stdout).toMatch(/✓ tried\.fork-1 is completed/);
    expect(ended.code).toBe(0);
    expect(began(otherTeam, 'tried.fork-1')).toEqual(['second', 'third']);
    const state = await other.json(['state', 'tried.fork-1']);
    expect(JSON.stringify(state)).toMatch(/hello/);
  } finally {
    await other.close();
  }
});
