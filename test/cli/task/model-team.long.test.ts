// Runs `cadre run` and `cadre worker` with and without a model, against a real server.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { type Ended, sane } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { teamScript } from '../../support/team-model';

const WITHOUT = 'Embedded agents (no model); set CADRE_MODEL=provider/model to use one';

const KEY = 'key-that-the-provider-takes';
const OTHER_KEY = 'key-that-it-does-not-take';

let cli: CliStage;
let model: ScriptedModel;

beforeAll(async () => {
  model = await ScriptedModel.start(teamScript(), { key: KEY, strict: true });
  cli = await CliStage.start();
});

afterAll(async () => {
  await cli.close();
  await model.close();
});

beforeEach(() => {
  model.calls.length = 0;
});

const firstLine = (text: string): string => text.split('\n')[0] ?? '';
const asking = (key: string): Record<string, string> => ({
  CADRE_MODEL: 'compatible/scripted',
  CADRE_MODEL_URL: model.url,
  CADRE_MODEL_KEY: key,
});
const report = (id: string): string => readFileSync(join(cli.folder.path, 'out', `${id}.md`), 'utf8');
const argumentsOf = (id: string): string[] => ['--cadre', id, '--reports', 'out', '--id', id];

/** Checks that the output names the model and that the model's report cites its sources. */
function expectByModel(ended: Ended, id: string): void {
  sane(ended);
  expect([ended.code, ended.stderr]).toEqual([0, '']);
  expect(firstLine(ended.stdout)).toBe('Model compatible/scripted');
  expect(report(id)).toMatch(/^- .*`[\w.-]+#L\d+`$/m);
  expect(report(id)).toContain('Written by compatible/scripted');
  expect(`${ended.stdout}${report(id)}`).not.toMatch(/Without the model|embedded agent/);
  // One call for the plan, three for research, one for the analysis and one for the report.
  expect(model.calls.length).toBe(6);
}

describe('cadre run', () => {
  test('names its model first, and writes a report that cites its sources', async () => {
    expectByModel(await cli.run(['run', ...argumentsOf('with-model')], asking(KEY)), 'with-model');
    const shown = await cli.run(['show', 'with-model', '--cadre', 'with-model']);
    expect(shown.stdout).toMatch(/6 calls, [\d,]+ tokens/);
  });

  test('reports an API key that the provider rejects, and writes the report without the model', async () => {
    const ended = await cli.run(['run', ...argumentsOf('refused')], asking(OTHER_KEY));
    sane(ended);
    expect([ended.code, ended.stderr]).toEqual([0, '']);
    expect(firstLine(ended.stdout)).toBe('Model compatible/scripted');
    expect(ended.stdout).toMatch(/embedded-planner instead of planner: compatible\/scripted answered 401/);
    expect(ended.stdout).toMatch(/writer +failed: compatible\/scripted answered 401: Incorrect API key/);
    expect(report('refused')).toContain('Every sentence is quoted from the line it cites.');
    expect(report('refused')).not.toContain('Written by');
    expect(report('refused')).toContain('- The built-in agent wrote this instead of compatible/scripted.');
    expect(ended.stdout).toMatch(/goes to embedded-research, which uses no model: /);
    expect(ended.stdout).toMatch(
      /^! Without the model: the plan, .*, analysis, writer\. compatible\/scripted answered 401: Incorrect API key provided\n {2}→ `cadre doctor`.*\n✓ done in/m,
    );
    // The provider rejected the request, so nothing was paid.
    expect(model.calls).toEqual([]);
    const shown = await cli.run(['show', 'refused', '--cadre', 'refused']);
    expect(shown.stdout).not.toMatch(/\d calls?,/);
  });

  test('rejects an unknown model, and lists the known ones', async () => {
    const ended = await cli.run(['run', '--cadre', 'unknown'], { CADRE_MODEL: 'nobody/knows' });
    expect(ended.code).not.toBe(0);
    expect(`${ended.stdout}${ended.stderr}`).toMatch(/provider\/model.*openai.*nobody\/knows/s);
  });
});

describe('cadre worker', () => {
  test.each<[string, Record<string, string>, string]>([
    ['with a model', { CADRE_MODEL: 'openai/some-model' }, 'Model openai/some-model'],
    ['without one', {}, WITHOUT],
    ['with one, and CADRE_OFFLINE=1,', { CADRE_MODEL: 'openai/some-model', CADRE_OFFLINE: '1' }, WITHOUT],
    ['with a key alone', { OPENAI_API_KEY: 'a-key' }, WITHOUT],
  ])('%s is printed first', async (_what, environment, expected) => {
    const worker = cli.start(['worker', '--cadre', 'lines'], environment);
    await worker.says(/.*\n/);
    expect(firstLine(worker.stdout)).toBe(expected);
    worker.kill('SIGKILL');
    await worker.ended;
  });

  test('reports a missing API key before it starts', async () => {
    const worker = cli.start(['worker', '--cadre', 'keyless'], { CADRE_MODEL: 'openai/some-model' });
    await worker.says(/worker ready|→.*\n/);
    expect(worker.stdout).toMatch(
      /^! openai\/some-model cannot be used: Expected OPENAI_API_KEY to contain .*\. The embedded agents work without it\.\n {2}→ Set the provider's key/m,
    );
    worker.kill('SIGKILL');
    await worker.ended;
  });

  test('does not start with an invalid file of prices, and names the file and the field', async () => {
    const file = cli.folder.write(
      'prices.json',
      '{ "models": { "own/model": { "input": "1", "output": 2 } } }',
    );
    for (const args of [['worker'], ['run', '--id', 'never']]) {
      const ended = await cli.run([...args, '--cadre', 'priced'], { CADRE_PRICES: file });
      sane(ended);
      expect(ended.code).not.toBe(0);
      expect(`${ended.stdout}${ended.stderr}`).toMatch(
        /Expected `input` in `models\["own\/model"\]` of the worker's CADRE_PRICES, .*prices\.json, to be .*, got "1"\n +→ .* try again/,
      );
    }
  });

  test('of a team without the built-in agents prints nothing about a model', async () => {
    const config = cli.folder.write('own.config.js', 'module.exports = { agents: [] };');
    const worker = cli.start(['worker', '--config', config, '--cadre', 'own']);
    await worker.says(/worker ready/);
    expect(worker.stdout).not.toMatch(/no model|Model/);
    worker.kill('SIGINT');
    await worker.ended;
  });
});
