// Runs `npm start` with a model, against a real server. Its arguments are tested in test/scripts.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ScriptedModel } from '../../src/testing/scripted-model';
import { ROOT, sane } from '../support/cli';
import { CliStage } from '../support/cli-stage';
import { teamScript } from '../support/team-model';

const KEY = 'key-that-the-provider-takes';

test('npm start with a model does what cadre run does', async () => {
  const model = await ScriptedModel.start(teamScript(), { key: KEY, strict: true });
  const cli = await CliStage.start();
  try {
    const out = join(cli.folder.path, 'out');
    const args = ['--silent', '--prefix', ROOT, 'start', '--', '--reports', out, '--id', 'started'];
    const ended = await cli.spawn('npm', args, {
      CADRE_MODEL: 'compatible/scripted',
      CADRE_MODEL_URL: model.url,
      CADRE_MODEL_KEY: KEY,
    }).ended;
    sane(ended);
    expect([ended.code, ended.stderr]).toEqual([0, '']);
    expect(ended.stdout).toMatch(/^Model compatible\/scripted\n/);
    expect(ended.stdout).not.toContain('Without the model');
    const report = readFileSync(join(out, 'started.md'), 'utf8');
    expect(report).toMatch(/^- .*`[\w.-]+#L\d+`$/m);
    expect(report).toContain('Written by compatible/scripted');
    // One call for the plan, three for research, one for the analysis and one for the report.
    expect(model.calls.length).toBe(6);
  } finally {
    await cli.close();
    await model.close();
  }
});
