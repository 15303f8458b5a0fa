// The order and the warnings of undos, with a real server and a worker. Each test has its own tenant.
import { gunzipSync } from 'node:zlib';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { warnOfOtherVersions } from '../../../src/features/undo/client/selection/other-versions';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { installRuntime } from '../../../src/workers/runtime';
import { until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { startStageWorker } from '../../support/stage-worker';

const undone: string[] = [];
const broken = new Set<string>();
const input = z.object({ id: z.string(), key: z.string().optional() });
const common = { description: 'Writes its id', input };
const writer = defineAgent({
  ...common,
  name: 'writer',
  output: z.array(z.unknown()),
  async act({ id, key }, { knowledge }) {
    if (key === undefined) return [];
    const before = await knowledge.lastWriteMap('ids').get(key);
    knowledge.lastWriteMap('ids').set(key, id);
    return [before ?? null];
  },
  compensate({ input: { id } }) {
    if (broken.has(id)) throw ApplicationFailure.nonRetryable('closed');
    undone.push(id);
  },
});
const plain = defineTask({ ...common, name: 'plain', run: (given, { call }) => call(writer, given) });
const queued = defineTask({
  ...common,
  name: 'queued',
  queue: () => 'secret',
  run: (given, { call }) => call(writer, given),
});
const caller = defineTask({ ...common, name: 'caller', run: (given, { call }) => call(queued, given) });
const desk = modelAgent({
  name: 'desk',
  description: 'Helps',
  instructions: 'Help.',
  memory: { per: 'user.id' },
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
    const { role, text = '' } = messages.at(-1) ?? {};
    const calls = /\[\{.*\}\]/.exec(text)?.[0];
    return role === 'user' && calls ? { kind: 'answer', toolCalls: JSON.parse(calls) } : text;
  }),
});

let cli: CliStage;
let client: CadreClient;
let stopWorker: () => Promise<void>;

beforeAll(async () => {
  installRuntime('ERROR');
  cli = await CliStage.start();
  client = await cli.client();
  const { agents, tasks } = defineTeam({
    cadre: 'cadre',
    agents: [writer, desk],
    tasks: [plain, queued, caller],
  });
  stopWorker = await startStageWorker(cli, client, { agents, tasks });
});
afterAll(async () => {
  await stopWorker();
  await cli.close();
});
beforeEach(() => void (undone.length = 0));

async function complete(
  task: string,
  tenant: string,
  id: string,
  { key, user }: { key?: string; user?: string } = {},
) {
  const context = (user === undefined ? {} : { user: { id: user } }) as never;
  return (await client.start(task, { id, ...(key && { key }) }, { id, tenant, context })).result();
}

/** Waits until the server's list has caught up. */
async function preview(selection: { tenant: string }, runs: number, warnings = 0) {
  await until(async () => {
    const found = await client.previewUndo(selection);
    return found.runs.length === runs && found.warnings.length >= warnings;
  }, 20_000);
  return client.previewUndo(selection);
}

test('single undos from the oldest to the newest restore the value from before them', async () => {
  for (const id of ['good', 'bad1', 'bad2']) await complete('plain', 'single', id, { key: 'price' });
  await until(async () => (await client.task('bad1').previewUndo()).warnings?.[0]?.run === 'bad2');
  for (const id of ['bad1', 'bad2']) await (await client.task(id).undo()).result();
  expect(await complete('plain', 'single', 'reads', { key: 'price' })).toEqual(['good']);
});

test('a saved key holds older runs, an owner only orders them, and a tenant does neither', async () => {
  await complete('plain', 'order', 'free');
  await complete('plain', 'order', 'owned', { user: 'ada' });
  await complete('plain', 'order', 'keyed', { key: 'stock' });
  await complete('plain', 'order', 'newest', { key: 'stock', user: 'ada' });
  const { token, runs } = await preview({ tenant: 'order' }, 4);
  expect(runs.map(({ id, after, ownerOnly }) => [id, after, ownerOnly])).toEqual([
    ['newest', [], undefined],
    ['keyed', [0], undefined],
    ['owned', [0], [0]],
    ['free', [], undefined],
  ]);
  broken.add('newest');
  const undo = await client.undo({ tenant: 'order' }, { token });
  await until(async () => (await undo.report()).counts.undone === 2);
  expect((await undo.report()).runs.map(({ status }) => status)).toEqual([
    'waiting',
    'held',
    'undone',
    'undone',
  ]);
});

test('the preview names later work under the same queue key, and stores no key', async () => {
  await complete('caller', 'later', 'earlier');
  await complete('queued', 'later', 'wrong');
  await complete('caller', 'later', 'correction');
  await complete('queued', 'elsewhere', 'unrelated');
  await until(async () => (await client.task('wrong').previewUndo()).warnings !== undefined);
  expect((await cli.run(['undo', 'wrong'])).stdout).toMatch(
    /! correction is not undone.*queue key after wrong/,
  );
  const { effects } = await preview({ tenant: 'later' }, 3);
  const only = effects.filter(({ run }) => run === 'wrong').map(({ id }) => id);
  const { warnings } = await client.previewUndo({ tenant: 'later' }, { only });
  expect(warnings.filter(({ kind }) => kind === 'laterWork')).toMatchObject([{ run: 'correction' }]);
  for await (const { name } of client.artifacts.listRecords?.('undos') ?? [])
    expect(gunzipSync((await client.artifacts.recall(name)) ?? '').toString()).not.toMatch(
      /secret|stock|\bada\b/,
    );
});

test('the preview warns of a forgotten fact without naming it', async () => {
  const say = async (thread: string, ...calls: object[]) => {
    const options = { agent: 'desk', tenant: 'facts', context: { user: { id: 'eve' } } };
    const turn = await client.thread(thread, options).send(JSON.stringify(calls));
    return { id: turn.id, text: JSON.stringify(await turn.result()) };
  };
  const first = await say('one', { name: 'remember', input: { fact: 'Is allergic to peanuts' } });
  const id = /Saved as (\w+)/.exec(first.text)?.[1];
  const second = await say(
    'two',
    { name: 'forget', input: { id } },
    { name: 'remember', input: { fact: 'Avoids peanuts' } },
  );
  const { warnings, runs } = await preview({ tenant: 'facts' }, 2, 1);
  expect(warnings).toMatchObject([{ kind: 'forgottenFact', run: second.id }]);
  expect(JSON.stringify(warnings)).not.toContain('peanuts');
  expect(runs).toMatchObject([{ id: second.id }, { id: first.id, ownerOnly: [0] }]);
});

test('work outside the selected version is named', async () => {
  await complete('plain', 'versions', 'mixed');
  expect(
    await warnOfOtherVersions(client.temporal, { id: 'mixed' }, { deployment: 'd', buildId: 'v2' }),
  ).toMatchObject([{ kind: 'otherVersions', message: expect.stringContaining('workers without a version') }]);
});
