// A confirmed note survives a continue-as-new, a resume, an absent server and a killed worker.
import { join } from 'node:path';
import { NativeConnection } from '@temporalio/worker';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { step } from '../../support/agents';
import { ROOT } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { Gates } from '../../support/gates';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { TcpProxy } from '../../support/tcp-proxy';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { TEAM, acting, fail, hang, posting, readValues, running, worker } from './team';

const SERVED = { agents: TEAM.agents, tasks: TEAM.tasks };

describe('in this process', () => {
  let cadre: ServerCadre;
  beforeAll(async () => {
    const settings = [{ key: 'limit.historyCount.suggestContinueAsNew', value: 40 }];
    cadre = await startServerCadre(TEAM.agents, { tasks: TEAM.tasks, settings });
  });
  afterAll(() => cadre.close());

  test.concurrent('notes, withdrawals and recorded reads survive a continue-as-new', async () => {
    const failing = posting('withdrawn', fail);
    const posts = [1, 2, 3, 4].map((note) => posting(note));
    const caller = posting('caller', async (context) => {
      const before = await readValues(context);
      await context.call(worker, failing).catch(() => null);
      for (const post of posts) await context.call(worker, post);
      return { before, after: await readValues(context) };
    });
    const { client } = cadre;
    const task = await client.start(
      'main',
      running(({ call }) => call(worker, caller)),
    );
    expect(await task.result()).toEqual({ before: ['caller'], after: ['caller', 1, 2, 3, 4] });
    const { runId, raw } = await client.temporal.workflow.getHandle(task.id).describe();
    expect(raw.workflowExecutionInfo?.firstRunId).not.toBe(runId);
    expect((await task.describe()).state.board).toHaveLength(6);
  });

  test.concurrent('a stop by the budget withdraws nothing, and the resumed steps repeat their reads', async () => {
    const gates = new Gates();
    let runs = 0;
    const stopped = acting(async (context) => {
      await context.once('post', () => context.board.post('cancelled by the stop'));
      gates.open('posted');
      return (runs += 1) === 1 ? hang(context) : null;
    });
    const payer = acting(async (context) => {
      await gates.pass('posted');
      const before = await readValues(context);
      await context.once('post', () => context.board.post('over the budget'));
      const reserves = { tokens: 1, microUsd: 1, calls: 2 };
      await context.calls.run({
        kind: 'model',
        name: 'test/model',
        request: {},
        reserves,
        run: async () => 1,
      });
      return { before, after: await readValues(context) };
    });
    const steps = [step('stopped', 'worker', { input: stopped }), step('payer', 'worker', { input: payer })];
    const task = await cadre.client.start({ goal: 'Pay', plan: { steps }, budget: { calls: 1 } });
    await expect(task.result()).rejects.toMatchObject({ type: 'BudgetReached' });
    const resumed = await task.resume({ budget: { calls: 5 } });
    expect(await resumed.result()).toMatchObject({
      payer: { before: ['cancelled by the stop'], after: ['cancelled by the stop', 'over the budget'] },
    });
  });

  test.concurrent('notes survive the resume of a terminated task', async () => {
    const gates = new Gates();
    let runs = 0;
    const last = acting(async (context) => {
      const before = await readValues(context);
      if ((runs += 1) > 1) return { before, after: await readValues(context) };
      await context.board.post('last');
      gates.open('posted');
      return hang(context);
    });
    const policy = { startToClose: 5000, heartbeatTimeout: 2000 };
    const steps = [
      { id: 'pivot', agent: 'worker', kind: 'pivot', input: posting('pivot') },
      { id: 'last', agent: 'worker', kind: 'retryable', input: last, policy },
    ] as const;
    const { client } = cadre;
    const task = await client.startSaga({ name: 'terminated', steps });
    await gates.pass('posted');
    await client.temporal.workflow.getHandle(task.id).terminate();
    const resumed = await client.resumeSaga(task.id);
    expect(await resumed.result()).toMatchObject({ last: { before: ['pivot'], after: ['pivot', 'last'] } });
  });

  test('a post waits for a server that is away', async () => {
    const proxy = await TcpProxy.listen(cadre.server.address);
    const connection = await NativeConnection.connect({ address: proxy.address });
    const { artifacts, temporal } = cadre.client;
    const service = connection.workflowService;
    const away = await CadreWorker.create({ ...SERVED, cadre: 'away', connection, artifacts });
    const send = service.signalWorkflowExecution.bind(service);
    // The connection returns when the signal has failed, after the SDK's own retries.
    const cutAndSend = (request: object): Promise<never> => {
      proxy.set('cut');
      return send(request).finally(() => proxy.set('pass')) as Promise<never>;
    };
    const work = acting(async (context) => {
      jest.spyOn(service, 'signalWorkflowExecution').mockImplementationOnce(cutAndSend);
      await context.board.post('patient');
      return { notes: await readValues(context), attempt: context.attempt };
    });
    const client = new CadreClient(temporal, { cadre: 'away', artifacts });
    const policy = { heartbeatTimeout: 60_000 };
    const input = running(({ call }) => call(worker, work, { policy }));
    const result = await away.runUntil(async () => (await client.start('main', input)).result());
    await connection.close();
    await proxy.close();
    expect(result).toEqual({ notes: ['patient'], attempt: 1 });
  });

  test.concurrent('a step can post while its only worker stops', async () => {
    const { artifacts, temporal } = cadre.client;
    const options = { ...SERVED, cadre: 'stopping', connection: cadre.connection, artifacts };
    const stopping = await CadreWorker.create({ ...options, shutdownGrace: 20_000 });
    let outcome: unknown;
    const work = acting(async ({ board, once }) => {
      outcome = await once('effect', async () => {
        stopping.shutdown();
        // The worker may still answer the first queries.
        for (const note of [1, 2, 3]) await board.post(note);
        return 'posted';
      }).catch(String);
    });
    await new CadreClient(temporal, { cadre: 'stopping', artifacts }).start('planned', work);
    await stopping.run();
    expect(outcome).toBe('posted');
  });
});

const DYING_TEAM = `
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const { defineAgent, defineTask, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const dying = defineAgent({
  name: 'dying',
  description: 'Kills its worker after a post',
  input: z.null(),
  output: z.unknown(),
  policy: { heartbeatTimeout: 3000, retry: { initialInterval: 1 } },
  async act(_input, { board }) {
    const read = async () => (await board.read()).map(({ value }) => value);
    await board.post('repeated');
    const before = await read();
    if (process.env.DIES) await board.post('last words').then(() => process.kill(process.pid, 'SIGKILL'));
    return { before, after: await read() };
  },
});
const die = defineTask({ name: 'die', description: 'Dies', input: z.null(), run: (_input, { call }) => call(dying, null) });
module.exports = defineTeam({ agents: [dying], tasks: [die] });
`;

test('a note survives the kill of the worker that has confirmed it', async () => {
  const cli = await CliStage.start();
  try {
    cli.folder.write('cadre.config.js', DYING_TEAM);
    const task = await (await cli.client()).start('die', null);
    expect(await cli.start(['worker'], { DIES: '1' }).ended).toMatchObject({ signal: 'SIGKILL' });
    await cli.worker();
    expect(await task.result()).toEqual({ before: ['repeated'], after: ['repeated', 'last words'] });
    const types: string[] = [];
    for await (const { type } of task.events()) if (type.startsWith('note')) types.push(type);
    expect(types).toEqual(['notePosted', 'notePosted']);
  } finally {
    await cli.close();
  }
});
