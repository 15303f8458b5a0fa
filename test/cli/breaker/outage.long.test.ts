// Checks how the commands show the pause before an extra attempt. The first five attempts take 15 s.
import { join } from 'node:path';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { ROOT } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

const SOURCE = `
const { defineTask, defineTeam, modelAgent, step } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const writer = modelAgent({ name: 'writer', description: 'Writes', instructions: 'Write.', model: 'openai/gpt-6-luna' });
const write = defineTask({ name: 'write', description: 'Writes', input: z.object({}), plan: () => step(writer, 'Go') });
module.exports = defineTeam({ agents: [writer], tasks: [write] });
`;
const PAUSE = /waits [\d.]+ s for the unavailable model openai\/gpt-6-luna: .* answered 503: Overloaded/;

let cli: CliStage;
let model: ScriptedModel;
beforeAll(async () => {
  model = await ScriptedModel.start(() => ({ kind: 'error', status: 503, message: 'Overloaded' }));
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
  await cli.start(['worker'], { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any' }).says(/worker ready/);
});
afterAll(async () => {
  await cli.close();
  await model.close();
});

test('`cadre run` and `cadre show` name the cause and the next try, and `cadre cancel` ends the pause', async () => {
  const run = cli.start(['run', 'write', '--id', 'outage']);
  await run.says(/attempt \d failed: .* answered 503/);
  await run.says(PAUSE);
  expect((await cli.run(['show', 'outage'])).stdout).toMatch(PAUSE);
  await cli.run(['cancel', 'outage']);
  expect((await run.ended).stdout).toMatch(/cancelled/);
}, 120_000);
