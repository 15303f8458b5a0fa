// Runs programs of the release that need no Temporal server.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cassette, ScriptedModel, callAgent } from 'cadre/testing';
import { TemporaryFolder } from '../../support/temporary-folder';
import { Commands } from '../commands';
import { Results } from '../results';
import { Serving, cleanEnvironment } from '../serving';
import commands from './commands.json';
import { CONFIG } from './installation';
import { reply } from './script';
import { auditor, clerk, concierge } from './team/agents';

const folder = new TemporaryFolder();
const results = new Results(join(__dirname, 'program-results.json'));
const environment = { ...process.env };
let model: ScriptedModel;

function connectModels(anthropic: string, openai: string): Record<string, string> {
  const variables = {
    ANTHROPIC_API_KEY: 'key-for-tests',
    ANTHROPIC_BASE_URL: anthropic,
    OPENAI_API_KEY: 'key-for-tests',
    OPENAI_BASE_URL: openai,
    EFFECTS: join(folder.path, 'effects.log'),
  };
  Object.assign(process.env, variables);
  return variables;
}

beforeAll(async () => {
  model = await ScriptedModel.start(reply);
});

afterAll(async () => {
  results.close();
  process.env = environment;
  await model.close();
  folder.remove();
});

test('a cassette of the release answers all calls, with thinking blocks and a last allowed call', async () => {
  connectModels(model.url, model.url);
  const mode = process.env['RELEASED_RECORD'] === undefined ? 'replay' : 'record';
  const cassette = await Cassette.open(join(__dirname, 'cassette.json'), { mode });
  connectModels(cassette.anthropic, cassette.openai);
  try {
    const called = [
      await callAgent(clerk, 'guest:taped'),
      await callAgent(concierge, 'guest:taped'),
      await callAgent(auditor, 'guest:taped'),
    ];
    expect(called.map(({ output }) => output)).toEqual([
      'clerk served taped',
      'concierge served taped',
      { guest: 'taped' },
    ]);
    expect(called[2]?.decisions).toContainEqual(expect.objectContaining({ type: 'toolsEnded' }));
  } finally {
    await cassette.close();
  }
  expect(model.calls).toHaveLength(mode === 'replay' ? 0 : 12);
});

test('crashTest passes a task, and names the schedule of a failed check', async () => {
  const lines = Object.entries(connectModels(model.url, model.url)).map(
    ([name, value]) => `${name}=${value}\n`,
  );
  writeFileSync(join(folder.path, '.env'), lines.join(''));
  const program = new Serving(folder.path, [join(__dirname, 'team', 'one-process.mjs'), CONFIG]);
  try {
    expect(results.problems('crashTest', await program.ready())).toEqual([]);
  } finally {
    await program.stop();
  }
});

test('each command of the release still has its options', async () => {
  const cli = new Commands(folder.path, cleanEnvironment(), []);
  try {
    expect(await cli.missingOptions(commands)).toEqual([]);
  } finally {
    await cli.close();
  }
});
