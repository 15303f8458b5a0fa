// Continues the stored data of the release with today's worker and today's `lambdaWorker`.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BatchHandle, type RowResult } from 'cadre/client';
import { S3Ledger, openLedger } from 'cadre/worker';
import { jsonLines, until } from '../../support/cli';
import { TemporaryFolder } from '../../support/temporary-folder';
import { approve, collect } from '../client-steps';
import { Commands } from '../commands';
import { Results } from '../results';
import { cleanEnvironment } from '../serving';
import { WAITING_ROWS, guestOf, halfDoneBatch, rowsOf } from './inputs';
import { CONFIG, Installation } from './installation';

const REFUNDED = { decision: 'refunded' };
const folder = new TemporaryFolder();
const site = new Installation(folder.path);
const results = new Results(join(__dirname, 'server-results.json'));
let cli: Commands;

beforeAll(async () => {
  execFileSync('tar', ['-xzf', join(__dirname, 'stored.tar.gz'), '-C', folder.path]);
  await site.startServers();
  site.loadBucket();
  cli = new Commands(folder.path, { ...cleanEnvironment(), ...site.variables }, ['--config', CONFIG]);
  await site.startWorkers();
});

afterAll(async () => {
  results.close();
  await cli?.close();
  await site.close();
  folder.remove();
});

describe('stored tasks', () => {
  test.each([
    ['a typed task', 'hotel', 'typed-model'],
    ['a task in workflow code', 'hotel', 'code-model'],
    ['a task in a function', 'annex', 'function-model'],
  ] as const)('the interrupted model agent of %s pays only for its last call', async (_, team, id) => {
    expect(await site[team].task(id).result()).toEqual(REFUNDED);
    expect(paidTurns(id)).toEqual([3]);
    expect(site.effects(id)).toEqual(['write', 'find', 'refund', 'hang']);
  });

  test("one answer to a tool's question causes one refund and one model call", async () => {
    await approve(site.hotel, 'typed-question', 'clerk');
    expect(await site.hotel.task('typed-question').result()).toEqual(REFUNDED);
    expect(paidTurns('typed-question')).toEqual([3]);
    expect(site.effects('typed-question')).toEqual(['write', 'find', 'refund']);
  });

  test('typed tasks that wait for a person continue after the answer', async () => {
    await approve(site.hotel, 'typed-approval', 'send');
    await approve(site.hotel, 'survey', 'person');
    expect(await site.hotel.task('typed-approval').result()).toBe('send typed-approval');
    expect(await site.hotel.task('survey').result()).toMatchObject({ answer: 'yes', by: 'mara' });
    expect(site.effects('typed-approval')).toEqual(['write', 'send']);
  });
});

describe.each([
  ['running', 'hotel'],
  ['cancelled', 'hotel'],
  ['bucket', 'annex'],
] as const)('the half-done batch "%s"', (id, team) => {
  let rows: RowResult[];
  const row = (kind: string): RowResult | undefined => rows.find((one) => one.id === kind);
  const effects = (kind: string): string[] => site.effects(`${id}-${kind}`);

  beforeAll(async () => {
    const batch = await site[team].batch(halfDoneBatch(id));
    for (const [number, step] of WAITING_ROWS) await approve(site[team], `${id}.row-${number}`, step);
    rows = await collect(batch);
  });

  test('returns each row once', () => {
    const numbers = rows.map((one) => one.row).sort((a, b) => a - b);
    expect(numbers).toEqual(Array.from({ length: 507 }, (_, index) => index + 1));
  });

  test.each(['3', '500', 'early-approval', 'done', 'approval', 'new'])(
    'runs each step of row "%s" once',
    (kind) => {
      expect(row(kind)).toMatchObject({ kind: 'completed', output: `send ${id}-${kind}` });
      expect(effects(kind)).toEqual(['write', 'send']);
    },
  );

  test('does not repeat the effect of an interrupted step', () => {
    expect(row('half')).toMatchObject({ kind: 'completed', output: `send ${id}-half` });
    expect(effects('half')).toEqual(['write', 'send', 'hang']);
  });

  test.each(['model', 'question'])('pays only for the last model call of row "%s"', (kind) => {
    expect(row(kind)).toMatchObject({ kind: 'completed', output: REFUNDED });
    expect(paidTurns(`${id}-${kind}`)).toEqual([3]);
    expect(effects(kind).filter((name) => name !== 'hang')).toEqual(['write', 'find', 'refund']);
  });

  test('counts the recorded calls in the cost of a row', () => {
    expect(row('model')?.usage).toMatchObject([{ calls: 3, unseen: 0 }]);
  });

  test('does not run failed rows again', () => {
    expect(row('early-failed')).toMatchObject({ kind: 'failed', failure: { type: 'NoAddress' } });
    expect([effects('early-failed'), effects('failed')]).toEqual([['write'], ['write']]);
  });

  // The release reports this row as completed, with the result null.
  test('reports the failed row of its journal as failed', () => {
    expect(row('failed')).toMatchObject({ kind: 'failed', failure: { type: 'NoAddress' } });
  });
});

