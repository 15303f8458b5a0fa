// A stopping worker and a cancellation let no new call begin.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { temporal } from '@temporalio/proto';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import type { AgentContext } from '../../../src/activities/agent-context';
import { type AnyAgent, defineAgent } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { defineTeam } from '../../../src/activities/team/define-team';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { connect } from '../../../src/client/connection/connection';
import { openJournalOf } from '../../../src/client/task/effects';
import type { Step } from '../../../src/core/task/plan';
import { modelAgent } from '../../../src/models/model-agent';
import type { ToolContext } from '../../../src/models/tools/tool-types';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { openLedger } from '../../../src/storage/ledger/open-ledger';
import { readWrites } from '../../../src/storage/calls/read-writes';
import { installRuntime } from '../../../src/workers/runtime';
import type { CadreWorkerOptions } from '../../../src/workers/worker-options';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { Gates } from '../../support/gates';
import { longTest } from '../../support/long-test';
import { TcpProxy } from '../../support/tcp-proxy';
import { throttleId } from '../../../src/core/naming/names';

const { PENDING_ACTIVITY_STATE_CANCEL_REQUESTED } = temporal.api.enums.v1.PendingActivityState;
const ONE_ATTEMPT = { retry: { maximumAttempts: 1 } };

const model = modelOfFile();
let server: DevServer;
let proxy: TcpProxy;
let connection: NativeConnection;
let folder: string;
let artifacts: FileArtifactStore;
let ledger: ReturnType<typeof openLedger>;
let client: CadreClient;
let gates: Gates;
/** The calls in the order of their starts. */
let log: string[];
/** The calls that wait until the test opens their gates. */
let held: string[];
let stops: (() => Promise<void>)[];
let teams = 0;

beforeAll(async () => {
  installRuntime('ERROR');
  server = await startDevServer();
  proxy = await TcpProxy.listen(server.address);
  connection = await NativeConnection.connect({ address: proxy.address });
  folder = await mkdtemp(join(tmpdir(), 'cadre-call-gate-'));
  artifacts = new FileArtifactStore(join(folder, 'artifacts'));
  ledger = openLedger({ CADRE_LEDGER: join(folder, 'ledger.db') });
});

afterAll(async () => {
  await connection.close();
  await proxy.close();
  await server.stop();
  await rm(folder, { recursive: true, force: true });
});

beforeEach(async () => {
  gates = new Gates();
  log = [];
  held = [];
  stops = [];
  teams += 1;
  const connected = await connect({ address: server.address, namespace: server.namespace, configured: true });
  client = new CadreClient(connected, { artifacts, cadre: `team-${teams}` });
  model.becomes(async ({ turn }) => {
    await begin(`model ${turn}`);
    const toolCalls = ['ada', 'bob'].map((to) => ({ name: 'mail', input: { to } }));
    return turn === 1 ? { kind: 'answer', toolCalls } : 'Done.';
  });
});

afterEach(async () => {
  gates.openAll();
  proxy.set('pass');
  await Promise.all(stops.map((stop) => stop()));
  await client.temporal.connection.close();
});

async function begin(call: string): Promise<string> {
  log.push(call);
  if (held.includes(call)) await gates.pass(call);
  return 'ok';
}

const begun = (call: string) => until(() => log.includes(call));
const record = ({ calls }: AgentContext, name: string) =>
  calls.run({ kind: 'tool', name, request: null, run: () => begin(name) });

function makeMailer(tool = {}, options = {}): AnyAgent {
  const run = ({ to }: { to: string }) => begin(to);
  const mail = { description: 'Mails', input: z.object({ to: z.string() }), trusted: true, run, ...tool };
  const fields = { name: 'mailer', description: 'Mails', model: 'openai/gpt-6-luna', instructions: 'Mail.' };
  return modelAgent({ ...fields, policy: ONE_ATTEMPT, tools: { mail }, ...options });
}

