// Tests errors in the user's input. The commands must report them without a server.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { step } from '../support/agents';
import { COMMAND_NAMES } from '../../src/cli/command-table';
import { pickPort } from '../../src/workers/local-server';
import { TRACE, json, sane } from '../support/cli';
import { CliTeam } from '../support/cli-team';
import { HostedCli } from '../support/hosted-cli';
import { TemporaryFolder } from '../support/temporary-folder';

let folder: TemporaryFolder;
let team: CliTeam;
let cli: HostedCli;

beforeAll(async () => {
  folder = new TemporaryFolder();
  team = new CliTeam(folder);
  cli = new HostedCli(folder, { TEMPORAL_ADDRESS: `127.0.0.1:${await pickPort([])}` });
});

afterAll(async () => {
  await cli.stop();
  folder.remove();
});

describe('an invalid command exits with 2 before anything starts:', () => {
  test.each<[string, string[], RegExp]>([
    ['an unknown command', ['rum'], /unknown command 'rum'/],
    ['an unknown option', ['run', '--doc', 'x'], /unknown option '--doc'/],
    ['a missing argument', ['show'], /missing required argument/],
    ['a limit out of range', ['list', '--limit', '0'], /from 1 to 10,000/],
    ['a concurrency out of range', ['worker', '--concurrency', '1.5'], /from 1 to 1,?000/],
    ['a missing plan', ['run', 'q', '--plan', 'nowhere.json'], /Cannot read the plan nowhere/],
    ['a plan that is a folder', ['run', 'q', '--plan', '.'], /✗/],
    ['a plan that is not JSON', ['run', 'q', '--plan', 'cadre.config.js'], /is not JSON/],
    ['a plan without steps', ['run', 'q', '--plan', 'empty.json'], /at least one step/],
    [
      'a plan in an old encoding',
      ['run', 'q', '--plan', 'old.json'],
      /old\.json.* is not valid UTF-8 in line 1: save it as UTF-8/,
    ],
    ['a bad id', ['run', 'q', '--id', 'a b', '--plan', 'good.json'], /Expected `id`/],
    ['a bad cadre', ['list', '--cadre', 'Not A Name'], /cadre name/],
    ['a missing configuration', ['worker', '--config', 'nowhere.js'], /no configuration file/],
    ['a pool without agents', ['worker', '--pool', 'none'], /No agent is in the pool/],
    ['an unknown role', ['worker', '--role', 'boss'], /one of leader, workflows, agents/],
    ['a pool for no agents', ['worker', '--role', 'leader', '--pool', 'main'], /add --role agents/],
    ['an unknown profile', ['list', '--profile', 'nowhere'], /nowhere/],
  ])('%s', async (_what, args, message) => {
    team.plan('empty');
    writeFileSync(
      join(folder.path, 'old.json'),
      Buffer.from('{"steps":[{"id":"J\xfcrgen M\xfcller"}]}', 'latin1'),
    );
    team.plan('good', step('a', 'echo', { input: 1 }));
    const ended = await cli.run(args);
    expect(`${ended.stdout}${ended.stderr}`).toMatch(message);
    sane(ended);
    expect(ended.code).toBe(2);
  });

  describe('without a configuration,', () => {
    let empty: TemporaryFolder;
    let unconfigured: HostedCli;

    beforeAll(async () => {
      empty = new TemporaryFolder();
      empty.write('script.js', '');
      unconfigured = new HostedCli(empty, { TEMPORAL_ADDRESS: `127.0.0.1:${await pickPort([])}` });
    });

    afterAll(async () => {
      await unconfigured.stop();
      empty.remove();
    });

    test.each<[string, string[], RegExp]>([
      ['an empty goal', ['run', ' '], /goal is empty/],
      ['documents without a question', ['run', '--docs', '.'], /There is no question/],
      ['an unknown encoding', ['run', 'q', '--docs', '.', '--encoding', 'ansi'], /--encoding.*windows-1252/],
      ['a missing folder', ['run', 'q', '--docs', 'nowhere'], /There is no folder/],
      ['a folder with a name that is too long', ['run', 'q', '--docs', 'x'.repeat(5000)], /✗/],
      ['a file that is not a document', ['run', 'q', '--docs', 'script.js'], /got the file .*script\.js/],
      ['a goal over 8 KiB', ['run', 'x'.repeat(8193)], /8193 bytes; the limit is 8192/],
    ])('%s', async (_what, args, message) => {
      const ended = await unconfigured.run(args);
      expect(`${ended.stdout}${ended.stderr}`).toMatch(message);
      sane(ended);
      expect(ended.code).toBe(2);
    });
  });
});

