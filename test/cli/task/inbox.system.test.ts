// Runs `cadre inbox` and `cadre answer` against a real server.
import { join } from 'node:path';
import { ROOT, json, jsonLines, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

let cli: CliStage;

const SOURCE = `
const { ApplicationFailure, defineAgent, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const make = (name, act) => defineAgent({ name, description: name, input: anything, output: anything, act });
module.exports = defineTeam({
  agents: [
    make('clerk', async (about, { ask }) =>
      (await ask({ name: 'pay', question: 'Shall I pay\\nthis?', options: ['yes', 'not now'], from: ['ada'], about, answerWithin: '1 day' })).answer),
    make('broken', () => { throw ApplicationFailure.nonRetryable('no such city', 'CityUnknown'); }),
    make('echo', (input) => input),
    make('wire', () => { throw ApplicationFailure.nonRetryable('it may have been sent', 'OutcomeUnknown'); }),
  ],
});
`;

const SAGA = `
name: all that waits
steps:
  - { id: pay, agent: clerk, instruction: pay the invoice, input: { to: ACME } }
  - { id: ship, agent: echo, needs: [], approval: true, input: 1 }
  - { id: tell, agent: broken, needs: [], kind: retryable }
  - { id: where, agent: person, needs: [], instruction: Where to?, input: { answerWithin: 1 hour } }
  - { id: why, agent: person, needs: [], instruction: "Why, ${'and why '.repeat(30)}?", input: { answerWithin: 1 hour } }
`;

const ALL = ['pay', 'ship', 'tell', 'where', 'why'];

async function inbox(task: string): Promise<Record<string, unknown>[]> {
  return jsonLines((await cli.run(['inbox', '--json'])).stdout).filter((item) => item['task'] === task);
}

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
  cli.folder.write('all.yaml', SAGA);
  await cli.worker();
  cli.follow(['saga', 'run', 'all.yaml', '--id', 'all']);
  await until(async () => (await inbox('all')).length === ALL.length);
});

afterAll(() => cli.close());

test('everything that waits for a person is listed, with the command to type', async () => {
  const listed = await cli.run(['inbox']);
  sane(listed);
  expect(listed.code).toBe(0);
  const cards = listed.stdout.replaceAll(/for [\d.]+ m?s|2\d{3}-.* UTC|\b[0-9a-f]{12}\b/g, '#').split('\n\n');
  const command = '  → npx --no-install cadre answer all';
  expect(cards).toEqual(
    expect.arrayContaining([
      `all  Shall I pay this? (yes / not now)
  # · step pay · from: ada · until #
  About: {"to":"ACME"}
${command} pay  shows the whole card
${command} pay ANSWER --hash # --as NAME`,
      `all  May echo run with this input? (yes / no)
  # · step ship
  Input of echo: 1
${command} ship  shows the whole card
${command} ship ANSWER --hash #`,
      expect.stringMatching(
        /^all {2}tell has run out of attempts \(retry \/ skip \/ fail\)\n[^]*Error: CityUnknown: no such city\n.*\n.* all tell ANSWER --hash # --note/,
      ),
      `all  Where to?
  # · step where · until #
${command} where  shows the whole card
${command} where ANSWER --hash #`,
      expect.stringMatching(/^all {2}Why, .*…\n.*\n.* all why {2}shows the whole card\n/),
    ]),
  );
  expect(listed.stdout).toMatch(/\n5 questions wait for a person in the cadre "cadre"\.\n$/);
  const items = await inbox('all');
  expect(new Set(items.map(({ step }) => step))).toEqual(new Set(ALL));
  expect(items.find(({ step }) => step === 'pay')).toMatchObject({
    kind: 'question',
    goal: 'all that waits',
    agent: 'clerk',
    instruction: 'pay the invoice',
    options: ['yes', 'not now'],
    from: ['ada'],
    since: expect.any(Number) as number,
    until: expect.any(Number) as number,
    hash: expect.stringMatching(/^[0-9a-f]{64}$/) as string,
  });
  expect((await cli.run(['show', 'all'])).stdout).toMatch(/pay +clerk .*asks: Shall I pay this\?/);
  expect((await cli.run(['saga', 'show', 'all'])).stdout).toMatch(/↑ pay +clerk .*asks a person/);
  expect((await cli.run(['status'])).stdout).toMatch(
    /all +pay asks: Shall I pay this\? \(yes \/ not now\) +→ npx --no-install cadre answer all pay/,
  );
});

