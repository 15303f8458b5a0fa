// Explains failures of a TypeScript project on the command line and on the page, with a real worker and browser.
import { join } from 'node:path';
import type { CadreClient } from '../../../../src/assembly/cadre-client';
import { type TimelineSpan, flatSpans } from '../../../../src/core/timeline/span';
import { totalOf } from '../../../../src/core/budget/usage';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { type PageServer, servePage } from '../../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { checkAccessible } from '../../../support/accessible';
import { browserTest, useBrowser } from '../../../support/browser';
import { type CliProcess, ROOT, sane, until } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';
import { storedText } from '../../../support/encryption';

const SOURCE = `import { defineAgent, defineTask, defineTeam, modelAgent } from ${JSON.stringify(join(ROOT, 'dist', 'index.js'))};
import { z } from ${JSON.stringify(join(ROOT, 'node_modules', 'zod'))};

interface Trip {
  readonly city: string;
}
enum Fleet {
  Small,
  Large,
}
const trip = z.object({ city: z.string() });

const cars = defineAgent({
  name: 'cars',
  description: 'books a car',
  input: trip,
  output: z.string(),
  policy: { retry: { maximumAttempts: 2, initialInterval: 10 } },
  async act({ city }: Trip): Promise<string> {
    throw new Error('no car in ' + city + ', fleet ' + Fleet.Small); // agent
  },
});
const slow = defineAgent({
  name: 'slow',
  description: 'waits long for its retry',
  input: z.unknown(),
  output: z.string(),
  policy: { retry: { initialInterval: '1h', maximumInterval: '1h' } },
  act: async () => JSON.parse('{'), // retried
});
const guide = modelAgent({
  name: 'guide',
  description: 'advises',
  model: 'openai/gpt-6-luna',
  instructions: 'Advise <b>travellers</b>.',
  input: trip,
  policy: { retry: { initialInterval: 10 } },
  tools: {
    weather: {
      description: 'Returns the weather',
      input: trip,
      effect: 'read',
      run({ city }: Trip): string {
        throw new Error('no forecast for ' + city); // tool
      },
    },
  },
});
const journey = defineTask({
  name: 'journey',
  description: 'plans a trip',
  input: trip,
  async run(input: Trip, { call, sleep, receive }) {
    if (input.city === 'Atlantis') throw new RangeError('not on the map'); // run
    await call(guide, input);
    if (input.city === 'Oslo') await sleep(10);
    if (input.city === 'Molde') await receive('go');
    return call(cars, input);
  },
});
export default defineTeam({ agents: [cars, slow, guide], tasks: [journey] });
`;

/** Returns the place of the line that ends with the comment `mark`. */
function at(mark: string): string {
  return `cadre.config.ts:${SOURCE.split('\n').findIndex((line) => line.endsWith(`// ${mark}`)) + 1}`;
}

let cli: CliStage;
let model: ScriptedModel;
let worker: CliProcess;
let client: CadreClient;
let server: PageServer;

beforeAll(async () => {
  const refused = new Set<string>();
  // The second call for each city fails once.
  model = await ScriptedModel.start(
    ({ messages }) => {
      const city = /Oslo|Bergen|Molde/.exec(JSON.stringify(messages))?.[0] ?? '';
      if (messages.length === 1) return { kind: 'answer', toolCalls: [{ name: 'weather', input: { city } }] };
      if (refused.has(city)) return 'Take an umbrella.';
      refused.add(city);
      return { kind: 'error', status: 500 };
    },
    { strict: true },
  );
  cli = await CliStage.start();
  cli.folder.write('cadre.config.ts', SOURCE);
  worker = cli.start(['worker'], { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'key' });
  await worker.says(/worker ready/);
  client = await cli.client();
  const info = { version: '1.2.3', user: 'ada' };
  server = await servePage(
    new TeamApi(client, { info, tasks: [], checkGoal: async () => undefined, webUi: () => undefined }),
    { port: 0 },
  );
  const task = await client.start('journey', { city: 'Oslo' }, { id: 'oslo' });
  await task.result().catch(() => undefined);
});
afterAll(async () => {
  await server.close();
  await cli.close();
  await model.close();
});