function makeCoder(act: (context: AgentContext) => Promise<unknown>, options = {}): AnyAgent {
  const fields = { name: 'coder', description: 'Works', input: z.string(), output: z.unknown() };
  return defineAgent({ ...fields, policy: ONE_ATTEMPT, act: (_, context) => act(context), ...options });
}

async function thinkAndMail({ once }: AgentContext): Promise<string> {
  await begin('think');
  return once('mail', () => begin('mail'));
}

/** Starts a worker whose task `job` calls `agent`. Returns the function that stops it. */
async function startWorker(agent: AnyAgent, options: Pick<CadreWorkerOptions, 'lifetime'> = {}) {
  const job = defineTask({
    name: 'job',
    description: 'Calls the agent',
    input: z.object({ isPivot: z.boolean() }),
    run: ({ isPivot }, { call }) => call(agent, 'Go', isPivot ? { kind: 'pivot' } : {}),
  });
  const { lease: _lease, ...team } = defineTeam({ agents: [agent], tasks: [job] });
  const place = { cadre: client.cadre, connection, artifacts, ledger };
  const worker = await CadreWorker.create({ ...team, ...place, shutdownGrace: 60_000, ...options });
  const running = worker.run();
  const stop = (): Promise<void> => {
    worker.shutdown();
    return running;
  };
  stops.push(stop);
  return stop;
}

const startTask = () => client.start('job', { isPivot: false });
const startRow = (isPivot = false) => client.batch({ id: `rows-${teams}`, task: 'job', rows: [{ isPivot }] });
const workflowOf = ({ id }: { id: string }) => client.temporal.workflow.getHandle(id);
const ended = (work: { id: string }) => Promise.allSettled([workflowOf(work).result()]);

/** Stops a worker while `call` is open. */
async function stopDuring(call: string, stop: () => Promise<void>): Promise<void> {
  await begun(call);
  const stopped = stop();
  gates.open(call);
  await stopped;
}

/** Resolves when the workflow has passed its cancellation on to its activity. */
async function cancel(work: { id: string }): Promise<void> {
  await workflowOf(work).cancel();
  await until(async () => {
    const { pendingActivities } = (await workflowOf(work).describe()).raw;
    return (pendingActivities ?? []).every(({ state }) => state === PENDING_ACTIVITY_STATE_CANCEL_REQUESTED);
  });
}

