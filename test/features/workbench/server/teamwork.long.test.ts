// A supervisor with five delegates and a vote, on the command line, in Temporal's Web UI and in the workbench.
import { join } from 'node:path';
import type { CadreClient } from '../../../../src/assembly/cadre-client';
import { type PageServer, servePage } from '../../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { ScriptedModel, type ScriptedReply } from '../../../../src/testing/scripted-model';
import { checkAccessible } from '../../../support/accessible';
import { browserTest, useBrowser } from '../../../support/browser';
import { ROOT, sane } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';

const SOURCE = `
const { defineAgent, defineTask, defineTeam, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const search = { description: 'Searches', input: z.object({ page: z.number() }), effect: 'read', run: () => 'nothing' };
const agent = (name, more) =>
  modelAgent({ name, description: name, instructions: name, model: 'openai/gpt-6-luna', ...more });
const code = (name, act, more) =>
  defineAgent({ name, description: name, input: z.string(), output: z.any(), policy: { retry: { maximumAttempts: 1 } }, act, ...more });
const carrier = { skills: ['ship'], compensate: () => undefined };
const north = code('north', () => { throw new Error('The connection was reset'); }, carrier);
const south = code('south', () => 'Shipped by South', carrier);
const delegates = [agent('flights'), agent('hotels', { tools: { search }, maxSteps: 3 }), agent('guide'), agent('weather'), north];
const lead = agent('lead', { agents: delegates });
const ballot = { output: z.object({ choice: z.string(), reason: z.string() }) };
const voters = [agent('finance', ballot), agent('safety', ballot), code('legal', () => 'maybe')];
const trip = defineTask({
  name: 'trip',
  description: 'Plans a trip',
  input: z.object({}),
  async run(_input, { call }) {
    const plan = await call(lead, 'Plan three days in Oslo.');
    return (await call(voters, plan, { choices: ['go', 'stay'] })).choice;
  },
});
const car = code('car', (city) => { throw new Error(city + ' has no cars'); }, { compensate: () => undefined });
const clerk = code('clerk', (city, { call }) => call(car, city));
const hasty = agent('hasty', { tools: { search }, calls: { search: 1 } });
const lazy = agent('lazy', { tools: { search }, calls: { search: 1 } });
const rental = defineTask({
  name: 'rental',
  description: 'Rents a car',
  input: z.object({}),
  async run(_input, { call }) {
    await call(hasty, 'Find a car.');
    await call(lazy, 'Find a car.').catch(() => undefined);
    await call(car, 'Capri').catch(() => undefined);
    return call(clerk, 'Venice');
  },
});
module.exports = defineTeam({ agents: [lead, south, ...voters, car, clerk, hasty, lazy], tasks: [trip, rental] });
`;
const REQUESTS = {
  flights: 'Find a flight to Oslo on 3 May.',
  hotels: 'Find a hotel near the harbour.',
  guide: 'Write a guide to the museums.',
  weather: 'What is the forecast?',
  north: 'Ship the skis.',
};
const ANSWERS: Readonly<Record<string, string>> = {
  lead: 'Fly on 3 May, and stay near the harbour.',
  flights: 'SK 812 leaves at 9:40.',
  hotels: 'All booked.',
  hasty: 'Found one.',
  lazy: 'Found one.',
  // It is too large for the history.
  guide: `Start at the Munch museum. ${'Then walk on. '.repeat(3000)}`,
  weather: 'Rain.\n\u001b[31m<img src=x> **Pack a coat.**',
  finance: JSON.stringify({ choice: 'go', reason: 'It is within the budget.' }),
  safety: JSON.stringify({ choice: 'go', reason: 'There is no travel warning.' }),
};
const CUT_OFF = 'stopped at its step limit (search: 2 done)';
const REPLACED = 'south replaced north, whose work is undone';

let model: ScriptedModel;
let cli: CliStage;
let client: CadreClient;
let server: PageServer;
let progress: string;

function reply(name: string, turn: number): ScriptedReply | string {
  if (name === 'lead' && turn === 1) {
    const toolCalls = Object.entries(REQUESTS).map(([agent, input]) => ({ name: agent, input: { input } }));
    return { kind: 'answer', toolCalls };
  }
  if ((name === 'hotels' && turn < 3) || (name === 'hasty' && turn === 2))
    return { kind: 'answer', toolCalls: [{ name: 'search', input: { page: turn } }] };
  return ANSWERS[name] ?? '';
}

/** A quorum before the spoiled ballot would withdraw it. */
async function waitForSpoiledBallot(): Promise<void> {
  for await (const { type } of client.task('oslo').events({ follow: true }))
    if (type === 'ballotSpoiled') return;
}

beforeAll(async () => {
  model = await ScriptedModel.start(async ({ system, turn }) => {
    const name = /^\w+/.exec(system)?.[0] ?? '';
    if (name === 'safety') await waitForSpoiledBallot();
    return reply(name, turn);
  });
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
  client = await cli.client();
  const environment = { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'key' };
  await cli.start(['worker'], environment).says(/worker ready/);
  const ended = await cli.run(['run', 'trip', '--input', '{}', '--id', 'oslo', '--no-worker'], environment);
  progress = `${ended.stdout}${ended.stderr}`;
  const info = { version: '1.2.3', user: 'ada' };
  server = await servePage(
    new TeamApi(client, { info, tasks: [], checkGoal: async () => undefined, webUi: () => undefined }),
    { port: 0 },
  );
});
afterAll(async () => {
  await server.close();
  await cli.close();
  await model.close();
});

async function printed(...args: string[]): Promise<string> {
  const ended = await cli.run(args);
  sane(ended);
  return ended.stdout;
}