/** Returns the names of the spans. Waits for a worker depend on the load of the machine. */
function outline(timeline: TimelineSpan): string[] {
  return flatSpans(timeline)
    .filter(({ span }) => span.name !== 'wait for a worker' && span.kind !== 'leader')
    .map(({ span, depth }) =>
      `${' '.repeat(depth)}${span.name} ${span.outcome} ${span.source ?? ''}`.trimEnd(),
    );
}

const GUIDE = [
  '  guide completed',
  '   attempt 1 failed',
  '    openai/gpt-6-luna completed',
  `    weather failed ${at('tool')}`,
  '    openai/gpt-6-luna unfinished',
  '   attempt 2 completed',
  '    openai/gpt-6-luna completed',
];
const JOURNEY = [
  'task failed',
  ' run failed',
  ...GUIDE,
  '  sleep for 10 ms completed',
  `  cars failed ${at('agent')}`,
  `   attempt 1 failed ${at('agent')}`,
  `   attempt 2 failed ${at('agent')}`,
];

test('the timeline nests attempts, calls and waits below their callers, and adds up their cost', async () => {
  const timeline = await client.task('oslo').timeline();
  expect(outline(timeline)).toEqual(JOURNEY);
  const { total } = await client.task('oslo').cost();
  expect(totalOf(timeline.usage ?? []).microUsd).toBe(total.microUsd);
  expect(await cli.json(['show', 'oslo', '--timeline'])).toEqual({ task: 'oslo', timeline });
  const shown = await cli.run(['show', 'oslo', '--timeline']);
  sane(shown);
  expect(shown.stdout).toMatch(
    /\n {8}model openai\/gpt-6-luna +[\d.]+ m?s +[\d.]+ m?s +\d+ tokens, \$0\.\d+\n/,
  );
});

test('each call has the messages that the model got, and the store has each of them once', async () => {
  const calls = await client.task('oslo').calls('guide', { messages: true });
  const roles = calls.map(({ messages }) => messages?.map(({ role }) => role).join(' '));
  const later = 'system user assistant tool';
  expect(roles).toEqual(['system user', undefined, later, later]);
  expect(calls[3]?.messages?.[0]?.content).toEqual([{ type: 'text', text: model.calls[2]?.request.system }]);
  expect(storedText(cli.artifacts).match(/Advise <b>travellers/g)).toHaveLength(1);
  const { stdout } = await cli.run(['show', 'oslo', '--step', 'guide', '--messages']);
  expect(stdout).toMatch(/call 2: .*\n {2}2 messages as in call 1\n {2}assistant\n {4}calls weather: /);
  expect(await cli.json(['show', 'oslo', '--step', 'guide', '--messages'])).toEqual({ step: 'guide', calls });
  expect((await cli.run(['show', 'oslo', '--messages'])).code).toBe(2);
});

test('show and the log of the worker name the line of an agent, a tool and a function that threw', async () => {
  expect((await cli.run(['show', 'oslo'])).stdout).toContain(
    `no car in Oslo, fleet 0\n  thrown at ${at('agent')}\n`,
  );
  const task = await client.start('journey', { city: 'Atlantis' });
  await task.result().catch(() => undefined);
  expect((await cli.run(['show', task.id])).stdout).toContain(`not on the map\n  thrown at ${at('run')}\n`);
  for (const mark of ['agent', 'tool', 'run']) await worker.says(new RegExp(`"source":"${at(mark)}"`));
});

