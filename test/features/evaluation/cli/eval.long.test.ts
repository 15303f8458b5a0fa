// `cadre eval` against a real server.
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { fileAppears } from '../../../support/cli';
import { CONFIG, args, cli, pathOf, ran, resultOf, run, setWord, useStage } from './stage';

useStage();

test('a score below --min fails, and --compare shows the effect of a changed module', async () => {
  const first = await run('cases.csv --task classify --field team --min 0.9 --json');
  expect([first.code, resultOf(first).passed]).toEqual([1, false]);
  expect(first.stderr).toMatch(
    /0\.666 \(95% interval: 0\.207 to 0\.938\)[^]*latency[^]*row 2 .*refund[^]*below the minimum 0\.9/,
  );
  setWord('refund');
  const { id } = resultOf(first);
  const second = await run(`cases.csv --task classify --field team --min 0.6 --compare ${id}`);
  expect(second.stdout).toMatch(/1 better, 1 worse, 1 same[^]*WORSE.*\n.*invoice[^]*BETTER.*\n.*refund/);
  expect(second.code).toBe(0);
  expect((await cli.run(['show', id])).stdout).toMatch(/score +0\.666/);
}, 120_000);

test('a misspelt --field leaves all rows unscored, even if their cells are empty', async () => {
  cli.folder.write('empty.csv', 'text,expected\nMy invoice is wrong,\nThe app crashes,\n');
  const ended = await run('empty.csv --task classify --field taem --json');
  expect([ended.code, resultOf(ended)]).toMatchObject([1, { passed: false, score: 0, unscored: 2 }]);
  expect(ended.stderr).toContain('No result has the field "taem". Choose from: team');
});

test('results of another CADRE_MODEL are not scored again', async () => {
  // A team with several agents gets a planner, whose settings have the model.
  cli.folder.write('one.config.ts', CONFIG.replace('[rules, model, grader]', '[rules]'));
  const line = 'cases.csv --task classify --field team --id by-model --config one.config.ts --cadre one';
  expect(await run(line, { CADRE_MODEL: 'openai/gpt-6-luna' })).toMatchObject({ code: 0 });
  expect(await run(line, { CADRE_MODEL: 'openai/gpt-5.4' })).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('has run with other agents'),
  });
});

test.each([
  ['--min 90', 'from 0 to 1'],
  ['--judge nobody', 'an agent of the configuration'],
  ['--judge grader --field team', 'one scorer'],
  ['--expected gold', 'no column "gold"'],
  ['--scorer fuzzy', 'the path of a module'],
])('%s is refused before a row runs', async (flags, message) => {
  const { code, stdout, stderr } = await cli.run(args(`cases.csv --task classify ${flags}`));
  expect([code, stdout + stderr, ran()]).toEqual([2, expect.stringContaining(message), '']);
});

test('a scorer is a module, and its error fails the command', async () => {
  cli.folder.write(
    'score.ts',
    `export default ({ output, expected }: any) => { if (expected === 'support') throw new Error('broken'); return output.team === expected; };`,
  );
  const ended = await run('cases.csv --task classify --scorer score.ts --min 0.1 --json');
  expect([ended.code, resultOf(ended).rows]).toMatchObject([
    1,
    [{ score: 1 }, { score: 0 }, { reason: 'broken' }],
  ]);
}, 120_000);

test('a cassette replays the task and the judge without a key, and a miss fails', async () => {
  const model = await ScriptedModel.start(
    ({ model: name }) =>
      name.includes('claude') ? { kind: 'answer', output: { reason: 'fine', score: 0.5 } } : 'billing',
    { strict: true },
  );
  const noKeys = {
    OPENAI_BASE_URL: model.url,
    ANTHROPIC_BASE_URL: model.url,
    OPENAI_API_KEY: '',
    ANTHROPIC_API_KEY: '',
  };
  const flags = '--task ask --judge grader --cassette tape.json --min 0 --json';
  try {
    const recording = {
      ...noKeys,
      CADRE_CASSETTES: 'record',
      OPENAI_API_KEY: 'key-one',
      ANTHROPIC_API_KEY: 'key-two',
    };
    expect(await run(`cases.csv ${flags}`, recording)).toMatchObject({ code: 0 });
    const replayed = resultOf(await run(`cases.csv ${flags}`, noKeys));
    expect(replayed).toMatchObject({ score: 0.5, passed: true, usage: [{ calls: 3 }, { calls: 3 }] });
    cli.folder.write('other.csv', 'text,expected\nnew,billing');
    expect(await run(`other.csv ${flags}`, noKeys)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('does not have this request'),
    });
    expect(model.calls).toHaveLength(6);
  } finally {
    await model.close();
  }
}, 240_000);

for (const [signal, word, expected] of [
  ['SIGINT', 'invoice', /^a wait b $/],
  ['SIGKILL', 'invoice', /^a wait b $/],
  ['SIGINT', 'changed', /^a wait (b )?a wait b $/],
] as const) {
  test(`after ${signal}, finished rows run again only if a module has changed (${word})`, async () => {
    await cli.shell('rm -f waits go');
    cli.folder.write('slow.csv', 'text,expected\na,support\nwait,support\nb,support');
    const line = 'slow.csv --task classify --field team --at-once 1 --json';
    const first = cli.start(args(line));
    await fileAppears(pathOf('waits'));
    first.kill(signal);
    await (signal === 'SIGINT' ? first.says(/Stopping/) : first.ended);
    cli.folder.write('go', '');
    expect((await first.ended).code).toBe(signal === 'SIGINT' ? 130 : null);
    setWord(word);
    expect(resultOf(await run(line))).toMatchObject({ score: 1 });
    expect(ran()).toMatch(expected);
  }, 240_000);
}

test('a worker with other agents is refused', async () => {
  cli.folder.write('old.config.ts', CONFIG.replace("'billing'", "'old'"));
  const worker = await cli.worker('--config', 'old.config.ts', '--cadre', 'stale');
  const ended = await run('cases.csv --task classify --cadre stale');
  worker.kill('SIGTERM');
  expect([ended.code, ran()]).toEqual([2, '']);
  expect(ended.stdout).toContain('restart it, or add --no-worker');
}, 120_000);
