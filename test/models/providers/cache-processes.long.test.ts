// The rows of a batch and the successor of a killed worker read from the simulated cache, with real processes.
import { join } from 'node:path';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { usageOf } from '../../../src/core/task/usage';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { PromptCache } from '../../../src/testing/scripted-model/prompt-cache';
import { step } from '../../support/agents';
import { ROOT } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { carriedOut, dyingAtRecords } from '../../support/dying-workers';

const INSTRUCTION_TOKENS = 2000;
const MODELS = { claude: 'anthropic/claude-haiku-5-5', gpt: 'openai/gpt-6-luna' };

let model: ScriptedModel;
let cli: CliStage;
let client: CadreClient;

const writeTeam = (folder: string): string => `${dyingAtRecords(folder)}
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const { defineTask, defineTeam, modelAgent, step } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
// Loading the package while an agent runs would delay heartbeats.
require(${JSON.stringify(join(ROOT, 'node_modules', 'ai'))});
const read = { description: 'Reads', input: z.object({}), effect: 'read', run: () => 'page '.repeat(500) };
const policy = { heartbeatTimeout: '10s', retry: { initialInterval: '10ms', maximumAttempts: 10 } };
const agent = (name, model, more) =>
  modelAgent({ name, description: 'Helps', model, instructions: name + ' abc'.repeat(${INSTRUCTION_TOKENS}), ...more });
const models = Object.entries(${JSON.stringify(MODELS)});
const sorters = models.map(([name, model]) => agent('sorter-' + name, model));
module.exports = defineTeam({
  agents: [...sorters, ...models.map(([name, model]) => agent('reader-' + name, model, { tools: { read }, policy }))],
  tasks: sorters.map((sorter) =>
    defineTask({ name: 'rows-' + sorter.name, description: 'Sorts', input: z.string(), plan: (row) => step(sorter, row) }),
  ),
});
`;

const listVariables = (): Record<string, string> => ({
  OPENAI_BASE_URL: model.url,
  OPENAI_API_KEY: 'key',
  ANTHROPIC_BASE_URL: model.url,
  ANTHROPIC_API_KEY: 'key',
});

beforeAll(async () => {
  model = await ScriptedModel.start(
    ({ tools, turn }) =>
      tools.length > 0 && turn === 1 ? { kind: 'answer', toolCalls: [{ name: 'read', input: {} }] } : 'Done',
    { strict: true },
  );
  cli = await CliStage.start({ onDisk: true });
  cli.folder.write('cadre.config.js', writeTeam(cli.folder.path));
  client = await cli.client();
  await cli.start(['worker', '--role', 'leader', '--role', 'workflows']).says(/worker ready/);
});
afterAll(async () => {
  await cli.close();
  await model.close();
});

/** Returns the tokens that each request of the agent reads from the cache and writes to it. */
function replay(agent: string): { read: number; written: number }[] {
  const cache = new PromptCache();
  return model.calls
    .filter(({ request }) => request.system.startsWith(agent))
    .map(({ request }) => cache.use(request.body))
    .map(({ read, written }) => ({ read, written: Object.values(written).reduce((sum, one) => sum + one) }));
}

test.each(Object.keys(MODELS))(
  'the successor of a killed worker reads the conversation of %s from the cache',
  async (name) => {
    const task = await client.start({ goal: 'to read', plan: { steps: [step('read', `reader-${name}`)] } });
    expect(await carriedOut(cli, task, { ...listVariables(), DIES: 'after model' })).toBe(2);
    const [first, ...later] = replay(`reader-${name}`);
    expect(first?.written).toBeGreaterThan(INSTRUCTION_TOKENS);
    expect(later).toMatchObject([{ read: first?.written }]);
    expect(usageOf((await task.describe()).state)).toMatchObject([
      { calls: 2, cachedTokens: first?.written },
    ]);
  },
  180_000,
);

test('the rows of a batch write their instructions once, and their inputs never', async () => {
  await cli.start(['worker', '--role', 'agents'], listVariables()).says(/worker ready/);
  for (const name of Object.keys(MODELS)) {
    const rows = ['a', 'b', 'c'].map((letter) => `${letter} row `.repeat(500));
    const batch = await client.batch({ task: `rows-sorter-${name}`, rows, atOnce: 1 });
    await Array.fromAsync(batch.results());
    const [first, ...later] = replay(`sorter-${name}`);
    expect(first?.written).toBeCloseTo(INSTRUCTION_TOKENS, -2.5);
    expect(later).toEqual(rows.slice(1).map(() => ({ read: first?.written, written: 0 })));
  }
}, 180_000);
