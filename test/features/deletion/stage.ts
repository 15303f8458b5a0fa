/** A real server and a worker whose agents leave all kinds of data. */
import { ApplicationFailure } from '@temporalio/common';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import type { AgentDefinition } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { step } from '../../../src/activities/tasks/step';
import { markModelAgent } from '../../../src/activities/definition/model-agent-mark';
import { person } from '../../../src/activities/questions/person';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { connect } from '../../../src/client/connection/connection';
import { describeRun, listRuns } from '../../../src/client/workflow-runs';
import type { EffectLedger } from '../../../src/storage/ledger/effect-ledger';
import { PostgresArtifactStore } from '../../../src/storage/postgres/postgres-artifact-store';
import type { TemporalExtensions } from '../../../src/storage/temporal-extensions';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { installRuntime } from '../../../src/workers/runtime';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { startDevServer } from '../../support/dev-server';
import { Gates } from '../../support/gates';
import type { DeletingStore } from '../../../src/storage/owner-folder';

const FOLDERS = ['tasks', 'calls', 'batches', 'threads', 'turns', 'steering', 'answers', 'hooks', 'streams'];

export type Stage = Awaited<ReturnType<typeof startStage>>;

/** `isDefault`: true for a server with the default delay of deletions. */
export async function startStage(
  artifacts: DeletingStore,
  ledger: EffectLedger,
  { isDefault = false, ...extensions }: TemporalExtensions & { isDefault?: boolean } = {},
) {
  installRuntime('ERROR');
  // A server with default settings removes a history only 30 s or more after its end.
  const settings = [{ key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false, why: 'speed' }];
  const defaults = [{ key: 'history.transferProcessorUpdateAckInterval', value: '30s' }];
  const server = await startDevServer({ settings: isDefault ? defaults : settings });
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  const client = new CadreClient(temporal, { artifacts, ...extensions });
  const gates = new Gates();
  const calls: unknown[] = [];
  const caller = agent('caller', async (input, context) => {
    const run = async (): Promise<number> => calls.push(input);
    await context.calls.run({ kind: 'tool', name: 'look', request: { input }, run });
    await context.once('pay', () => 'receipt');
    context.stream('text');
    if (input === 'ask') await context.ask({ name: 'city', question: 'Which city?' });
    if (input === 'held') await gates.pass(context.task);
    return input === 'large' ? 'x'.repeat(100_000) : 'done';
  });
  const booker = agent('booker', () => 'booked', { compensate: () => undefined });
  const failing = agent('failing', (input) => Promise.reject(new Error(`Failure ${calls.push(input)}`)), {
    policy: { retry: { initialInterval: '1 hour', maximumInterval: '1 hour' } },
  });
  const agents = [
    person,
    caller,
    booker,
    failing,
    markModelAgent({ ...caller, name: 'listener' }),
    agent('starter', async (input, { parent, task }) => {
      const steps = [{ id: 'one', agent: 'caller', input }] as never;
      await client.startSaga({ name: 'child', steps }, { id: `child-of-${task}`, ...(parent && { parent }) });
    }),
    agent('mapper', async (text, { parent, task }) => {
      await client.start('fan', { text }, { id: `child-of-${task}`, ...(parent && { parent }) });
    }),
  ];
  const look = defineTask({
    name: 'look',
    description: 'a task',
    input: z.object({ text: z.string() }),
    plan: ({ text }) => step(caller as AgentDefinition<unknown, unknown>, text),
  });
  const tasks = [
    look,
    defineTask({
      name: 'fan',
      description: 'a task with a map, which can be undone',
      input: z.object({ text: z.string() }),
      run: async ({ text }, { call, map }) => {
        await call(booker as AgentDefinition<unknown, unknown>, text);
        await map(look, [{ text }]);
        return 'done';
      },
    }),
    defineTask({
      name: 'book',
      description: 'a task that stops half done',
      input: z.object({ text: z.string() }),
      run: async ({ text }, { call }) => {
        await call(booker as AgentDefinition<unknown, unknown>, text);
        return call(failing as AgentDefinition<unknown, unknown>, text);
      },
    }),
  ];
  const onEnd = ({ tenant }: { tenant?: string }): void => {
    if (tenant === 'broken') throw ApplicationFailure.nonRetryable('no such mailbox');
  };
  const connection = await NativeConnection.connect({ address: server.address });
  const worker = await CadreWorker.create({
    connection,
    agents,
    tasks,
    artifacts,
    ledger,
    onEnd,
    ...extensions,
    shutdownGrace: 1000,
  });
  const running = worker.run();
  return {
    server,
    /** A client without the extensions. */
    temporal,
    client,
    gates,
    calls,
    start: (id: string, input: string, options: object = {}, name = 'caller') =>
      client.startSaga(
        { name: 'test', steps: [{ id: 'one', agent: name, input }] as never },
        { id, ...options },
      ),
    exists: async (id: string): Promise<boolean> => (await describeRun(temporal, id)) !== undefined,
    /** Waits until the server lists `ids` as ended, and no hook runs. */
    settled: (...ids: string[]): Promise<void> =>
      until(async () => {
        const runs = await listRuns(temporal, 'cadre');
        const isOpen = runs.some(
          ({ id, type, endedAt }) =>
            !endedAt && (ids.includes(id) || type === 'cadreHook' || type === 'cadreThread'),
        );
        if (isOpen || !ids.every((id) => runs.some((run) => run.id === id))) return false;
        for (const id of ids) {
          const { raw } = await client.temporal.workflow.getHandle(id).describe();
          if (!raw.workflowExecutionInfo?.closeTime) return false;
          // The list may not have the thread of a turn yet.
          const parent = raw.workflowExecutionInfo.parentExecution?.workflowId;
          if (parent && (await describeRun(temporal, parent))?.endedAt === undefined) return false;
          for (const hook of raw.pendingChildren ?? [])
            if ((await describeRun(temporal, hook.workflowId ?? ''))?.endedAt === undefined) return false;
        }
        return true;
      }, 100_000),
    async records(): Promise<string[]> {
      const names: string[] = [];
      for (const folder of FOLDERS)
        for await (const { name } of artifacts.listRecords(folder)) names.push(name);
      if (artifacts instanceof PostgresArtifactStore) {
        const { database } = artifacts;
        const sql = `SELECT name FROM ${database.schema}.streams`;
        for (const { name } of await database.query<{ name: string }>('ArtifactsUnavailable', sql))
          names.push(`streams/${name}`);
      }
      return names.sort();
    },
    async close(): Promise<void> {
      gates.openAll();
      worker.shutdown();
      await running;
      await connection.close();
      await client.close();
      await server.stop();
    },
  };
}