test('a fork shows the steps that it shares without times or cost', async () => {
  const { id } = await client.fork('oslo', { at: 'last', repeatEffects: true });
  const fork = client.task(id);
  await fork.result().catch(() => undefined);
  const timeline = await fork.timeline();
  const shared = flatSpans(timeline).find(({ span }) => span.name === 'guide')?.span;
  expect(shared).toEqual({
    kind: 'step',
    name: 'guide',
    step: 'guide',
    agent: 'guide',
    outcome: 'completed',
    children: [],
  });
  expect(outline(timeline)).toContain(`  cars failed ${at('agent')}`);
});

test('show names the line while a step waits for its retry', async () => {
  const task = await client.start({
    goal: 'g',
    plan: { steps: [{ id: 'a', agent: 'slow', instruction: 'i' }] },
  });
  await until(async () => (await task.pending()).some(({ attempt }) => attempt === 2));
  expect((await cli.run(['show', task.id])).stdout).toContain(`(${at('retried')})`);
  await task.cancel();
});

test('a row of a batch has a timeline, messages and the line of its error', async () => {
  const batch = await client.batch({
    task: 'journey',
    rows: [{ city: 'Bergen' }],
    id: 'rows',
  });
  await client.temporal.workflow.getHandle(batch.id).result();
  expect(await batch.status()).toMatchObject({ rows: 1, failed: 1 });
  const row = client.task('rows.row-1');
  expect(outline(await row.timeline())).toEqual([
    'task failed',
    ' run failed',
    ...GUIDE,
    `  cars failed ${at('agent')}`,
  ]);
  expect((await row.calls('guide', { messages: true }))[3]?.messages).toHaveLength(4);
  expect((await cli.run(['show', row.id])).stdout).toContain(`\n  thrown at ${at('agent')}\n`);
  await worker.says(new RegExp(`An attempt of a row failed .*"source":"${at('agent')}"`));
});

test('the timeline of a row that has become a task starts with its earlier steps', async () => {
  await client.batch({ task: 'journey', rows: [{ city: 'Molde' }], id: 'waits' });
  const row = client.task('waits.row-1');
  await until(() =>
    row.pending().then(
      () => true,
      () => false,
    ),
  );
  await until(async () => outline(await row.timeline()).includes('  wait for the message "go" running'));
  await row.send('go');
  await client.temporal.workflow.getHandle('waits').result();
  expect(outline(await row.timeline())).toEqual(
    JOURNEY.map((line) => line.replace('sleep for 10 ms', 'wait for the message "go"')),
  );
});

describe('the page', () => {
  const open = useBrowser();

  browserTest('leads from the timeline to the messages of a call and the line of an error', async () => {
    const page = await open(server.link('oslo'));
    const call = page.getByRole('region', { name: 'Selected call' });
    await page.getByRole('alert').getByText(at('agent')).waitFor();
    await page.getByRole('tab', { name: 'Timeline' }).click();
    const timeline = page.getByRole('region', { name: 'Timeline' });
    await timeline.getByRole('button', { name: /^cars/ }).click();
    await page.getByRole('region', { name: 'Step cars' }).getByText(at('agent')).waitFor();
    await timeline.getByRole('button', { name: /^tool weather/ }).click();
    const panel = page.getByRole('region', { name: 'Step guide' });
    await call.getByText(at('tool')).waitFor();
    await timeline
      .getByRole('button', { name: /^model/ })
      .last()
      .click();
    await call.getByText('try 2').waitFor();
    await call.getByText('Take an umbrella.').waitFor();
    // The request that got no answer has no number.
    await page.waitForURL(/\?step=guide&call=2$/);
    const sent = panel.getByRole('list', { name: 'Messages sent' });
    await sent.locator('summary').click();
    await sent.locator('pre', { hasText: 'Advise <b>travellers</b>.' }).waitFor();
    await sent.getByText('weather failed').waitFor();
    await checkAccessible(page);
    await open(server.link('oslo').replace('#', '?step=guide&call=1#'));
    await call.getByText('calls the tool weather').waitFor();
  });
});