describe('a stopping worker', () => {
  test.each([
    ['a task', 'model 1', startTask, ['model 1']],
    ['a task', 'bob', startTask, ['model 1', 'ada', 'bob']],
    ['a row', 'bob', startRow, ['model 1', 'ada', 'bob']],
  ])('hands %s back after the open call "%s", without using an attempt', async (_, call, start, before) => {
    held = [call];
    const stop = await startWorker(makeMailer());
    const work = await start();
    await stopDuring(call, stop);
    expect(log).toEqual(before);

    await startWorker(makeMailer());
    await workflowOf(work).result();
    expect(log).toEqual(['model 1', 'ada', 'bob', 'model 2']);
  });

  longTest('keeps its throttles running until its agents have ended', async () => {
    held = ['think'];
    const stop = await startWorker(makeCoder(thinkAndMail, { throttle: { atOnce: 1 } }));
    await startTask();
    await begun('think');
    void stop();
    const throttle = workflowOf({ id: throttleId(client.cadre, 'coder') });
    const countUpdates = async () => {
      const { events } = await throttle.fetchHistory();
      return (events ?? []).filter((event) => event.workflowExecutionUpdateCompletedEventAttributes).length;
    };
    const beforeRenewal = await countUpdates();
    await until(async () => (await countUpdates()) > beforeRenewal);
    await stopDuring('think', stop);
    expect(log).toEqual(['think', 'mail']);
  });

  longTest('reports no failure to a breaker', async () => {
    held = ['bob'];
    const classify = jest.fn(() => 'failure' as const);
    const stop = await startWorker(makeMailer({}, { policy: { breaker: { classify } } }));
    await startTask();
    await stopDuring('bob', stop);
    expect(classify).not.toHaveBeenCalled();
  });

  test('lets an open tool make its nested calls', async () => {
    held = ['bob'];
    const run = async ({ to }: { to: string }, context: ToolContext) => {
      await begin(to);
      if (to === 'ada') return 'ok';
      await context
        .model('openai/gpt-6-luna')
        .doGenerate({ prompt: [{ role: 'user', content: [{ type: 'text', text: 'Hi' }] }] });
      return context.once('copy', () => begin('copy'));
    };
    const stop = await startWorker(makeMailer({ run }));
    await startTask();
    await stopDuring('bob', stop);
    expect(log).toEqual(['model 1', 'ada', 'bob', 'model 1', 'copy']);
  });

  longTest('lets the code around a model agent finish', async () => {
    held = ['model 1'];
    const mailer = makeMailer();
    const act: AnyAgent['act'] = (input, context) => begin('ticket').then(() => mailer.act(input, context));
    const stop = await startWorker({ ...mailer, act });
    await startTask();
    await stopDuring('model 1', stop);
    expect(log).toEqual(['ticket', 'model 1', 'ada', 'bob', 'model 2']);
  });

  longTest('lets a code agent and a compensation finish', async () => {
    held = ['act', 'undo'];
    const act = async (context: AgentContext) => {
      await begin('act');
      await record(context, 'book');
      throw new Error('No seat');
    };
    const compensate = async (_: unknown, context: AgentContext) => {
      await begin('undo');
      await record(context, 'refund');
    };
    const coder = makeCoder(act, { compensate });
    const stop = await startWorker(coder);
    await startTask();
    await stopDuring('act', stop);
    await stopDuring('undo', await startWorker(coder));
    expect(log).toEqual(['act', 'book', 'undo', 'refund']);
  });

  longTest.each([
    [{}, []],
    [{ lifetime: 60_000 }, ['model 1']],
  ])('with the options %j begins the calls %j of a step without progress', async (options, expected) => {
    held = ['prepare'];
    const mailer = makeMailer({}, { input: z.string().refine(() => begin('prepare')) });
    const stop = await startWorker(mailer, options);
    await client.start({
      goal: 'Mail',
      plan: { steps: [{ id: 'mail', agent: 'mailer', instruction: 'Mail', input: 'Go' }] },
    });
    await stopDuring('prepare', stop);
    expect(log.filter((call) => call !== 'prepare')).toEqual(expected);
  });
});

test.each(['cancel', 'terminate'] as const)('%s reaches an attempt that sends no heartbeats', async (end) => {
  const checks = jest.spyOn(connection.workflowService, 'describeWorkflowExecution');
  const act = async ({ signal }: AgentContext) => {
    signal.addEventListener('abort', () => log.push('aborted'));
    await gates.pass('work');
  };
  await startWorker(makeCoder(act, { policy: { heartbeatTimeout: '1 hour', startToClose: '1 hour' } }));
  const task = await startTask();
  await until(
    () => checks.mock.calls.filter(([{ execution }]) => execution?.workflowId === task.id).length > 1,
  );
  checks.mockRestore();
  const { pendingActivities } = (await workflowOf(task).describe()).raw;
  expect(pendingActivities?.map(({ lastHeartbeatTime }) => lastHeartbeatTime)).toEqual([null]);
  await workflowOf(task)[end]();
  await begun('aborted');
});

