// Reads the rows of previews with a real server and a worker. Each test has its own tenant.
import { gunzipSync } from 'node:zlib';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { TaskSelection } from '../../../src/core/task/selection';
import { readStoredRows } from '../../../src/features/undo/client/effects/list-rows';
import { parseEffectId } from '../../../src/features/undo/core/effect-rows';
import type { PreviewWithEffects } from '../../../src/features/undo/core/selection-undo';
import { formatSelectionReport } from '../../../src/features/undo/format/selection';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { installRuntime } from '../../../src/workers/runtime';
import { until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { startStageWorker } from '../../support/stage-worker';
import { Gates } from '../../support/gates';

const gates = new Gates();
const reversed: number[] = [];
const money = { description: 'Pays', input: z.object({ dollars: z.number() }) };
const letter = { description: 'Mails', input: z.object({ to: z.string() }) };
const compensate = ({ input }: { input: { dollars: number } }): void => void reversed.push(input.dollars);
const pay = defineAgent({ ...money, name: 'pay', output: z.string(), act: () => 'paid', compensate });
const post = defineAgent({
  ...letter,
  name: 'post',
  output: z.string(),
  async act({ to }, { once }) {
    await once('letter', () => 'sent');
    if (to === 'unknown') throw ApplicationFailure.nonRetryable('unknown address');
    return 'sent';
  },
});
const row = defineTask({
  ...money,
  name: 'row',
  async run(given, { call }) {
    await call(pay, given);
    return call(post, { to: given.dollars < 0 ? 'unknown' : `row ${given.dollars}` });
  },
});
const many = defineTask({
  ...money,
  name: 'many',
  async run({ dollars }, { map, call }) {
    await call(row, { dollars });
    return (await map(row, [{ dollars: dollars + 1 }, { dollars: dollars + 2 }])).completed;
  },
});
const slow = defineTask({
  ...money,
  name: 'slow',
  async run(given, { call, receive }) {
    await call(pay, given);
    return receive('go');
  },
});
const counter = defineAgent({
  ...money,
  name: 'counter',
  output: z.null(),
  act({ dollars }, { knowledge }) {
    knowledge.counter('paid').increment(dollars);
    return null;
  },
});
/** The user's message lists the calls, which the model makes in one answer. */
const desk = modelAgent({
  name: 'desk',
  description: 'Helps',
  instructions: 'Help.',
  memory: { per: 'user.id' },
  agents: [pay, counter, { agent: many, background: true }, { agent: slow, background: true }],
  tools: {
    payBack: { ...money, trusted: true, run: () => 'paid', compensate },
    sendMail: { ...letter, trusted: true, run: () => 'sent' },
    peek: {
      ...letter,
      effect: 'read',
      trusted: true,
      run: (_input, { once }) => once('notify', () => 'sent'),
    },
    wait: {
      description: 'Waits',
      input: z.object({}),
      effect: 'read',
      run: (_input, { signal }) =>
        new Promise((_resolve, reject) => {
          signal.addEventListener('abort', () => reject(signal.reason));
          gates.open('waits');
        }),
    },
  },
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
    const { role, text = '' } = messages.at(-1) ?? {};
    const [, calls] = /do (\[.*\])/.exec(text) ?? [];
    if (role === 'user' && calls) return { kind: 'answer', toolCalls: JSON.parse(calls) };
    const waits = role !== 'user' && JSON.stringify(messages).includes('then wait');
    return waits ? { kind: 'answer', toolCalls: [{ name: 'wait', input: {} }] } : 'Done.';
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
    agents: [desk, post],
    tasks: [row, many, slow],
  });
  stopWorker = await startStageWorker(cli, client, { agents, tasks });
});
afterAll(async () => {
  await stopWorker();
  await cli.close();
});

function send(tenant: string, owner: string, calls: Record<string, object>[], more = '') {
  const toolCalls = calls.flatMap((one) => Object.entries(one).map(([name, input]) => ({ name, input })));
  const options = { agent: 'desk', tenant, owner, context: { user: { id: owner } } };
  return client.thread(`chat of ${owner}`, options).send(`${more} do ${JSON.stringify(toolCalls)}`);
}

/** Waits until the server's list has caught up. */
async function preview(selection: TaskSelection, runs: number, left = 0): Promise<PreviewWithEffects> {
  await until(async () => {
    const found = await client.previewUndo(selection);
    return found.runs.length === runs && found.left.length === left;
  }, 30_000);
  return client.previewUndo(selection);
}

function describeRows({ effects }: PreviewWithEffects): string[] {
  return effects
    .map(({ user = '', tool, input, outcome }) =>
      `${user} ${tool} ${JSON.stringify(input)} ${outcome}`.trim(),
    )
    .sort();
}