// In the release, the row's workflow continues as new forever.
test('a looping row ends and releases its room', async () => {
  const workflow = site.hotel.temporal.workflow.getHandle('looping.row-1');
  const runs = new Set<string>();
  await until(async () => {
    const { runId, status } = await workflow.describe();
    expect(runs.add(runId).size).toBeLessThan(4);
    return !['RUNNING', 'CONTINUED_AS_NEW'].includes(status.name);
  });
  expect(site.effects('looping')).toEqual(['book', 'decline', 'release']);
  const batch = await site.hotel.batch({ id: 'looping', task: 'booking', rows: [{ guest: 'looping' }] });
  expect(await collect(batch)).toMatchObject([
    { kind: 'failed', failure: { message: expect.stringContaining('declined') } },
  ]);
});

test('a batch that reached its budget continues with a larger one, and pays only for the last call', async () => {
  const rows = rowsOf('budget', ['refund']);
  const batch = await site.hotel.batch({ id: 'budget', task: 'letter', rows, budget: { calls: 3 } });
  expect(await collect(batch)).toMatchObject([{ kind: 'completed', output: REFUNDED }]);
  expect(paidTurns('budget-refund')).toEqual([3]);
  expect(site.effects('budget-refund')).toEqual(['write', 'find', 'refund']);
});

test('a finished batch can be read, and --retry-failed runs only its failed step', async () => {
  const batch = await site.hotel.openBatch('finished');
  expect(batch).toBeInstanceOf(BatchHandle);
  isReleased('finished batch', [await batch?.status(), await batch?.failed(), await batch?.row(2)]);
  isReleased('show BATCH', await cli.values(['show', 'finished']));
  isReleased('show ROW', await cli.values(['show', 'finished.row-1']));
  const command = [
    'batch',
    'finished.csv',
    '--task',
    'letter',
    '--id',
    'finished',
    '--out',
    'out.jsonl',
    '--no-worker',
  ];
  const written = (): unknown => jsonLines(readFileSync(site.file('out.jsonl'), 'utf8'));
  isReleased('batch', [await cli.values(command, { code: 1 }), written()]);
  const retry = ['--retry-failed', '--at-once', '5', '--budget', 'calls=5'];
  isReleased('batch --retry-failed', [await cli.values([...command, ...retry]), written()]);
  expect(site.effects('finished-done')).toEqual(['write', 'send']);
  expect(site.effects('finished-failed')).toEqual(['write', 'send']);
});

test('the ledger in the bucket keeps the state of each effect', async () => {
  const ledger = openLedger(site.bucketVariables);
  expect(ledger).toBeInstanceOf(S3Ledger);
  for (const action of ['begun', 'settled', 'withdrawn', 'undone']) {
    const intent = { id: 'second', resolutions: 0, attemptAt: 2 };
    isReleased(`ledger: ${action}`, await ledger.begin({ action, agent: 'pay', name: 'charge' }, intent));
  }
});

test('cadre show lists the recorded calls of a stored step', async () => {
  // The ids of the replies depend on the order of all calls, so only types are compared.
  const calls = await cli.values(['show', 'typed-model', '--step', 'clerk', '--calls']);
  expect(results.problems('show --calls', calls, { live: true })).toEqual([]);
});

test('an invocation of the function ends when it is idle', async () => {
  await until(() => site.invocations.length > 0);
  expect(site.invocations[0]).toMatchObject({
    ended: 'idle',
    ready: expect.any(Number),
    duration: expect.any(Number),
  });
});

function isReleased(name: string, value: unknown): void {
  expect(results.problems(name, value)).toEqual([]);
}

/** Returns the turns of a conversation that today's code requested from the model. */
function paidTurns(guest: string): number[] {
  return site.model.calls.flatMap(({ request }) => (guestOf(request) === guest ? [request.turn] : []));
}