test('a server that does not answer gives exit code 3, its address and a hint', async () => {
  team.plan('good', step('a', 'echo', { input: 1 }));
  const run = ['run', 'a goal', '--plan', 'good.json'];
  const commands = [run, ['list'], ['show', 'x'], ['cancel', 'x'], ['worker'], ['doctor']];
  for (const ended of await Promise.all(commands.map((args) => cli.run(args)))) {
    sane(ended);
    const text = `${ended.stdout}${ended.stderr}`;
    expect(text).toContain(`No Temporal server answers at ${cli.environment['TEMPORAL_ADDRESS']}`);
    expect(text).toContain('→ Start a server with `cadre server`');
    expect(ended.code).toBe(3);
  }
});

test('an invalid address is named', async () => {
  const addresses = ['nonsense', '127.0.0.1:99999', 'http://', ':7233'];
  const runs = addresses.map((address) => cli.run(['list', '--json', '--address', address]));
  for (const [index, ended] of (await Promise.all(runs)).entries()) {
    expect(json(ended)).toMatchObject({
      error: { message: expect.stringContaining(addresses[index] ?? '') as string },
    });
    expect([2, 3]).toContain(ended.code);
  }
});

test('CADRE_DEBUG shows the stack trace', async () => {
  const ended = await cli.run(['run', ' '], { CADRE_DEBUG: '1' });
  expect(`${ended.stdout}${ended.stderr}`).toMatch(TRACE);
});

test.each<[string[], string[]]>([
  [['run', ' ', '--detach', '--follow'], ['--follow has no effect with --detach']],
  [['run', ' ', '--follow', '--reports', 'x'], []],
  [
    ['run', ' ', '--reports', 'a', '--reports', 'b'],
    ['--reports a has no effect because a later --reports replaces it'],
  ],
  [['fork', 'x', '--set', 'a', '--set', 'b'], []],
  [['saga', 'check', 'x', '--namespace', 'x'], ['--namespace has no effect on this command']],
  [['knowledge', '--all', 'watch', '?'], ['--all has no effect on this command']],
  [['answer', 'x', 'y', '--hash', '?', '--note', 'z'], ['--note has no effect without an answer']],
  [['log', 'cadre.config.js', '--follow'], ['--follow has no effect on a file']],
])('%j warns of %j on standard error', async (args, warnings) => {
  const { stderr } = await cli.run(args);
  expect(stderr.match(/--.* has no effect [^.]*/g) ?? []).toEqual(warnings);
});

test('a second --budget is refused, because it would remove the first limit', async () => {
  const { code, stderr } = await cli.run(['run', ' ', '--budget', 'calls=2', '--budget', 'money=1']);
  expect([code, stderr]).toEqual([2, expect.stringContaining('Write --budget calls=2,money=1')]);
});

const commandsIn = (help: string) => help.match(/(?<=^ {2})(?!cadre)[a-z][a-z-]*(?= )/gm);

test.each(['--help', '-h', 'help'])(
  '%s shows the everyday commands, and how to see the others',
  async (flag) => {
    const { stdout } = await cli.run([flag]);
    expect(commandsIn(stdout)?.join(' ')).toBe('init dev run chat ui list show log inbox answer cancel cost');
    expect(stdout).toContain('Example:\n  cadre init');
    expect(stdout).toContain('cadre --help --all');
  },
);

test.each([[['--help', '--all']], [['--all', '--help']], [['help', '--all']]])(
  '%j puts every command in a group',
  async (args) => {
    const { stdout } = await cli.run(args);
    expect(commandsIn(stdout)).toEqual([...COMMAND_NAMES, 'help']);
    expect(stdout).not.toMatch(/^Commands:/m);
  },
);

test('a command that the short help leaves out has its help, and is suggested', async () => {
  expect((await cli.run(['help', 'saga'])).stdout).toMatch(/Usage: cadre saga.*Commands:/s);
  expect((await cli.run(['bacth'])).stderr).toContain('Did you mean batch?');
});
