// A team gives up its election, with real workers that are killed.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

const teamOf = (fields: string): string => `
const { appendFileSync } = require('node:fs');
const { defineTask, defineTeam, modelAgent } = require('cadre');
const { ScriptedModel } = require('cadre/testing');
const { z } = require('zod');
const input = z.object({ id: z.string() });
const model = ScriptedModel.imitate('openai/gpt-6-luna', ({ turn, messages }) => {
  const name = ['order', 'refund'][turn - 1];
  const [id] = /order-\\w+/.exec(messages[0].text);
  return name ? { kind: 'answer', toolCalls: [{ name, input: { id } }] } : 'Done';
});
const support = modelAgent({
  name: 'support', description: 'Refunds', instructions: 'Help.', model,
  tools: {
    order: { description: 'Reads', input, effect: 'read', run: () => 'a lamp' },
    refund: { description: 'Pays', input, run: ({ id }) => appendFileSync('bank.log', id + '\\n') },
  },
});
const direct = defineTask({ name: 'direct', description: 'Refunds', input, run: ({ id }, { call }) => call(support, id) });
const later = defineTask({
  name: 'later', description: 'Asks, then refunds', input,
  run: async ({ id }, { ask, call }) => (await ask('Start?'), call(support, id)),
});
module.exports = defineTeam({ ${fields} agents: [support], tasks: [direct, later] });`;

let cli: CliStage;
let client: CadreClient;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.install('zod');
  client = await cli.client();
});
afterEach(() => cli.stop());
afterAll(() => cli.close());

function deploy(fields = '') {
  return cli.worker('--config', cli.folder.write('cadre.config.js', teamOf(fields)));
}

function readRefunds(): string[] {
  const file = join(cli.folder.path, 'bank.log');
  return existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : [];
}

async function waitForQuestions(text: string, count = 1) {
  const list = async () => (await client.inbox()).filter((item) => JSON.stringify(item).includes(text));
  await until(async () => (await list()).length === count, 120_000);
  return list();
}

async function answer(item: { task: string; step: string } | undefined, text: string): Promise<void> {
  const { task = '', step = '' } = item ?? {};
  const handle = client.task(task);
  await handle.answer(step, text, { hash: (await handle.question(step)).hash });
}

test('a task that began under an elected leader continues without one, and its question survives a kill', async () => {
  const old = await deploy("leadership: 'elected',");
  const task = await client.start('later', { id: 'order-a' });
  const [start] = await waitForQuestions('Start?');
  old.kill('SIGTERM');
  await old.ended;
  const first = await deploy();
  expect(first.stdout).toContain('as decisions');
  await answer(start, 'yes');
  const [refund] = await waitForQuestions('the result of the tool order');
  first.kill('SIGKILL');
  await deploy();
  expect(readRefunds()).toEqual([]);
  await answer(refund, 'yes');
  expect(await task.result()).toBe('Done');
  expect(readRefunds()).toEqual(['order-a']);
}, 300_000);

test('each row of a batch asks, and only the approved one refunds', async () => {
  await deploy();
  const before = readRefunds();
  const batch = await client.batch({ task: 'direct', rows: [{ id: 'order-b' }, { id: 'order-c' }] });
  const [one, other] = await waitForQuestions('the result of the tool order', 2);
  expect(one?.since).toBeGreaterThan(0);
  await Promise.all([answer(one, 'yes'), answer(other, 'no')]);
  for await (const { kind } of batch) expect(kind).toBe('completed');
  expect(readRefunds().slice(before.length)).toHaveLength(1);
}, 300_000);
