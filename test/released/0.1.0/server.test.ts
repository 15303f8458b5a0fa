// What this release left on disk goes on with the present workers, and each command does what it did.
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  AgentProjection,
  BreakerProjection,
  CadreClient,
  CadreError,
  ElectionProjection,
  FAILURES,
  type HistoryFact,
  TaskFailedError,
  TaskHandle,
  connect,
  fixFor,
  isCadreError,
} from 'cadre/client';
import { ScriptedModel } from 'cadre/testing';
import { TemporaryFolder } from '../../support/temporary-folder';
import { until } from '../../support/cli';
import { S3Server } from '../../support/s3-server';
import { CLI, Commands } from '../commands';
import { removeTimers } from '../remove-timers';
import { Results } from '../results';
import { Serving, cleanEnvironment, freePort } from '../serving';
import commands from './commands.json';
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

/** Compares a result with that of the release. */
function isReleased(name: string, value: unknown, options: CheckOptions = {}): void {
  expect(results.problems(name, value, options)).toEqual([]);
}

/** Returns the current term, or undefined if it has no leader. */
async function leaderTerm(): Promise<number | undefined> {
  const { leader, term } = await client.leader();
  return leader === undefined ? undefined : term;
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
  await cli.values(['saga', 'resolve', 'order-42', 'ship', 'retry', '--note', 'the depot is open']);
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

test('a program with a worker of its own finds the ledger as it was, and keeps letters in a bucket', async () => {
  const bucket = await S3Server.start();
  const program = join(__dirname, 'team', 'one-process.mjs');
  const written = await serve([program, CONFIG, bucket.endpoint]).ready();
  await bucket.close();
  isReleased('one process', [written, [...bucket.objects.keys()]]);
  expect(written).toMatchObject({ known: { kind: 'done', outcome: { value: { shelf: 'B4' } } } });
});

test('histories of agents, breakers and leaders fold to what the client tells', async () => {
  const factsOf = (id: string): AsyncIterable<HistoryFact> => client.log(id).facts();
  const scout = new AgentProjection();
  for await (const fact of factsOf('shop.agent.scout')) scout.next(fact);
  const { decided, remembered } = await client.agent('scout');
  expect(scout.state).toMatchObject({ decided, remembered });
  const election = new ElectionProjection();
  for await (const fact of factsOf('shop.election')) election.next(fact);
  expect(election.state.term).toBe((await client.leader()).term);
  const breaker = new BreakerProjection();
  const { workflow, kind } = await client.breaker('harbour/phone');
  for await (const fact of factsOf(workflow)) breaker.next(fact);
  expect(breaker.keyed?.state.phase.kind).toBe(kind);
});

test('a client over a connection of the program sees the same, and its failures have types', async () => {
  const other = new CadreClient(await connect({ address, namespace: 'default', configured: true }), {
    cadre: 'shop',
  });
  const task = other.task('nowhere');
  expect(task).toBeInstanceOf(TaskHandle);
  const error = await task.describe().catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(CadreError);
  expect(isCadreError(error) && [error.type, fixFor(error.type)]).toEqual([
    'TaskNotFound',
    FAILURES.TaskNotFound.fix,
  ]);
  await other.close();
});

test('an isolated breaker stays so, and what waits for it goes on after its release', async () => {
  expect(await client.breaker('harbour/phone')).toMatchObject({ kind: 'isolated' });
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

describe('commands', () => {
  const plan = (steps: readonly object[]): string => JSON.stringify({ steps });
  const look = { id: 'look', agent: 'scout', instruction: 'look', input: { facts: ['it rains'] } };

  /** Runs a command with `--json`, and compares what it writes with what it wrote. */
  const check = async (name: string, args: readonly string[], options: CheckOptions = {}): Promise<void> => {
    isReleased(name, await cli.values(args, options), options);
  };

  /** Checks a command that reports the leader. Runs it again only if the leader's term has ended meanwhile. */
  const checkWithLeader = async (name: string, args: () => readonly string[], options: CheckOptions = {}) => {
    let values: unknown[] = [];
    await until(async () => {
      const term = await leaderTerm();
      if (term === undefined) return false;
      values = await cli.values(args(), options);
      return (await leaderTerm()) === term;
    });
    isReleased(name, values, { live: true });
  };

  beforeAll(() => {
    writeFileSync(file('look.json'), plan([look]));
    const pay = { id: 'pay', agent: 'payment', instruction: 'pay', input: { order: '9' } };
    writeFileSync(file('pay.json'), plan([pay]));
    writeFileSync(file('two.json'), plan([pay, { ...pay, id: 'again', needs: ['pay'] }]));
    writeFileSync(
      file('paid.json'),
      plan([{ id: 'do', agent: 'refunds', instruction: 'do it', input: { order: '7', amount: 5 } }]),
    );
    mkdirSync(file('notes'));
    writeFileSync(file('notes/ferry.md'), '# Ferry\n\nThe ferry leaves its berth at nine in the morning.\n');
    writeFileSync(
      file('saga.json'),
      JSON.stringify({ name: 'book', steps: [{ id: 'room', agent: 'hotel', input: { city: 'Rome' } }] }),
    );
    writeFileSync(file('wrong.yaml'), 'steps:\n  - id: a\n    agent: 5\n');
  });

  test('run', async () => {
    await check('run --plan', [
      'run',
      'look',
      '--plan',
      'look.json',
      '--id',
      'look',
      '--budget',
      'tokens=1000,steps=5',
      '--no-worker',
    ]);
    const report = [
      'run',
      'When does the ferry leave?',
      '--docs',
      'notes',
      '--id',
      'ferry',
      '--reports',
      'out',
    ];
    await check('run --docs', report);
    expect(readFileSync(file('out/ferry.md'), 'utf8')).toContain('nine in the morning');
    const followed = await cli.values(['run', 'book', '--plan', 'pay.json', '--id', 'followed', '--follow']);
    isReleased('run --follow', followed.at(-1));
    await check('run --detach', ['run', 'pay back', '--plan', 'paid.json', '--id', 'paid', '--detach']);
  });

  test('looking at a task', async () => {
    await check('list', ['list', '--limit', '1'], { live: true });
    await check('list --needs-attention', ['list', '--needs-attention'], { live: true });
    await check('show', ['show', 'look']);
    await check('show --step', ['show', 'look', '--step', 'look']);
    await check('show --events', ['show', 'look', '--events']);
    await check('log', [
      'log',
      'look',
      '--follow',
      '--agent',
      'scout',
      '--type',
      'stepCompleted',
      '--step',
      'look',
    ]);
    await check('log --tree', ['log', 'look', '--tree']);
    await check('state', ['state', 'look', '--at', '3']);
    await checkWithLeader('state --fleet', () => ['state', '--fleet', '--at', new Date().toISOString()]);
    await check('diff', ['diff', 'look', '3', 'last']);
    await check('diff of two', ['diff', 'look', 'followed']);
    await check('why', ['why', 'look', 'look']);
    await check('cost', ['cost', 'refund-42']);
    await check('cost --by', ['cost', '--by', 'model', '--since', '1h'], { live: true });
    await check('budget', ['budget', 'refund-42']);
    await check('budgets', ['budget'], { live: true });
    expect((await client.task('look').describe()).state.phase.kind).toBe('completed');
  });

  test('export, verify and fork', async () => {
    const { stdout, stderr } = await cli.run(['export', 'look', '--json']);
    writeFileSync(file('export.json'), stdout);
    const [, head = ''] = /head ([0-9a-f]{64})/.exec(stderr) ?? [];
    const verified = await cli.run(['verify', file('export.json'), '--head', head, '--json'], { bare: true });
    expect(verified.code).toBe(0);
    isReleased('verify', JSON.parse(verified.stdout));
    await check('fork', [
      'fork',
      'look',
      '--at',
      '3',
      '--set',
      'goal=again',
      '--agent',
      'look=scout',
      '--no-worker',
    ]);
    await check('fork --detach', ['fork', 'export.json', '--at', '3', '--detach']);
    const followed = await cli.values(['fork', file('files/scouting.json'), '--at', '3', '--follow']);
    isReleased('fork --follow', followed.at(-1));
  });

  test('inbox, resume and cancel', async () => {
    for (const id of ['two', 'three']) {
      const [refused] = await cli.values(
        ['run', 'two', '--plan', 'two.json', '--id', id, '--budget', 'steps=1'],
        { code: 1 },
      );
      expect(refused).toMatchObject({ error: { type: 'BudgetReached' } });
    }
    const resumed = await cli.values([
      'resume',
      'two',
      '--budget',
      'steps=5',
      '--follow',
      '--no-worker',
      '--reports',
      'out',
    ]);
    isReleased('resume', resumed.at(-1));
    await check('resume --detach', ['resume', 'three', '--budget', 'steps=5', '--detach']);
    await until(async () => (await client.inbox()).length > 0);
    await check('inbox', ['inbox'], { live: true });
    await check('cancel', ['cancel', 'paid']);
    const error = await client
      .task('paid')
      .result()
      .catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(TaskFailedError);
    expect(error).toMatchObject({ type: 'Cancelled' });
  });

  test('sagas', async () => {
    await check('saga check', ['saga', 'check', join(__dirname, 'team', 'order.yaml')]);
    await check('saga check of a wrong one', ['saga', 'check', 'wrong.yaml'], { code: 2 });
    await check('saga run', ['saga', 'run', 'saga.json', '--id', 'rome', '--no-worker']);
    await check('saga run --detach', ['saga', 'run', 'saga.json', '--id', 'rome-2', '--detach']);
    const followed = await cli.values(['saga', 'run', 'saga.json', '--id', 'rome-3', '--follow']);
    isReleased('saga run --follow', followed.at(-1));
    await check('saga show', ['saga', 'show', 'order-42']);
    const asks = { id: 'pay', agent: 'refunds', input: { order: '8', amount: 5 } };
    const room = { id: 'room', agent: 'hotel', input: { city: 'Bari' } };
    const cut = await client.startSaga({ name: 'cut off', steps: [room, asks] }, { id: 'cut' });
    await until(async () => (await cut.describe()).state.steps['pay']?.kind === 'asking');
    await client.temporal.workflow.getHandle('cut').terminate();
    const undone = await cli.values(['saga', 'resume', 'cut', '--follow', '--no-worker']);
    isReleased('saga resume', undone.at(-1));
    await check('saga resume --detach', ['saga', 'resume', 'cut', '--detach']);
    expect(effects()).toContain('give back room 7');
    await check('saga sweep', ['saga', 'sweep'], { live: true });
  });

  test('leader, agents and knowledge', async () => {
    await checkWithLeader('leader', () => ['leader']);
    await check('leader resign', ['leader', 'resign'], { live: true });
    await checkWithLeader('leader --watch', () => ['leader', '--watch'], { interrupted: true });
    await check('agents', ['agents'], { live: true });
    await check('agent', ['agent', 'scout'], { live: true });
    await check('agent decisions', ['agent', 'scout', 'decisions', '--since', '1h'], { live: true });
    await check('knowledge', ['knowledge', 'scout', '--all'], { live: true });
    await check('knowledge --agent', ['knowledge', '--agent', 'scout'], { live: true });
    await until(async () => (await client.checkKnowledge()).agree);
    await check('knowledge --check', ['knowledge', '--check'], { live: true });
    await check('knowledge --watch', ['knowledge', '--watch'], { interrupted: true, live: true });
    await check('knowledge watch', ['knowledge', 'watch', 'scout'], { interrupted: true, live: true });
    expect((await client.agents()).map(({ agent }) => agent)).toContain('scout');
  });

  test('breakers, status and what a cadre needs', async () => {
    await check('breaker trip', ['breaker', 'harbour/phone', 'trip', '--note', 'it rings'], { live: true });
    await check('breaker', ['breaker', 'harbour/phone'], { live: true });
    await check('breakers', ['breakers'], { live: true });
    await check('breakers --watch', ['breakers', '--watch'], { interrupted: true, live: true });
    await check('breaker reset', ['breaker', 'harbour/phone', 'reset'], { live: true });
    await checkWithLeader('status', () => ['status']);
    await checkWithLeader('status --watch', () => ['status', '--watch'], { interrupted: true });
    await check('doctor', ['doctor'], { live: true });
    await check('server --fetch', ['server', '--fetch'], { live: true });
    expect((await client.breaker('harbour/phone')).kind).toBe('closed');
  });

  test('each command and option of the release was used', async () => {
    expect((await cli.run(['--version'], { bare: true })).stdout).toMatch(/^\d+\.\d+\.\d+/);
    const used = [...cli.used, ...serving.map(({ args }) => args.slice(1))];
    const unused = Object.entries(commands).flatMap(([command, flags]) => {
      const lines = used.filter((args) => command === '' || `${args.join(' ')} `.startsWith(`${command} `));
      return flags
        .filter((flag) => !lines.some((args) => args.includes(flag)))
        .map((flag) => `${command} ${flag}`);
    });
    expect(unused).toEqual([]);
  });
});

/** `live`: what a command tells depends on what else runs. */
interface CheckOptions {
  readonly code?: number;
  readonly interrupted?: boolean;
  readonly live?: boolean;
}