test('show lists who called whom, with inputs, outputs, cost and unclean endings', async () => {
  const shown = await printed('show', 'oslo');
  expect(shown).toMatch(
    /\n {6}lead.flights +flights +completed, .* \$0\.\d+\n {6}│ in {2}Find a flight to Oslo on 3 May.\n {6}│ out SK 812/,
  );
  expect(shown).toMatch(/lead.hotels +hotels +cut off, /);
  expect(shown).toContain(`│ !   ${CUT_OFF}\n`);
  expect(shown).toContain(`│ !   ${REPLACED}\n`);
  expect(shown).toMatch(/│ out Start at the Munch museum.{70,80}…\n/);
  expect(shown).toContain('│ out Rain. [31m<img src=x> **Pack a coat.**\n');
  const total = /models .*(\$[\d.]+)/.exec(shown)?.[1];
  expect(/\n {2}run .*(\$[\d.]+)/.exec(shown)?.[1]).toBe(total ?? 'a total');
});

test('show lists the ballots of a vote, and the messages of its voters', async () => {
  expect(await printed('show', 'oslo')).toMatch(
    /out go, by a quorum of 2 of 3 voters\n.*finance voted for go: It is within the budget.\n.*safety voted.*\n.*legal spoiled its ballot: .*maybe/,
  );
  expect(await printed('show', 'oslo', '--step', 'vote', '--messages')).toMatch(
    /^call 1: \S+, by finance\n[^]*Fly on 3 May[^]*call 2: \S+, by safety\n/,
  );
});

test('the progress, the timeline and why name the cut-off, the replacement and the spoiled ballot', async () => {
  expect(progress).toContain(`done, but ${CUT_OFF}`);
  expect(progress.split('✓ done')[1]).toMatch(/! Step lead\.hotels: hotels /);
  expect(progress).toMatch(/lead.north +done by south\n/);
  expect(progress).toMatch(/lead.north +the work of the replaced agent north is being undone/);
  expect(await printed('show', 'oslo', '--timeline')).toContain(CUT_OFF);
  const why = await printed('why', 'oslo');
  expect(why).toContain(`! ${CUT_OFF}\n`);
  expect(why).toContain('output by south: "Shipped by South"');
  expect(why).toContain('The work of the replaced agent north was undone.');
  expect(why).toContain('The agent legal cast no valid vote');
});

test("Temporal's Web UI gets the same facts, without the text of a model", async () => {
  const { currentDetails } = await client.temporal.workflow
    .getHandle('oslo')
    .query<{ currentDetails: string }>('__temporal_workflow_metadata');
  expect(currentDetails).toContain(`- lead.hotels: ${CUT_OFF}\n- lead.north: ${REPLACED}\n`);
  expect(currentDetails).toContain('- vote: legal spoiled its ballot (AgentOutputInvalid)');
  expect(currentDetails).not.toMatch(/harbour|budget|maybe/);
  const { events } = await client.temporal.workflow.getHandle('oslo').fetchHistory();
  const summaries = events?.map(({ userMetadata }) =>
    Buffer.from(userMetadata?.summary?.data ?? []).toString(),
  );
  expect(summaries).toContain('"lead.north: replaces north (called by lead)"');
  expect(summaries).toContain('"lead.north: undo the work of the replaced agent north"');
});

describe('the workbench', () => {
  const open = useBrowser();

  browserTest('shows each error once, and how the task corrected its agents', async () => {
    await cli.run(['run', 'rental', '--input', '{}', '--id', 'venice', '--no-worker']);
    const page = await open(server.link('venice'));
    const team = page.getByRole('region', { name: 'Who called whom' });
    const countErrors = (): Promise<number[]> =>
      Promise.all(['Venice has no cars', 'Capri has no cars'].map((text) => page.getByText(text).count()));
    await page.getByText('failed and undone').waitFor();
    await team.getByRole('alert').getByText('Venice has no cars').waitFor();
    await team.getByText('was sent back: required calls are missing: search').waitFor();
    await team.getByText('after two reminders: required calls are missing: search').waitFor();
    await team.getByText('undone before car ran again as clerk.car').waitFor();
    await team.getByText('3 model calls, 1 tool call').waitFor();
    await checkAccessible(page);
    for (const name of ['Timeline', 'Undo', 'Agents']) {
      await page.getByRole('tab', { name }).click();
      await page.getByRole('tab', { name, selected: true }).waitFor();
      expect([name, await countErrors()]).toEqual([name, [1, 1]]);
    }
    await page.getByRole('region', { name: 'Overview' }).getByRole('button', { name: 'clerk.car' }).click();
    await page.getByRole('region', { name: 'Step clerk.car' }).getByText('Venice has no cars').waitFor();
    expect(await countErrors()).toEqual([1, 1]);
  });

  browserTest('opens on the agents, and shows their calls on demand', async () => {
    const page = await open(server.link('oslo'));
    const team = page.getByRole('region', { name: 'Who called whom' });
    const hotels = team.getByRole('listitem').filter({ hasText: 'lead.hotels' });
    await hotels.getByText(CUT_OFF).waitFor();
    for (const text of [REPLACED, 'Start at the Munch', '<img src=x> **Pack', 'legal spoiled its ballot'])
      await team.getByText(text).waitFor();
    await hotels.getByText('3 model calls, 2 tool calls').waitFor();
    const call = page.getByRole('region', { name: 'Selected call' });
    expect([await team.getByRole('button', { name: /^model/ }).count(), await call.count()]).toEqual([0, 0]);
    await hotels.getByText('3 model calls, 2 tool calls').click();
    await hotels
      .getByRole('button', { name: /^model/ })
      .last()
      .click();
    await call.getByText('All booked.').waitFor();
    await checkAccessible(page);
    await team.getByRole('button', { name: /^vote/ }).click();
    await call.getByText('by safety').waitFor();
  });
});
