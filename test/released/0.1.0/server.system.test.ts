// Continues the stored data of the release with today's worker, and reads it with today's commands.
import { execFileSync } from 'node:child_process';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  AgentProjection,
  BreakerProjection,
  CadreClient,
  ElectionProjection,
  type HistoryFact,
} from 'cadre/client';
import { ScriptedModel } from 'cadre/testing';
import { TemporaryFolder } from '../../support/temporary-folder';
import { until } from '../../support/cli';
import { CLI, Commands } from '../commands';
import { removeTimers } from '../remove-timers';
import { Results } from '../results';
import { Serving, cleanEnvironment, freePort } from '../serving';
import { answersOfClerk } from './clerk-script';

const CONFIG = join(__dirname, 'team', 'cadre.config.ts');
const folder = new TemporaryFolder();
const file = (name: string): string => join(folder.path, name);
const serving: Serving[] = [];
const PRICES = {
  date: '2026-11-22',
  models: { 'openai/gpt-5-mini': { input: 1, cachedInput: 0.1, output: 2 } },
};
let model: ScriptedModel;
let client: CadreClient;
let cli: Commands;
let address: string;
const environment = cleanEnvironment();
const results = new Results(join(__dirname, 'server-results.json'));

function serve(args: readonly string[]): Serving {
  const started = new Serving(folder.path, args);
  serving.push(started);
  return started;
}

beforeAll(async () => {
  execFileSync('tar', ['-xzf', join(__dirname, 'stored.tar.gz'), '-C', folder.path]);
  // The accounts of this release end after 400 days without a message, and then start from zero.
  removeTimers(file('data/temporal.db'), 'shop.budget.task.');
  model = await ScriptedModel.start(answersOfClerk);
  const port = await freePort();
  address = `127.0.0.1:${port}`;
  writeFileSync(file('temporal.toml'), `[profile.here]\naddress = "${address}"\nnamespace = "default"\n`);
  const variables = {
    CADRE_DATA: file('data'),
    CADRE_PRICES: file('prices.json'),
    EFFECTS: file('effects.log'),
    OPENAI_API_KEY: 'any',
    OPENAI_BASE_URL: model.url,
    TEMPORAL_ADDRESS: address,
    TEMPORAL_CONFIG_FILE: file('temporal.toml'),
  };
  writeFileSync(
    file('.env'),
    Object.entries(variables)
      .map(([name, value]) => `${name}=${value}\n`)
      .join(''),
  );
  writeFileSync(file('prices.json'), JSON.stringify(PRICES));
  const common = ['--address', address, '--profile', 'here', '--namespace', 'default', '--cadre', 'shop'];
  common.push('--config', CONFIG);
  const ports = ['--port', String(port), '--ui-port', String(await freePort())];
  const server = serve([CLI, 'server', ...ports, '--json', ...common]);
  await server.ready();
  const roles = ['leader', 'workflows', 'agents'].flatMap((role) => ['--role', role]);
  const limits = ['--pool', 'main', '--pool', 'press', '--concurrency', '50', '--grace', '5'];
  const worker = serve([CLI, 'worker', ...roles, ...limits, '--json', ...common]);
  cli = new Commands(folder.path, { ...environment, ...variables }, common);
  await worker.ready();
  Object.assign(process.env, { CADRE_DATA: file('data') });
  client = await CadreClient.connect({ address, cadre: 'shop' });
});

afterAll(async () => {
  results.close();
  await client?.close();
  await cli?.close();
  for (const one of serving.toReversed()) await one.stop();
  await model?.close();
  folder.remove();
});

/** The lines that agents have written to the file of their effects. */
function effects(): string[] {
  return readFileSync(file('effects.log'), 'utf8').trim().split('\n');
}

test('what waited for a person still does', async () => {
  const waiting = (await client.inbox()).map(({ task, step, kind }) => `${task} ${step} ${kind}`);
  expect(new Set(waiting)).toEqual(
    new Set([
      'lamp do question',
      'order-42 ship parked',
      'order-43 charge approval',
      'refund-42 do question',
    ]),
  );
});

test('an answer ends a question, and neither the recorded call nor the effect happens again', async () => {
  const [question] = await cli.values(['answer', 'refund-42', 'do']);
  expect(question).toMatchObject({
    question: 'May I refund 40 of order 42?',
    options: ['yes', 'no'],
    about: { order: '42', amount: 40, letter: 'We pay back 40.' },
    from: ['ada', 'grace'],
  });
  const { hash } = question as { hash: string };
  await cli.values([
    'answer',
    'refund-42',
    'do',
    'yes',
    '--hash',
    hash,
    '--as',
    'ada',
    '--note',
    'a good customer',
  ]);
  expect(await client.task('refund-42').result()).toEqual({
    do: { refunded: 40, by: 'ada', note: 'a good customer', receipt: 'R-42' },
  });
  expect(effects().filter((line) => /write|announce/.test(line))).toEqual(['write 42', 'announce 42']);
});

