// Runs `cadre saga` against a real server, with a failed task and a compensation that has no attempts left.
import { join } from 'node:path';
import { step } from '../../support/agents';
import { ROOT, json, jsonLines, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

let cli: CliStage;

const SOURCE = `
const { existsSync } = require('node:fs');
const { defineAgent, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const make = (name, act, more = {}) =>
  defineAgent({ name, description: name, input: anything, output: anything, act, policy: { retry: { maximumAttempts: 1 } }, ...more });
module.exports = defineTeam({
  agents: [
    make('booker', () => 'booked', {
      compensation: { retry: { maximumAttempts: 1 } },
      compensate: (_undo, { step }) => {
        if (step === 'hotel' && !existsSync('open')) throw new Error('the hotel does not answer');
      },
    }),
    make('broken', () => { throw new Error('no flight'); }),
  ],
});
`;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
  await cli.worker();
  const steps = [
    step('train', 'booker'),
    step('hotel', 'booker', { needs: ['train'] }),
    step('flight', 'broken', { needs: ['hotel'] }),
  ];
  cli.folder.write('trip.json', JSON.stringify({ steps }));
});

afterAll(() => cli.close());

test('a failed compensation waits, and can be found, shown and resolved', async () => {
  const run = cli.follow(['run', 'a trip', '--plan', 'trip.json', '--id', 'trip']);
  await run.says(/cannot be undone: the hotel does not answer; needs attention/);
  const shown = await cli.run(['saga', 'show', 'trip']);
  sane(shown);
  expect(shown.stdout).toMatch(/^trip {2}needs attention: cannot undo hotel/);
  expect(shown.stdout).toMatch(/↑ train +booker +- +completed +1 +[\d.]+ m?s +trip\/\S+\/train\/act/);
  expect(shown.stdout).toMatch(
    /↓ hotel +booker +failed: the hotel does not answer +1 +[\d.]+ m?s +trip\/\S+\/hotel\/undo/,
  );
  expect(shown.stdout).toMatch(/npx --no-install cadre answer trip hotel ANSWER/);
  await until(async () => (await cli.run(['list', '--needs-attention'])).stdout.includes('waits: hotel'));
  const wrong = await cli.run(['answer', 'trip', 'train', 'retry']);
  sane(wrong);
  expect([wrong.code, wrong.stdout]).toEqual([
    1,
    expect.stringMatching(/"train" of trip has no open question.*These steps wait: hotel/),
  ]);
  expect((await cli.run(['answer', 'trip', 'hotel', 'skip'])).stdout).toMatch(/--note to say why/);
  expect((await cli.run(['answer', 'trip', 'hotel', 'maybe'])).code).toBe(2);
  cli.folder.write('open', '');
  const resolved = await cli.run(['answer', 'trip', 'hotel', 'retry', '--note', 'they are back', '--json']);
  expect(json(resolved)).toMatchObject({
    task: 'trip',
    step: 'hotel',
    answer: 'retry',
    note: 'they are back',
  });
  const ended = await run.ended;
  sane(ended);
  expect(ended.code).toBe(1);
  expect(ended.stdout).toMatch(/train +undone/);
  expect(await cli.json(['saga', 'show', 'trip'])).toMatchObject({
    phase: { kind: 'compensated' },
    compensations: [
      { step: 'hotel', outcome: 'completed', kind: 'undone' },
      { step: 'train', outcome: 'completed', kind: 'undone' },
    ],
  });
  const late = await cli.run(['answer', 'trip', 'hotel', 'retry']);
  sane(late);
  expect([late.code, late.stdout]).toEqual([
    1,
    expect.stringMatching(
      /"hotel" of trip has no open question\. A person has already answered "retry" \(they are back\)/,
    ),
  ]);
  const show = await cli.run(['show', 'trip']);
  sane(show);
  expect(show.stdout).toMatch(/^trip {2}failed and undone/);
  expect(show.stdout).toMatch(/Step "flight" \(broken\) failed: no flight/);
  // The server's list is about a second behind.
  await until(async () => !(await cli.run(['list', '--needs-attention'])).stdout.includes('waits: hotel'));
  expect(jsonLines((await cli.run(['list', '--needs-attention', '--json'])).stdout)).toEqual([]);
});
