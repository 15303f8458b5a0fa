// Runs `cadre budget`, `cadre resume` and the flag `--budget` against a real server.
import { join } from 'node:path';
import { pickPort } from '../../../src/workers/local-server';
import { step } from '../../support/agents';
import { ROOT, json, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

let cli: CliStage;

const SOURCE = `
const { defineAgent, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const cost = { tokens: 100, microUsd: 1500, calls: 1 };
module.exports = defineTeam({
  budget: { money: 2 },
  agents: [
    defineAgent({
      name: 'caller',
      description: 'calls a model',
      input: anything,
      output: anything,
      budget: { calls: 50 },
      async act(input, { calls }) {
        for (let number = 1; number <= input; number += 1) {
          await calls.run({
            kind: 'model',
            name: 'test/model',
            request: { number },
            reserves: cost,
            run: async () => number,
            usageOf: () => ({ model: 'test/model', ...cost, inputTokens: 60, cachedTokens: 0, outputTokens: 40, unseen: 0 }),
          });
        }
        return input;
      },
    }),
  ],
});
`;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
  cli.folder.write('plan.json', JSON.stringify({ steps: [step('ask', 'caller', { input: 3 })] }));
  await cli.worker();
});

afterAll(() => cli.close());

describe('an invalid command exits with 2 before anything is sent:', () => {
  test.each<[string, string[], RegExp]>([
    ['an unknown field', ['run', 'goal', '--budget', 'cats=3'], /--budget to be tokens=…,money=…/],
    ['a field without a value', ['run', 'goal', '--budget', 'tokens'], /got "tokens"/],
    ['a word', ['run', 'goal', '--budget', 'tokens=abc'], /`budget\.tokens` to be .*, got "abc"/],
    ['thousands', ['run', 'goal', '--budget', 'tokens=20k'], /`budget\.tokens` to be .*, got "20k"/],
    [
      'a limit twice',
      ['run', 'goal', '--budget', 'tokens=1,tokens=2'],
      /tokens of --budget to be given once/,
    ],
    [
      'fifty thousand or fifty',
      ['run', 'goal', '--budget', 'tokens=50.000'],
      /written as 50000, got "50\.000"/,
    ],
    [
      'a comma in a number',
      ['run', 'goal', '--budget', 'tokens=1,000,steps=1'],
      /written as 1000, got "1,000"/,
    ],
    ['a decimal comma', ['run', 'goal', '--budget', 'money=0,5'], /written as 0\.5, got "0,5"/],
    ['half a token', ['run', 'goal', '--budget', 'tokens=0.5'], /`budget\.tokens` to be a whole number/],
    ['an invalid time', ['resume', 'id', '--budget', 'wallTime=soon'], /`budget\.wallTime`/],
  ])('%s', async (_what, args, message) => {
    const nowhere = `127.0.0.1:${await pickPort([])}`;
    const ended = await cli.run([...args, '--address', nowhere]);
    sane(ended);
    expect(ended.code).toBe(2);
    expect(`${ended.stdout}${ended.stderr}`).toMatch(message);
  });
});

test('no budget is in use at first', async () => {
  const ended = await cli.run(['budget']);
  sane(ended);
  expect(ended.code).toBe(0);
  expect(ended.stdout).toContain('No budget of "cadre" is in use');
});

test('a task that reaches its budget shows how to continue, and continues with a higher one', async () => {
  const budget = 'tokens=200,money=0.5,wallTime=10m';
  const ended = await cli.run(['run', 'a goal', '--plan', 'plan.json', '--id', 'short', '--budget', budget]);
  sane(ended);
  expect(ended.code).toBe(1);
  expect(ended.stdout).toMatch(
    /The budget for the task "short" allows 200 tokens: 200 tokens used, 0 tokens reserved, 100 tokens more requested/,
  );
  expect(ended.stdout).toContain('`cadre resume short --budget tokens=300`');

  const forgotten = await cli.run(['resume', 'short']);
  expect(forgotten.code).toBe(2);
  expect(forgotten.stdout).toMatch(
    /`budget\.tokens` to be more than 200 tokens.*used 200 tokens and needs 100 tokens more.*`--budget tokens=300`/,
  );

  let shown = await cli.run(['budget', 'short']);
  // The server lists ended tasks about a second late.
  await until(async () => {
    shown = /ended/.test(shown.stdout) ? shown : await cli.run(['budget', 'short']);
    return /ended/.test(shown.stdout);
  });
  sane(shown);
  expect(shown.stdout).toMatch(/^The budget of the task short\n/);
  expect(shown.stdout).toMatch(/^ {2}task +short, ended +tokens +200 +200 +0 +0 +1$/m);
  expect(shown.stdout).toMatch(/^ +money +\$0\.5 +\$0\.003 +\$0 +\$0$/m);
  expect(shown.stdout).toMatch(/^ {2}! \S+ +The budget allows 200 tokens/m);

  const resumed = await cli.run(['resume', 'short', '--budget', 'tokens=1000']);
  sane(resumed);
  expect(resumed.code).toBe(0);
  expect(resumed.stdout).toContain('task    short.resume');
  const again = await cli.run(['resume', 'short', '--budget', 'tokens=2000']);
  expect(again.code).toBe(1);
  expect(again.stdout).toContain('this task is completed');
});