test('a model agent takes its recorded answers and asks only for the next', async () => {
  const task = client.task('lamp');
  const { hash } = await task.question('do');
  await task.answer('do', 'yes', { hash, by: 'mara' });
  expect(await task.result()).toEqual({ do: { decision: 'refund', reason: 'a person agreed' } });
  expect(model.calls.map(({ request }) => request.turn)).toEqual([3]);
  // Both from before: the other is of the cassette.
  expect(effects().filter((line) => line.startsWith('look up'))).toEqual(['look up A-17', 'look up A-17']);
});

test('a parked saga goes on once it is resolved, and one that awaits approval once it has it', async () => {
  appendFileSync(file('effects.log'), 'the depot opens\n');
  await cli.values(['answer', 'order-42', 'ship', 'retry', '--note', 'the depot is open']);
  expect(await client.task('order-42').result()).toEqual({ ship: { parcel: 'P-42' } });
  const { hash } = await client.task('order-43').question('charge');
  await client.task('order-43').answer('charge', 'yes', { hash, note: 'the customer agreed' });
  expect(await client.task('order-43').result()).toEqual({ ship: { parcel: 'P-42' } });
  const done = effects().filter((line) => /reserve|charge|ship/.test(line));
  expect(done).toEqual(['reserve 42', 'reserve 42', 'charge 42', 'ship 42', 'charge 42', 'ship 42']);
});

test('steps that waited for a worker of their pool run, with outputs from before', async () => {
  expect(await client.task('letters-42').result()).toEqual({ print: { pages: 60 } });
  expect(await client.temporal.workflow.getHandle('trip-oslo').result()).toEqual({ room: 7, pages: 0.006 });
  expect(effects().filter((line) => /gather|book|give back/.test(line))).toEqual(['gather 42', 'book Oslo']);
});

test("the ledger has the outcome of a stored saga's effect", async () => {
  const { runId } = await client.temporal.workflow.getHandle('order-42').describe();
  const known = await serve([join(__dirname, 'read-ledger.js'), `order-42/${runId}/reserve/act`]).ready();
  expect(known).toMatchObject({ kind: 'done', outcome: { value: { shelf: 'B4' } } });
});

test('histories of agents, breakers and leaders fold to what the client tells', async () => {
  const factsOf = (id: string): AsyncIterable<HistoryFact> => client.task(id).log.facts();
  const scout = new AgentProjection();
  for await (const fact of factsOf('shop.agent.scout')) scout.next(fact);
  const { decided, remembered } = await client.agents.read('scout');
  expect(scout.state).toMatchObject({ decided, remembered });
  const election = new ElectionProjection();
  for await (const fact of factsOf('shop.election')) election.next(fact);
  expect(election.state.term).toBe((await client.leader.read()).term);
  const breaker = new BreakerProjection();
  const { workflow, kind } = await client.breakers.read('harbour/phone');
  for await (const fact of factsOf(workflow)) breaker.next(fact);
  expect(breaker.keyed?.state.phase.kind).toBe(kind);
});

test('an isolated breaker stays so, and what waits for it goes on after its release', async () => {
  expect(await client.breakers.read('harbour/phone')).toMatchObject({ kind: 'isolated' });
  await cli.values(['breaker', 'harbour/phone', 'release', '--note', 'the master is back']);
  expect(await client.task('call').result()).toEqual({ do: 'the ferry leaves at nine' });
});

test('agents know what they knew, and add to it', async () => {
  const plan = {
    steps: [{ id: 'look', agent: 'scout', instruction: 'look', input: { facts: ['it rains'] } }],
  };
  const task = await client.start({ goal: 'look again', plan });
  expect(await task.result()).toEqual({ look: { known: 4 } });
});

test.each([
  ['cost', 'cost refund-42'],
  ['budget', 'budget refund-42'],
  ['saga show', 'saga show order-42'],
])('cadre %s reports the values of the release for a stored task', async (name, command) => {
  expect(results.problems(name, await cli.values(command.split(' ')))).toEqual([]);
});

// The values of these reports depend on the other tests, so only their fields and types are compared.
test.each([
  ['budgets', 'budget'],
  ['agents', 'agents'],
  ['agent', 'agent scout'],
  ['agent decisions', 'agent scout decisions --since 1h'],
  ['knowledge', 'knowledge scout --all'],
])('the report "%s" reads the stored workflows', async (name, command) => {
  expect(results.problems(name, await cli.values(command.split(' ')), { live: true })).toEqual([]);
});

test('the stored replicas agree', async () => {
  await until(async () => (await client.knowledge.check()).agree);
  expect((await client.agents.list()).map(({ agent }) => agent)).toContain('scout');
});

test('a new leader follows the leader of the stored election', async () => {
  await until(async () => (await client.leader.read()).leader !== undefined);
  const { term } = await client.leader.read();
  await client.leader.resign();
  await until(async () => (await client.leader.read()).term > term);
  expect((await client.leader.read()).term).toBeGreaterThan(term);
});

test('a stored export can be forked', async () => {
  const followed = await cli.values([
    'fork',
    file('files/scouting.json'),
    '--at',
    '3',
    '--repeat-effects',
    '--follow',
  ]);
  expect(results.problems('fork --follow', followed.at(-1))).toEqual([]);
});
