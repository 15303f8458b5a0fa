// Checks how an open breaker appears in its history, which Temporal's Web UI draws, and in `cadre show`.
import { join } from 'node:path';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { breakerId } from '../../../src/core/naming/names';
import { ROOT, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

const SOURCE = `
const { defineAgent, defineTask, defineTeam, step } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const agent = (name, act, policy) => defineAgent({ name, description: name, input: z.any(), output: z.any(), policy, act });
const past = agent('past', () => ({ topic: 'tides', notes: 'x'.repeat(5000) }));
const search = agent('search', () => {
  throw Object.assign(new Error('Down'), { status: 503 });
}, { breaker: { minimumCalls: 2, cooldown: '1 day' }, retry: { initialInterval: 10 } });
const writer = agent('writer', (text) => text);
const report = defineTask({
  name: 'report', description: 'report', input: z.object({}),
  plan: () => step(writer, step(search, { query: step(past, 'Go').output.topic }).output),
});
module.exports = defineTeam({ agents: [past, search, writer], tasks: [report] });
`;

let cli: CliStage;
let client: CadreClient;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
  client = await cli.client();
  await cli.start(['worker']).says(/worker ready/);
  const task = await client.start('report', {}, { id: 'tides' });
  await until(async () => {
    const step = (await task.describe()).state.steps['search'];
    return step?.kind === 'refused' && step.retryAfter > 60_000;
  });
});
afterAll(() => cli.close());

async function show(...flags: string[]): Promise<string> {
  const ended = await cli.run(['show', 'tides', ...flags]);
  sane(ended);
  return ended.stdout;
}

const readHistory = () =>
  client.temporal.workflow.getHandle(breakerId(client.cadre, 'search')).fetchHistory();

/** Returns the labels of the breaker's timers that have not ended. */
async function listLabels(): Promise<string[]> {
  const events = (await readHistory()).events ?? [];
  const cancelled = events.map(({ timerCanceledEventAttributes: timer }) => timer?.timerId);
  return events
    .filter(({ timerStartedEventAttributes: timer }) => timer && !cancelled.includes(timer.timerId))
    .map(({ userMetadata }) => JSON.parse(Buffer.from(userMetadata?.summary?.data ?? []).toString()));
}

test('`cadre show` prints the input of a step with the outputs to which it refers, and its JSON stays', async () => {
  const text = await show();
  expect(text).toContain('│ in  {"query":"tides"}');
  expect(text).toContain('│ in  (from the output of search)');
  expect(text).not.toContain('$output');
  expect(JSON.parse(await show('--json')).state.plan.steps[1].input).toEqual({
    query: { $output: 'past', path: 'topic' },
  });
});

test('the only timer of a breaker names its state, and `cadre show` follows when it closes', async () => {
  await until(async () => (await listLabels()).join() === 'open: 2 of 2 calls failed');
  expect(await show()).toMatch(/search +waits .* for the breaker search: it is open/);
  await client.breakers.operate('search', 'isolate');
  await until(async () => (await listLabels()).join() === 'open: isolated by hand');
  await client.breakers.operate('search', 'release');
  await until(async () => (await listLabels()).join() === 'ends if closed and quiet');
  expect(await show()).toMatch(/search +tries again in .*: the breaker search has closed/);
});
