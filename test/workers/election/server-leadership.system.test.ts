// Decisions that Temporal gives to any worker without an election, and decisions on a worker that stops.
import { setTimeout as delay } from 'node:timers/promises';
import { ApplicationFailure } from '@temporalio/common';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { defineTeam } from '../../../src/activities/team/define-team';
import { resolveConfig } from '../../../src/assembly/config';
import { CadreClient } from '../../../src/assembly/cadre-client';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import { electionId } from '../../../src/core/naming/names';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import type { CadreWorkerOptions } from '../../../src/workers/worker-options';
import { installRuntime } from '../../../src/workers/runtime';
import { agent, step } from '../../support/agents';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { TemporaryFolder } from '../../support/temporary-folder';
import { modelAgent } from '../../../src/models/model-agent';
import { callScripted, modelOfFile } from '../../models/scripted';
import { Gates } from '../../support/gates';

const fails = (): never => {
  throw ApplicationFailure.nonRetryable('cannot', 'Broken');
};
const AGENTS = [
  agent('clumsy', fails, { skills: ['mend'] }),
  agent('mender', (_input, { term }) => `mended in ${term}`, { skills: ['mend'] }),
  agent('yes', () => ({ choice: 'yes' })),
  agent('no', () => ({ choice: 'no' })),
];
const folder = new TemporaryFolder();
let server: DevServer;
let client: CadreClient;

beforeAll(async () => {
  installRuntime('ERROR');
  server = await startDevServer();
  const { address, namespace } = server;
  client = await CadreClient.connect({ address, namespace, artifacts: new FileArtifactStore(folder.path) });
});

afterAll(async () => {
  await client.close();
  await server.stop();
  folder.remove();
});

/** Runs a worker during `work`. */
async function withWorker<Result>(
  leadership: NonNullable<CadreWorkerOptions['leadership']>,
  work: () => Promise<Result>,
): Promise<Result> {
  const connection = await NativeConnection.connect({ address: server.address });
  try {
    const worker = await CadreWorker.create({
      connection,
      agents: AGENTS,
      artifacts: client.artifacts,
      ledger: new MemoryLedger(),
      leadership,
    });
    return await worker.runUntil(work);
  } finally {
    await connection.close();
  }
}

async function eventsOf(task: TaskHandle): Promise<LoggedTaskEvent[]> {
  const events: LoggedTaskEvent[] = [];
  for await (const event of task.events()) events.push(event);
  return events;
}

const termsOf = (events: readonly LoggedTaskEvent[]): unknown[] =>
  events.flatMap((event) =>
    ['planned', 'assigned', 'aggregated'].includes(event.type) && 'term' in event
      ? [[event.type, event.term]]
      : [],
  );

test('a task with two concurrent reassignments and an undecided vote needs no election', async () => {
  await withWorker('server', async () => {
    const steps = [
      step('a', 'clumsy'),
      step('b', 'clumsy'),
      {
        id: 'vote',
        instruction: 'vote',
        needs: [],
        vote: { agents: ['yes', 'yes', 'no'], quorum: 'unanimous' as const, requireQuorum: false },
      },
    ];
    const task = await client.start({ goal: 'a goal', plan: { steps } });
    expect(await task.result()).toMatchObject({ a: 'mended in 0', b: 'mended in 0', vote: { by: 'leader' } });
    expect(termsOf(await eventsOf(task))).toEqual([
      ['planned', 0],
      ['assigned', 0],
      ['assigned', 0],
      ['aggregated', 0],
    ]);
    await until(async () => (await client.leader.read()).deciders?.length === 1);
    expect(await client.leader.read()).toMatchObject({ status: 'none', term: 0, candidates: [] });
    await expect(client.temporal.workflow.getHandle(electionId('cadre')).describe()).rejects.toThrow(
      /not found/,
    );
  });
});

test('a task continues when `leadership` changes, and when it changes back', async () => {
  const asks = (id: string, needs: string[]) => ({ ...step(id, 'clumsy', { needs }), approval: {} });
  const plan = { steps: [asks('a', []), asks('b', ['a']), asks('c', ['b'])] };
  const task = await client.start({ goal: 'a goal', plan });
  // The next agent that gets the step needs an approval, too.
  const approve = (id: string): Promise<void> =>
    until(async () => {
      const { kind } = (await task.describe()).state.steps[id] ?? {};
      if (kind === 'awaitingApproval') await task.answer(id, 'yes', await task.question(id));
      return kind === 'completed';
    });
  await withWorker('elected', () => approve('a'));
  await withWorker('server', () => approve('b'));
  const { c } = await withWorker('elected', async () => {
    await approve('c');
    return task.result();
  });
  const terms = termsOf(await eventsOf(task)) as [string, number][];
  const [planned, first, second, third, made] = terms.map(([, term]) => term);
  expect(terms.map(([type]) => type)).toEqual(['planned', 'assigned', 'assigned', 'assigned', 'aggregated']);
  expect([planned, first, second]).toEqual([planned, planned, planned]);
  expect(third).toBeGreaterThan(planned as number);
  expect([c, made]).toEqual([`mended in ${third}`, third]);
});