test('each effect has a row, whose input and owner are never stored and are gone after a deletion', async () => {
  const since = Date.now() - 1000;
  const mail = (to: string) => ({ sendMail: { to } });
  const first = await send('chat', 'Adaline', [
    { payBack: { dollars: 412.5 } },
    mail('one@example.com'),
    mail('two@example.com'),
    { remember: { fact: 'Likes tea' } },
  ]);
  const mailed = await send('chat', 'Joyce', [mail('joy@example.com')]);
  const stopped = await send('chat', 'Kimberly', [mail('kim@example.com')], 'then wait');
  await gates.pass('waits');
  await stopped.cancel();
  await Promise.allSettled([first, mailed, stopped].map((turn) => turn.result()));

  const selection = { agent: 'desk', since };
  const shown = await preview(selection, 1, 2);
  expect(describeRows(shown)).toEqual([
    'Adaline payBack {"dollars":412.5} undone',
    'Adaline remember {"fact":"Likes tea"} undone',
    'Adaline sendMail {"to":"one@example.com"} stays',
    'Adaline sendMail {"to":"two@example.com"} stays',
    'Joyce sendMail {"to":"joy@example.com"} stays',
    'Kimberly sendMail {"to":"kim@example.com"} stays',
  ]);
  expect(shown.stays).toEqual([{ name: 'sendMail', count: 4, reason: 'tool' }]);
  for (const { id, time, tenant, user, thread } of shown.effects) {
    expect([parseEffectId(id.toUpperCase())?.token, tenant, thread]).toEqual([
      shown.token,
      'chat',
      `chat of ${user}`,
    ]);
    expect(time).toBeGreaterThan(since);
  }
  expect(new Set(shown.effects.map(({ id }) => id)).size).toBe(6);
  expect(await client.previewUndo(selection)).toEqual(shown);

  const report = await (await client.undo(selection, { token: shown.token })).result();
  expect(await readStoredRows(client, report.preview, 0, 100)).toEqual(shown.effects);
  const stored: string[] = [];
  for await (const { name } of client.artifacts.listRecords?.('undos') ?? [])
    stored.push(gunzipSync((await client.artifacts.recall(name)) ?? '').toString());
  expect(stored.join()).toContain(shown.token);
  expect(stored.join()).not.toMatch(/412\.5|example\.com|Likes tea|Adaline|Joyce|Kimberly|chat/);

  await client.erase({ owner: 'Joyce' });
  const readUsers = async () =>
    (await readStoredRows(client, report.preview, 0, 100)).map(({ user }) => user);
  await until(async () => (await readUsers()).length === 5, 30_000);
  expect(await readUsers()).not.toContain('Joyce');
}, 120_000);

test('delegates, jobs, called tasks and maps have rows, and the report counts the same steps', async () => {
  reversed.length = 0;
  const turn = await send('deep', 'Bo', [
    { pay: { dollars: 1 } },
    { peek: { to: 'all' } },
    { counter: { dollars: 5 } },
    { many: { dollars: 10 } },
  ]);
  await turn.result();
  const [job] = await client.thread('chat of Bo').jobs();
  await client.task(job?.id ?? '').result();
  const selection = { tenant: 'deep', agent: 'pay' };
  const shown = await preview(selection, 1);
  expect(describeRows(shown)).toEqual([
    'Bo counter {"dollars":5} stays',
    'Bo desk (once) undefined stays',
    'Bo knowledge {"name":"paid","by":5} undone',
    ...[10, 11, 12, 1].map((dollars) => `Bo pay {"dollars":${dollars}} undone`),
    ...[10, 11, 12].map((dollars) => `Bo post {"to":"row ${dollars}"} stays`),
  ]);
  expect(new Set(shown.effects.map(({ id }) => id)).size).toBe(shown.effects.length);
  expect(shown.runs[0]?.effects).toBe(5);
  const report = await (await client.undo(selection, { token: shown.token })).result();
  expect([report.undone, reversed.length]).toEqual([4, 4]);
  expect(formatSelectionReport(report).at(-1)).toContain('(4 steps, 1 change to knowledge or files)');
}, 120_000);

test('the rows of a terminated job are undone with its turn', async () => {
  reversed.length = 0;
  await (await send('ended', 'Cy', [{ slow: { dollars: 20 } }])).result();
  const id = (await client.thread('chat of Cy').jobs())[0]?.id ?? '';
  await until(async () => {
    const { steps } = (await client.task(id).describe()).state;
    return Object.values(steps).some(({ kind }) => kind === 'completed');
  }, 30_000);
  await client.temporal.workflow.getHandle(id).terminate();
  const selection = { tenant: 'ended', agent: 'pay' };
  const shown = await preview(selection, 1);
  await (await client.undo(selection, { token: shown.token })).result();
  expect([reversed, describeRows(shown)]).toEqual([[20], ['Cy pay {"dollars":20} undone']]);
}, 120_000);

test('a batch has rows for its completed rows, and for what its failed rows have left', async () => {
  const rows = [{ dollars: 7 }, { dollars: -1 }];
  for await (const _ of await client.batch({ id: 'rows', task: 'row', tenant: 'rows', rows }));
  const shown = await preview({ tenant: 'rows' }, 1);
  expect(describeRows(shown)).toEqual([
    'pay {"dollars":7} undone',
    'post {"to":"row 7"} stays',
    'post {"to":"unknown"} stays',
  ]);
  expect(shown.effects.map(({ reason }) => reason)).toContain('it failed, and may have had an effect');
});