describe('a cancellation', () => {
  test('keeps a write tool from beginning, and the journal shows no write', async () => {
    held = ['approval'];
    const approval = async () => (await begin('approval')) !== 'ok';
    await startWorker(makeMailer({ approval }));
    const task = await startTask();
    await until(() => log.length === 2);
    await cancel(task);
    gates.openAll();
    await ended(task);

    expect(log).toEqual(['model 1', 'approval']);
    const { state } = await task.describe();
    const journal = await openJournalOf(state, state.plan?.steps.at(-1) as Step, artifacts);
    expect(journal.begun.map(({ name }) => name)).toContain('mail');
    expect(await readWrites(journal, 'mailer')).toEqual([]);
  });

  test.each([
    ['a task', startTask],
    ['a row', startRow],
  ])('keeps an effect of %s from beginning', async (_, start) => {
    held = ['think'];
    await startWorker(makeCoder(thinkAndMail, { policy: { heartbeatTimeout: '5 minutes' } }));
    const work = await start();
    await begun('think');
    await cancel(work);
    gates.openAll();
    await ended(work);
    expect(log).toEqual(['think']);
  });

  longTest('lets the pivot of a row write', async () => {
    held = ['think'];
    await startWorker(makeCoder(thinkAndMail));
    const batch = await startRow(true);
    await begun('think');
    await cancel(batch);
    gates.openAll();
    await ended(batch);
    expect(log).toEqual(['think', 'mail']);
  });

  longTest('keeps the pivot of a row that was handed back, until its batch runs again', async () => {
    held = ['bob'];
    const stop = await startWorker(makeMailer());
    const batch = await startRow(true);
    await stopDuring('bob', stop);
    await workflowOf(batch).cancel();
    await startWorker(makeMailer());
    await ended(batch);
    await workflowOf(await startRow(true)).result();
    expect(log).toEqual(['model 1', 'ada', 'bob', 'model 2']);
  });

  longTest('lets a compensation write', async () => {
    held = ['think'];
    const compensate = (_: unknown, { once }: AgentContext) => once('refund', () => begin('refund'));
    await startWorker(makeCoder(thinkAndMail, { compensate }));
    const task = await startTask();
    await begun('think');
    await cancel(task);
    gates.openAll();
    await ended(task);
    expect(log).toEqual(['think', 'refund']);
  });
});

longTest.each(['blackhole', 'cut'] as const)(
  'an effect waits without an intent while Temporal is down: %s',
  async (mode) => {
    held = ['think'];
    const withdraw = jest.spyOn(ledger, 'withdraw').mockClear();
    await startWorker(makeCoder(thinkAndMail));
    const task = await startTask();
    await begun('think');
    proxy.set(mode);
    gates.openAll();
    await until(() => withdraw.mock.calls.length > 0);
    expect(log).toEqual(['think']);

    proxy.set('pass');
    expect(await task.result()).toBe('ok');
    expect(log).toEqual(['think', 'mail']);
  },
);

test('a write that waits for Temporal does not begin after its attempt has failed', async () => {
  held = ['think', 'fail'];
  const withdraw = jest.spyOn(ledger, 'withdraw').mockClear();
  let writing: Promise<string> | undefined;
  const fail = () => begin('fail').then(() => Promise.reject(new Error('No seat')));
  await startWorker(makeCoder((context) => Promise.all([(writing = thinkAndMail(context)), fail()])));
  const task = await startTask();
  await begun('think');
  proxy.set('cut');
  gates.open('think');
  await until(() => withdraw.mock.calls.length > 0);
  gates.open('fail');
  proxy.set('pass');
  await ended(task);
  await expect(writing).rejects.toThrow('its attempt has ended');
  expect(log).toEqual(['think', 'fail']);
});

// The proxy stays slow, so this test comes last.
longTest('a read does not overtake a write that waits for Temporal', async () => {
  const tool = { description: 'Uses the cart', input: z.object({}), trusted: true };
  const add = { ...tool, run: () => begin('add') };
  const show = { ...tool, effect: 'read', run: () => begin('show') };
  model.becomes(({ turn }) => {
    proxy.slow(100);
    const toolCalls = ['add', 'show'].map((name) => ({ name, input: {} }));
    return turn === 1 ? { kind: 'answer', toolCalls } : 'Done.';
  });
  await startWorker(makeMailer({}, { tools: { add, show } }));
  await (await startTask()).result();
  expect(log).toEqual(['add', 'show']);
});
