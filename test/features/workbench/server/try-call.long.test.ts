// Tries recorded calls again through `cadre ui`, with a real worker, real child processes and a browser.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreClient } from '../../../../src/assembly/cadre-client';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { checkAccessible } from '../../../support/accessible';
import { browserTest, useBrowser } from '../../../support/browser';
import { ROOT, until } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';
import { storedText } from '../../../support/encryption';
import { isAlive } from '../../../support/programs';

const SOURCE = `import { appendFileSync, writeFileSync } from 'node:fs';
import { defineTask, defineTeam, modelAgent } from ${JSON.stringify(join(ROOT, 'dist', 'index.js'))};
import { z } from ${JSON.stringify(join(ROOT, 'node_modules', 'zod'))};
writeFileSync('pid', String(process.pid));
const clerk = modelAgent({
  name: 'clerk',
  description: 'refunds',
  model: 'openai/gpt-6-luna',
  instructions: 'Refund ' + process.env.REFUND,
  tools: {
    refund: { description: 'Refunds', input: z.object({ dollars: z.number() }), run: ({ dollars }) => appendFileSync('refunds', String(dollars)) },
  },
});
const claim = defineTask({ name: 'claim', description: 'A claim', input: z.object({}), run: (_, { call }) => call(clerk, 'Late') });
export default defineTeam({ agents: [clerk], tasks: [claim] });
`;
const TOKEN = 'the-token-of-this-test';

let cli: CliStage;
let model: ScriptedModel;
let client: CadreClient;
let origin: string;
let isHanging = false;

beforeAll(async () => {
  model = await ScriptedModel.start(({ system, messages }) => {
    isHanging = system.startsWith('Hang');
    if (isHanging) return new Promise<never>(() => undefined);
    const input = { dollars: Number(/\d+/.exec(system)?.[0]) };
    return messages.length === 1 ? { kind: 'answer', toolCalls: [{ name: 'refund', input }] } : 'Done.';
  });
  cli = await CliStage.start();
  writeProject();
  const env = { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'key', CADRE_UI_TOKEN: TOKEN };
  await cli.start(['worker'], env).says(/worker ready/);
  origin = await cli.start(['ui'], env).says(/http:\S+(?=\/#token)/);
  client = await cli.client();
  await (await client.start('claim', {}, { id: 'late' })).result();
});
afterEach(writeProject);
afterAll(async () => {
  await cli.close();
  await model.close();
});

function writeProject(): void {
  cli.folder.write('cadre.config.ts', SOURCE);
  cli.folder.write('.cadrerc', '{ "envFile": ".env" }');
  cli.folder.write('.env', 'REFUND=40');
}

const readFile = (name: string): string => readFileSync(join(cli.folder.path, name), 'utf8');

async function tryCall(change: object = {}, signal: AbortSignal | null = null): Promise<unknown> {
  const response = await fetch(`${origin}/api/tryCall`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${TOKEN}` },
    body: JSON.stringify({
      ref: { task: 'late', step: 'clerk', call: 1 },
      recipient: { provider: 'openai' },
      ...change,
    }),
    signal,
  });
  return response.json();
}

test('each try asks the model with the current .env, and runs no tool', async () => {
  cli.folder.write('.env', 'REFUND=25');
  const before = model.calls.length;
  const expected = { differences: ['refund: dollars 40 → 25'] };
  expect([await tryCall(), await tryCall()]).toMatchObject([expected, expected]);
  expect([model.calls.length - before, readFile('refunds')]).toEqual([2, '40']);
});

test.each([
  ['a small budget', SOURCE, { money: 0.000_001 }, 'BudgetReached', /budget/],
  ['another recipient', SOURCE, { recipient: { provider: 'google' } }, 'InputInvalid', /Nothing was sent/],
  ['a broken configuration', 'export default {', {}, 'ConfigInvalid', /cadre\.config\.ts/],
  ['a configuration that exits', 'process.exit(3)', {}, 'Error', /exit code 3/],
  ['a renamed agent', SOURCE.replace("'clerk'", "'other'"), {}, 'NotRehearsed', /no model agent/],
])('a try with %s sends nothing and says why', async (_name, source, change, type, message) => {
  cli.folder.write('cadre.config.ts', source);
  const before = model.calls.length;
  expect(await tryCall(change)).toMatchObject({ error: { type, message: expect.stringMatching(message) } });
  expect(model.calls).toHaveLength(before);
});

test('the process ends with its request, and the same try then asks again', async () => {
  for (let round = 0; round < 2; round += 1) {
    isHanging = false;
    const controller = new AbortController();
    const answer = tryCall({ instructions: 'Hang' }, controller.signal);
    await until(async () => isHanging);
    controller.abort();
    await expect(answer).rejects.toThrow(/abort/);
    await until(async () => !isAlive(Number(readFile('pid'))));
  }
  const query = 'TaskQueue STARTS_WITH "rehearsal-" AND ExecutionStatus = "Running"';
  await until(async () => (await client.temporal.workflow.count(query)).count === 0);
});

describe('the page', () => {
  const open = useBrowser();

  browserTest('compares the answer to edited instructions, which are not stored', async () => {
    const page = await open(`${origin}/tasks/late?step=clerk&call=1#token=${TOKEN}`);
    await page.getByRole('button', { name: 'Try this call again' }).click();
    const instructions = page.getByRole('textbox', { name: 'Instructions' });
    expect(await instructions.inputValue()).toBe('Refund 40');
    await instructions.fill('Refund 7, grudgingly');
    await page.getByRole('textbox', { name: 'Model' }).fill('openai/gpt-6-sol');
    await page.getByText(/conversation to openai.*No tool runs/).waitFor();
    await page.getByRole('button', { name: 'Ask the model' }).click();
    expect(await page.getByRole('region', { name: 'Try 1' }).innerText()).toMatch(
      /dollars 40 → 7.*Recorded.*luna.*\$0\.\d+.*Edited instructions.*sol.*\$0\.\d+/s,
    );
    expect(storedText(cli.artifacts)).not.toContain('grudgingly');
    await checkAccessible(page);
  });

  browserTest(
    'keeps the edits after Escape, and leads from the last call to the one that chose a tool',
    async () => {
      const page = await open(`${origin}/tasks/late#token=${TOKEN}`);
      const instructions = page.getByRole('textbox', { name: 'Instructions' });
      await page.getByRole('button', { name: 'Try this call again' }).click();
      await instructions.fill('Refund 25');
      await instructions.press('Escape');
      await page.getByRole('button', { name: 'Try this call again' }).click();
      await page.getByRole('button', { name: 'Go to call 1' }).click();
      await page.getByRole('heading', { name: 'Try call 1 of clerk again' }).waitFor();
      expect(await instructions.inputValue()).toBe('Refund 25');
      await page.getByRole('button', { name: 'Ask the model' }).click();
      expect(await page.getByRole('region', { name: 'Try 1' }).innerText()).toContain('dollars 40 → 25');
    },
  );
});