test('a question is shown with its subject, and only the permitted answers and people are accepted', async () => {
  const shown = await cli.run(['answer', 'all', 'pay']);
  sane(shown);
  expect(shown.stdout).toMatch(
    /^Shall I pay\nthis\?\n {2}task all · step pay · from: ada · until \S+ UTC\n {2}The agent clerk asks .*\n.*\n\n {2}About:\n {2}\{\n {4}"to": "ACME"\n {2}\}\n\n {2}Earlier calls:\n {2}broken .*\n\n {2}answers {2}yes, not now\n\n {2}→ npx --no-install cadre answer all pay ANSWER --hash [0-9a-f]{12} --as NAME\n$/,
  );
  const { hash } = json(await cli.run(['answer', 'all', 'pay', '--json']));
  const refused = await cli.run(['answer', 'all', 'pay', 'perhaps', '--as', 'ada']);
  sane(refused);
  expect([refused.code, refused.stdout]).toEqual([2, expect.stringMatching(/to be yes or not now/)]);
  const other = await cli.run(['answer', 'all', 'pay', 'yes', '--as', 'bob']);
  sane(other);
  expect([other.code, other.stdout]).toEqual([
    2,
    expect.stringMatching(/Expected --as to be ada, got "bob"/),
  ]);
  const nobody = await cli.run(['answer', 'all', 'pay', 'yes']);
  sane(nobody);
  expect([nobody.code, nobody.stdout]).toEqual([
    2,
    expect.stringMatching(/Expected --as to be ada, got nothing/),
  ]);
  const stale = await cli.run(['answer', 'all', 'pay', 'yes', '--as', 'ada', '--hash', 'f'.repeat(12)]);
  expect([stale.code, stale.stdout]).toEqual([1, expect.stringContaining(`asks about ${String(hash)}`)]);
  const said = ['answer', 'all', 'pay', 'not now', '--as', 'ada', '--note', 'too dear'];
  expect(json(await cli.run([...said, '--json']))).toMatchObject({
    task: 'all',
    step: 'pay',
    answer: 'not now',
    by: 'ada',
    note: 'too dear',
    hash,
  });
  const again = await cli.run(said);
  sane(again);
  expect([again.code, again.stdout]).toEqual([
    1,
    expect.stringMatching(/"pay" of all has no open question. ada has already answered "not now"/),
  ]);
  await until(async () =>
    (await cli.run(['show', 'all', '--events'])).stdout.includes('answered by ada: not now (too dear)'),
  );
});

test('a question without options accepts any text', async () => {
  const answered = await cli.run(['answer', 'all', 'where', 'Rome, or Bari']);
  sane(answered);
  expect([answered.code, answered.stdout]).toEqual([
    0,
    expect.stringMatching(/✓ where has its answer\. See cadre show all\.\n$/),
  ]);
  await until(async () => {
    const { stdout } = await cli.run(['show', 'all', '--events']);
    return stdout.includes('A person answered: Rome, or Bari');
  });
});

test('retry takes the id of a task, and answer decides its parked step only with the latest hash', async () => {
  const show = async () =>
    jsonLines((await cli.run(['answer', 'all', '--json'])).stdout).find(({ step }) => step === 'tell');
  const first = await show();
  expect(json(await cli.run(['retry', 'all', '--as', 'ada', '--json']))).toMatchObject({
    steps: ['tell'],
    left: [{ step: 'ship' }, { step: 'why' }],
  });
  let second = first;
  await until(async () => (second = await show()) !== undefined);
  const skip = (shown: typeof first) =>
    cli.run(['answer', 'all', 'tell', 'skip', '--note', 'by phone', '--hash', String(shown?.['hash'])]);
  expect([(await skip(first)).code, (await skip(second)).code]).toEqual([1, 0]);
  expect((await cli.run(['log', 'all'])).stdout).toMatch(
    /ada chose to try the step again[^]*skip the step: by phone/,
  );
  const nothing = await cli.run(['accept', 'all', '--note', 'x']);
  expect([nothing.code, nothing.stdout]).toEqual([1, expect.stringContaining('all has nothing to accept')]);
});

test('an uncertain effect is retried only by its card, and a repeated command does not retry it again', async () => {
  cli.folder.write('wire.yaml', 'name: wire\nsteps:\n  - { id: send, agent: wire, kind: retryable }\n');
  await cli.run(['saga', 'run', 'wire.yaml', '--id', 'wire', '--detach']);
  const client = await cli.client();
  const untilParked = () => until(async () => (await client.cards('wire')).length > 0);
  await untilParked();
  expect((await cli.run(['retry', 'wire'])).code).toBe(1);
  expect((await cli.run(['answer', 'wire', 'send', 'retry'])).code).toBe(0);
  await untilParked();
  const again = await cli.run(['answer', 'wire', 'send', 'retry']);
  expect([again.code, again.stdout]).toEqual([2, expect.stringContaining('Expected --hash, because')]);
  await cli.run(['answer', 'wire', 'send', 'skip', '--note', 'it has arrived']);
  expect((await cli.run(['show', 'wire'])).stdout).toMatch(/send +wire +skipped/);
});

test('an unknown team has an empty inbox', async () => {
  const nothing = await cli.run(['inbox', '--cadre', 'nobody']);
  sane(nothing);
  expect([nothing.code, nothing.stdout]).toEqual([0, 'Nothing waits for a person in the cadre "nobody".\n']);
});