test('a worker with a copy of a team holds an election only if the copy has a leader agent', async () => {
  const team = defineTeam({ cadre: 'copied', agents: AGENTS });
  const loaded = resolveConfig(team, '.');
  const { lease: _lease, ...copy } = team;
  const agents = [...AGENTS, agent('assigner', fails)];
  const connection = await NativeConnection.connect({ address: server.address });
  const stores = { connection, artifacts: client.artifacts, ledger: new MemoryLedger() };
  try {
    for (const [options, leadership] of [
      [{ cadre: 'copied', agents: AGENTS }, 'server'],
      [{ cadre: 'copied', agents: AGENTS, onTerm: () => undefined }, 'elected'],
      [copy, 'server'],
      [loaded, 'server'],
      [{ ...copy, agents }, 'elected'],
      [{ ...loaded, agents }, 'elected'],
      [{ ...copy, agents, leadership: 'server' }, 'server'],
    ] as const) {
      const worker = await CadreWorker.create({ ...options, ...stores });
      expect(await worker.runUntil(() => Promise.resolve(worker.leadership))).toBe(leadership);
    }
  } finally {
    await connection.close();
  }
});

describe('a planner whose worker stops during a model call', () => {
  const model = modelOfFile();
  const plan = { steps: [{ id: 'a', agent: 'yes', instruction: 'Agree' }] };
  const planner = modelAgent({
    name: 'planner',
    description: 'Plans',
    model: 'openai/gpt-6-luna',
    instructions: 'Plan.',
    output: z.object({
      steps: z.array(z.object({ id: z.string(), agent: z.string(), instruction: z.string() })),
    }),
  });
  let connection: NativeConnection;
  let gates: Gates;
  let turns: number[];

  // The first call loads the provider, which can block a busy machine for longer than a leader's heartbeat allows.
  beforeAll(() => callScripted(model, planner, 'a goal', () => ({ kind: 'answer', output: plan })));

  beforeEach(async () => {
    connection = await NativeConnection.connect({ address: server.address });
    gates = new Gates();
    turns = [];
    // The first plan is refused, so the planner needs two calls.
    model.becomes(async ({ turn }) => {
      turns.push(turn);
      await gates.pass('model');
      return { kind: 'answer', output: turn === 1 ? { steps: [] } : plan };
    });
  });

  afterEach(async () => {
    gates.openAll();
    await connection.close();
  });

  async function startTask(cadre: string) {
    const { artifacts, temporal } = client;
    const own = new CadreClient(temporal, { artifacts, cadre });
    const task = await own.start({ goal: 'a goal', budget: { calls: 5 } });
    const { lease: _lease, ...team } = defineTeam({
      cadre,
      agents: [planner, ...AGENTS],
      budget: { calls: 5 },
    });
    const createWorker = (options: Partial<CadreWorkerOptions>): Promise<CadreWorker> =>
      CadreWorker.create({ ...team, connection, artifacts, ledger: new MemoryLedger(), ...options });
    return { own, task, createWorker };
  }

  test.each(['elected', 'server'] as const)(
    'repeats no call, and is charged, with the leadership %s',
    async (leadership) => {
      const { own, task, createWorker } = await startTask(`stop-${leadership}`);
      const first = await createWorker({ leadership, identity: 'first' });
      await first.runUntil(async () => {
        await until(() => turns.length > 0);
        first.shutdown();
        // Nothing may abort the call in this time.
        await delay(300);
        gates.openAll();
      });
      expect(turns).toEqual([1]);
      const charged = { used: { calls: 1 }, reserved: { calls: 0 } };
      expect((await own.budgets.read('cadre')).state).toMatchObject(charged);
      // The second worker changes the number of pollers in the roster.
      const second = await createWorker({ leadership, identity: 'second' });
      await second.runUntil(() => task.result());
      const returned = (await eventsOf(task)).filter(({ type }) => type === 'leaderWorkReturned');
      expect(returned).toMatchObject([{ why: 'handedBack' }]);
      expect(turns).toEqual([1, 2]);
      expect((await own.budgets.read('cadre')).state).toMatchObject({ ...charged, used: { calls: 2 } });
    },
  );

  test('fails as OutOfTime if the call outlasts the lifetime and the grace', async () => {
    const { task, createWorker } = await startTask('stop-late');
    const worker = await createWorker({ leadership: 'server', lifetime: 1, shutdownGrace: 100 });
    await worker.runUntil(() => until(() => turns.length > 0));
    const { events } = await client.temporal.workflow.getHandle(task.id).fetchHistory();
    const failures = events?.flatMap((event) => event.activityTaskFailedEventAttributes?.failure ?? []);
    expect(failures).toMatchObject([{ applicationFailureInfo: { type: 'OutOfTime' } }]);
  });
});
