// Behaviour that matters on Temporal Cloud. All connections go to a local server.
import { msToTs } from '@temporalio/common/lib/time';
import { defineTeam } from '../../../src';
import { TemporalBudgets } from '../../../src/client/budget/budgets';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { connect } from '../../../src/client/connection/connection';
import { NOTHING_SPENT } from '../../../src/core/budget/account';
import { budgetId } from '../../../src/core/naming/names';
import { TeamApi } from '../../../src/features/workbench/server/team-api';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import type { CadreWorkerOptions } from '../../../src/workers/worker-options';
import { accountQuery } from '../../../src/workflows/messages';
import { agent, step } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const agents = [agent('echo', () => 'done', { policy: { breaker: { key: 'provider' } } })];
const input = { goal: 'a goal', plan: { steps: [step('a', 'echo')] } };

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre(agents);
});
afterEach(() => jest.restoreAllMocks());
afterAll(() => cadre.close());

function createWorker(
  env: Record<string, string>,
  options: Partial<CadreWorkerOptions>,
): Promise<CadreWorker> {
  jest.replaceProperty(process, 'env', { ...process.env, ...env });
  return CadreWorker.create({
    connection: cadre.connection,
    artifacts: cadre.client.artifacts,
    agents: defineTeam({ agents }).agents,
    leadership: 'elected',
    ...options,
  });
}

test('a worker in your own process uses the configured namespace', async () => {
  const namespace = 'shop.account';
  const temporal = await connect({ address: cadre.server.address, namespace, configured: true });
  await temporal.workflowService.registerNamespace({
    namespace,
    workflowExecutionRetentionPeriod: msToTs('1 day'),
  });
  await until(() =>
    temporal.workflow.count().then(
      () => true,
      () => false,
    ),
  );
  const worker = await createWorker({ TEMPORAL_NAMESPACE: namespace }, { leadership: 'server' });
  const client = new CadreClient(temporal, { artifacts: cadre.client.artifacts });
  expect(await worker.runUntil(async () => (await client.start(input)).result())).toEqual({ a: 'done' });
  await temporal.connection.close();
});

test.each<[string, Partial<CadreWorkerOptions>, string[]]>([
  ['a.b.tmprl.cloud:7233', {}, ['$48']],
  ['a.b.api.temporal.io:7233', { lease: 1500 }, ['$432']],
  ['a.b.tmprl.cloud:7233', { leadership: 'server' }, []],
  ['a.b.tmprl.cloud:7233', { roles: ['agents'] }, []],
  ['localhost:7233', {}, []],
])('a worker for %s with %j warns of the prices %j', async (address, options, prices) => {
  const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  // The worker only reads this address. It uses the open connection to the local server.
  const worker = await createWorker(
    { TEMPORAL_ADDRESS: address },
    { cadre: 'priced', roles: ['leader'], ...options },
  );
  await worker.runUntil(() => Promise.resolve());
  expect(warn.mock.calls.map(([message]) => /\$\d+/.exec(String(message))?.[0])).toEqual(prices);
});

test('the page and the list of budgets send no query and no update', async () => {
  const { client } = cadre;
  for (const id of ['older', 'newer'])
    await (await client.start(input, { id, budget: { steps: 5 } })).result();
  const { state } = await client.breakers.operate('provider', 'trip');
  const api = new TeamApi(client, {
    info: { version: '0', user: 'anna' },
    checkGoal: () => Promise.resolve(),
    tasks: [],
    webUi: () => undefined,
  });
  const calls = (['queryWorkflow', 'updateWorkflowExecution', 'executeMultiOperation'] as const).map((name) =>
    jest.spyOn(client.temporal.workflowService, name),
  );
  await until(
    async () => (await client.budgets.list()).filter(({ task }) => task?.running === false).length === 2,
  );
  await until(async () => (await api.breakers()).length === 1);
  expect(await api.breakers()).toMatchObject([{ kind: 'open', state }]);
  expect(await api.budgets({ tasks: 1 })).toMatchObject([
    { task: { id: 'newer' }, state: { limits: { steps: 5 } } },
  ]);
  await Promise.all([
    api.status(),
    api.leader(),
    api.agents(),
    api.knowledge(),
    api.inbox({}),
    api.waiting(),
  ]);
  await Promise.all([api.cost({ by: 'model' }), api.tasks({ limit: 10 }), api.task({ id: 'newer' })]);
  for (const call of calls) expect(call).not.toHaveBeenCalled();
});

test.each(['agent.echo', 'task.0123456789abcdef'])(
  'the history of the account %s gives the state of its workflow',
  async (account) => {
    // Enough for the account to continue as new.
    const turns = 50;
    const { temporal } = cadre.client;
    const budgets = new TemporalBudgets(temporal, 'cadre', cadre.client.artifacts);
    const amount = { ...NOTHING_SPENT, tokens: 10 };
    for (let turn = 1; turn <= turns; turn += 1) {
      const sent = ['a', 'b', 'c'].map((worker) => {
        const operations = [
          { do: 'settle', id: `${worker}${turn - 1}`, amount },
          { do: 'reserve', id: `${worker}${turn}`, amount },
        ] as const;
        return budgets.exchange(account, {
          worker,
          turn,
          limits: { tokens: 20 * turns },
          revision: 0,
          operations,
        });
      });
      await Promise.all(sent);
    }
    const handle = temporal.workflow.getHandle(budgetId('cadre', account));
    const state = await budgets.state(account);
    expect(state.refused).toBeGreaterThan(0);
    expect(state).toEqual(await handle.query(accountQuery.name));
    await handle.terminate();
    expect(await budgets.read(account)).toMatchObject({ running: false, rows: [] });
  },
  120_000,
);
