// Runs `cadre state --fleet` against a real server, with real worker processes.
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { FleetCut } from '../../../src/client/deployment/fleet';
import { pickPort } from '../../../src/workers/local-server';
import { step } from '../../support/agents';
import { type CliProcess, type Ended, json, sane, until } from '../../support/cli';
import { memorySource } from '../../support/cli-memory';
import { CliStage } from '../../support/cli-stage';

let cli: CliStage;
let client: CadreClient;
let before: number;
let between: number;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', memorySource());
  client = await cli.client();
  before = Date.now();
  const worker = await cli.worker();
  await client.startSaga(
    {
      name: 'a verdict',
      steps: [{ ...step('judge', 'judge', { input: { verdict: 'guilty' } }), approval: {} }],
    },
    { id: 'verdict' },
  );
  await until(async () => (await client.task('verdict').describe()).state.phase.kind === 'awaitingApproval');
  // A saga does not wait for a leader, but the state below must have one. `leader()` sees it before the history does.
  await until(async () => (await client.fleetAt()).election?.leader !== undefined);
  between = Date.now();
  await until(() => Date.now() > between + 5);
  const { hash } = await client.task('verdict').question('judge');
  await client.task('verdict').answer('judge', 'yes', { hash });
  await client.task('verdict').result();
  await until(
    async () => (await client.knowledge.check()).agree && (await client.agents.list()).length === 1,
  );
  // The rest needs no worker. A replica counts as busy if its gossip timer fires while the worker stops.
  await stopWhenIdle(worker);
  while (await isBusy()) await stopWhenIdle(await cli.worker());
});

const isBusy = async (): Promise<boolean> => (await client.fleetAt()).agents.some(({ busy }) => busy);

async function stopWhenIdle(worker: CliProcess): Promise<void> {
  await until(async () => !(await isBusy()));
  worker.kill('SIGTERM');
  await worker.ended;
}

afterAll(() => cli.close());

async function fleet(...args: string[]): Promise<Ended> {
  const ended = await cli.run(['state', '--fleet', ...args]);
  sane(ended);
  return ended;
}

const iso = (time: number): string => new Date(time).toISOString();

test('for a time, the leader and the open tasks are shown, and that the state is causal', async () => {
  const { code, stdout } = await fleet('--at', iso(between));
  expect(code).toBe(0);
  expect(stdout).toContain(`cadre at ${iso(between).replace('Z', ' UTC')}\n`);
  expect(stdout).toMatch(/^ {2}leader {4}\d+@\S+ in term \d+, since [\d:T-]{19}$/m);
  expect(stdout).toMatch(/^ {2}open {6}1 task or saga$/m);
  expect(stdout).toMatch(/^ {2}verdict +awaits approval of judge +0 of 1 +\d+, [\d:T-]{19} +a verdict$/m);
  expect(stdout).toMatch(/^✓ causal: no signal was received before it was sent$/m);
  expect(stdout).toMatch(/^ {2}ended workflows are kept since [\d:T-]{19} UTC;/m);
  expect(stdout).not.toMatch(/REPLICA/);
});

test('for now, the knowledge of agents is shown with version vectors', async () => {
  const { code, stdout } = await fleet();
  expect(code).toBe(0);
  expect(stdout).toMatch(/^ {2}open {6}nothing$/m);
  expect(stdout).toMatch(/^ {2}REPLICA +TASKS +DECISIONS +KNOWS +VERSION VECTOR$/m);
  expect(stdout).toMatch(/^ {2}judge +1 +1 +\d entries +judge:\w+ \d+$/m);
});

test('before the first task, there is nothing', async () => {
  const { code, stdout } = await fleet('--at', iso(before - 1000));
  expect(code).toBe(0);
  expect(stdout).toMatch(/^ {2}leader {4}none: there was no election$/m);
  expect(stdout).toMatch(/^ {2}open {6}nothing$/m);
});

test('--json returns the same as the SDK', async () => {
  const value = json(await fleet('--at', iso(between), '--json')) as unknown as FleetCut;
  const { reach: _there, ...said } = value;
  const { reach: _here, ...read } = await client.fleetAt(between);
  expect(said).toEqual(JSON.parse(JSON.stringify(read)));
});

test('a time beyond the retention period is reported', async () => {
  const { code, stdout } = await fleet('--at', '4000d');
  expect(code).toBe(0);
  expect(stdout).toMatch(/^! workflows that ended before [\d:T-]{19} UTC are gone, so some that were open/m);
});

describe('an invalid command exits with 2 before anything is sent:', () => {
  test.each<[string, string[], RegExp]>([
    ['the number of an event', ['--at', '7'], /--at to be with --fleet a time/],
    ['a time in words', ['--at', 'yesterday'], /--at .* such as 30m, 2h or 7d/],
  ])('%s', async (_what, args, message) => {
    const ended = await fleet(...args, '--address', `127.0.0.1:${await pickPort([])}`);
    expect(ended.code).toBe(2);
    expect(`${ended.stdout}${ended.stderr}`).toMatch(message);
  });
});

test('a time in the future is rejected', async () => {
  const ended = await fleet('--at', iso(Date.now() + 60 * 60 * 1000));
  expect(ended.code).toBe(2);
});

test('an unreadable workflow is named, and the rest is shown', async () => {
  await client.temporal.workflow.start('breaker', {
    workflowId: 'cadre.breaker.odd',
    taskQueue: 'cadre.breakers',
    args: ['no breaker'],
  });
  await until(async () => (await client.fleetAt()).unread.length === 1);
  const { code, stdout } = await fleet();
  expect(code).toBe(0);
  expect(stdout).toMatch(/^\? cadre\.breaker\.odd: Expected the key of a breaker/m);
  expect(stdout).toMatch(/^ {2}judge +1 +1/m);
  const { unread, breakers } = await client.fleetAt();
  expect(unread).toMatchObject([{ workflow: 'cadre.breaker.odd', type: 'breaker' }]);
  expect(breakers).toEqual([]);
});