test('a task that was undone at its budget shows how to run it again with a higher one', async () => {
  cli.folder.write(
    'undoing.config.js',
    `const { defineAgent, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const any = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const booker = defineAgent({ name: 'booker', description: 'books', input: any, output: any, act: () => 'booked', compensate() {} });
module.exports = defineTeam({ cadre: 'undoing', agents: [booker] });`,
  );
  const steps = [step('room', 'booker'), step('train', 'booker', { needs: ['room'] })];
  const plan = cli.folder.write('trip.json', JSON.stringify({ steps }));
  const common = ['--config', 'undoing.config.js'];
  const budget = ['--budget', 'steps=1'];
  const ended = await cli.run(['run', 'a trip', '--plan', plan, '--id', 'trip', ...budget, ...common]);
  expect(ended.stdout).toMatch(/room +undone/);
  const [, command = ''] = /`cadre (fork trip --budget steps=\d+)`/.exec(ended.stdout) ?? [];
  const shown = await cli.run(['show', 'trip', ...common]);
  expect(shown.stdout).toContain(`\`cadre ${command}\``);
  const forked = await cli.run([...command.split(' '), ...common]);
  sane(forked);
  expect([forked.code, forked.stdout]).toEqual([0, expect.stringContaining('✓ trip.fork-1 is completed')]);
});

test('the line of the step is short, and the end of the task shows limit and usage once', async () => {
  const args = ['run', 'a goal', '--plan', 'plan.json', '--budget', 'tokens=200'];
  const [ended, all] = await Promise.all([cli.run(args), cli.run([...args, '--follow'])]);
  sane(ended);
  expect(ended.stdout).toMatch(/ ask +failed: it would exceed its budget \(2 calls, 200 tokens, /);
  expect(ended.stdout.match(/allows 200 tokens/g)).toHaveLength(1);
  expect(all.stdout).toMatch(/stepFailed failed: .* allows 200 tokens/);
});

test('the costs of a task and its resume are shown together', async () => {
  const [first, second] = await Promise.all([cli.run(['cost', 'short']), cli.run(['cost', 'short.resume'])]);
  for (const { stdout } of [first, second]) {
    expect(stdout).toMatch(
      /^ {2}TASK +CALLS .*\n {2}short +2 +120 +0 +80 +\$0\.003000\n {2}short\.resume +1 +60 .*\n {2}total +3 +180 /m,
    );
  }
  sane(first);
  expect(first.stdout).toMatch(/^short {2}2 calls, 200 tokens/);
  expect(first.stdout).toMatch(
    /\n {2}It was resumed as short\.resume\. Total: 3 calls, 300 tokens, \$0\.004500\.\n$/,
  );
  expect(second.stdout).toMatch(/^short\.resume {2}3 calls, 300 tokens/);
  expect(second.stdout).toMatch(/\n {2}It resumes short, whose calls are included in its numbers\.\n$/);
});

test('the budgets in use are listed with their usage', async () => {
  const { accounts } = json(await cli.run(['budget', '--json'])) as { accounts: { account: string }[] };
  const names = accounts.map(({ account }) => account);
  expect(names.slice(0, 2)).toEqual(['agent.caller', 'cadre']);
  const listed = await cli.run(['budget']);
  sane(listed);
  expect(listed.stdout).toMatch(/^ {2}agent\.caller +– +tokens +– +700 +0 +0 +0$/m);
  expect(listed.stdout).toMatch(/^ +calls +50 +7 +0 +0$/m);
  const [shown, value] = await Promise.all([cli.run(['budget', 'cadre']), cli.json(['budget', 'cadre'])]);
  sane(shown);
  expect(shown.stdout).toMatch(/^The budget of the cadre for the day \(UTC\): \d{4}-\d{2}-\d{2}$/m);
  expect(value).toMatchObject({ account: 'cadre', running: true, refused: 0 });
});

test('an unknown task is reported', async () => {
  const ended = await cli.run(['budget', 'nowhere']);
  sane(ended);
  expect(ended.code).toBe(1);
  expect(ended.stdout).toContain('There is no task "nowhere"');
});
