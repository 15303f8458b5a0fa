// Since SDK 1.29, a cancelled activity aborts every request that was started in it on its worker's connection.
import { once } from 'node:events';
import { getClient } from '@temporalio/activity';
import { Client, isGrpcCancelledError } from '@temporalio/client';
import { NativeConnection } from '@temporalio/worker';
import type { AgentContext } from '../../src/activities/agent-context';
import { CadreClient } from '../../src/assembly/cadre-client';
import { CadreWorker } from '../../src/assembly/cadre-worker';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { connect } from '../../src/client/connection/connection';
import { DEFAULT_LEASE } from '../../src/core/election/election';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { MemoryLedger } from '../../src/storage/ledger/memory-ledger';
import { installRuntime } from '../../src/workers/runtime';
import { agent, step } from '../support/agents';
import { until } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

/** The SDK cancels an activity 5 s after its heartbeat timeout. A leader sends no heartbeats through the SDK. */
const SDK_TIMEOUT = DEFAULT_LEASE + 5000;
const USAGE = {
  model: 'scripted/model',
  tokens: 10,
  microUsd: 0,
  calls: 1,
  inputTokens: 10,
  cachedTokens: 0,
  outputTokens: 0,
  unseen: 0,
};

const folder = new TemporaryFolder();
const cleanUps: (() => Promise<void>)[] = [];
let server: DevServer;
let temporal: Client;

beforeAll(async () => {
  installRuntime('ERROR');
  server = await startDevServer();
  temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
});

afterAll(async () => {
  await Promise.all(cleanUps.map((cleanUp) => cleanUp()));
  await temporal.connection.close();
  await server.stop();
  folder.remove();
});

interface Team {
  /** Starts a task whose step makes one paid call, which runs `work`. */
  readonly start: (work: (context: AgentContext) => Promise<unknown>) => Promise<TaskHandle>;
  /** Returns the age in ms of the worker's current term, or 0 if it does not lead. */
  readonly termAge: () => number;
}

async function startTeam(cadre: string, hasClient: boolean): Promise<Team> {
  const works: ((context: AgentContext) => Promise<unknown>)[] = [];
  let leadsSince: number | undefined;
  const caller = agent('caller', (index, context) =>
    context.calls.run({
      kind: 'model',
      name: USAGE.model,
      request: { index },
      reserves: { tokens: 100, microUsd: 0, calls: 1 },
      run: async () => works[index as number]?.(context),
      usageOf: () => USAGE,
    }),
  );
  const connection = await NativeConnection.connect({ address: server.address });
  const artifacts = new FileArtifactStore(folder.path);
  const worker = await CadreWorker.create({
    cadre,
    connection,
    ...(hasClient ? { client: new Client({ connection }) } : {}),
    agents: [caller],
    artifacts,
    ledger: new MemoryLedger(),
    budget: { calls: 1000 },
    shutdownGrace: 1000,
    onTerm: (_term, leads) => void (leadsSince = leads ? Date.now() : undefined),
  });
  const running = worker.run();
  cleanUps.push(async () => {
    worker.shutdown();
    await running;
    await connection.close();
  });
  const client = new CadreClient(temporal, { cadre, artifacts });
  const start: Team['start'] = (work) => {
    const steps = [step('call', 'caller', { input: works.push(work) - 1 })];
    return client.start({ goal: 'call', plan: { steps } });
  };
  return { start, termAge: () => Date.now() - (leadsSince ?? Date.now()) };
}

test.concurrent.each([
  ['without a client', false],
  ['with a client on its connection', true],
])('a worker %s charges its budget after a cancelled step', async (_name, hasClient) => {
  const team = await startTeam(`budget-${hasClient}`, hasClient);
  const called = Promise.withResolvers<void>();
  const cancelled = await team.start(async ({ signal }) => {
    called.resolve();
    await once(signal, 'abort');
    signal.throwIfAborted();
  });
  await called.promise;
  await cancelled.cancel();
  await expect(cancelled.result()).rejects.toMatchObject({ type: 'Cancelled' });

  let isAdmitted = false;
  const next = await team.start(async () => (isAdmitted = true));
  await until(() => isAdmitted);
  expect(await next.result()).toEqual({ call: true });
});

test.concurrent("a leader renews its lease after the SDK has cancelled the term's activity", async () => {
  const { termAge } = await startTeam('leader', false);
  // A busy machine can cost a term, so any term may prove it.
  await expect(until(() => termAge() > SDK_TIMEOUT + DEFAULT_LEASE + 1000)).resolves.toBeUndefined();
});

test.concurrent("a cancellation still aborts the requests of the SDK's activity client", async () => {
  const team = await startTeam('activity-client', false);
  const called = Promise.withResolvers<void>();
  const refusal = Promise.withResolvers<unknown>();
  const task = await team.start(async ({ signal }) => {
    const { workflowService } = getClient();
    await workflowService.getSystemInfo({});
    called.resolve();
    await once(signal, 'abort');
    await workflowService.getSystemInfo({}).then(refusal.resolve, refusal.resolve);
  });
  await called.promise;
  await task.cancel();
  expect(isGrpcCancelledError(await refusal.promise)).toBe(true);
});
