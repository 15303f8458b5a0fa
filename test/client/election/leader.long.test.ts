// Tests how the client reads the leader, with real elections. Simulated workers take the terms.
import { Context, heartbeat } from '@temporalio/activity';
import {
  type Client,
  type WorkflowUpdateFailedError,
  WorkflowUpdateRPCTimeoutOrCancelledError,
} from '@temporalio/client';
import { NativeConnection, Worker } from '@temporalio/worker';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { connect } from '../../../src/client/connection/connection';
import type { LeaderReport } from '../../../src/client/election/leader';
import {
  type Announcement,
  type ElectionState,
  LEASE_RETRY_INTERVAL,
  type Resignation,
} from '../../../src/core/election/election';
import type { Envelope } from '../../../src/core/attempt/envelope';
import {
  ANNOUNCE_SIGNAL,
  RESIGN_UPDATE,
  candidatesQueue,
  electionId,
  taskQueue,
} from '../../../src/core/naming/names';
import { PREBUILT_BUNDLE } from '../../../src/workers/build-id';
import { ensureElection } from '../../../src/client/election/ensure-election';
import { installRuntime } from '../../../src/workers/runtime';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { TcpProxy } from '../../support/tcp-proxy';

type Lead = (envelope: Envelope) => Promise<void>;

let server: DevServer;
let temporal: Client;
const stops: (() => Promise<void>)[] = [];

beforeAll(async () => {
  installRuntime('ERROR');
  server = await startDevServer();
  const { address, namespace } = server;
  temporal = await connect({ address, namespace, configured: true });
});

afterEach(async () => {
  for (const stop of stops.splice(0).toReversed()) await stop();
});

afterAll(async () => {
  await temporal.connection.close();
  await server.stop();
});

/** Runs a worker with these options until the end of the test, or until the returned function is called. */
async function run(
  options: Omit<Parameters<typeof Worker.create>[0], 'connection'>,
): Promise<() => Promise<void>> {
  // Workers on the same connection cannot share a queue.
  const connection = await NativeConnection.connect({ address: server.address });
  const worker = await Worker.create({
    shutdownGraceTime: 0,
    ...options,
    connection,
  });
  const ended = worker
    .run()
    .catch(() => undefined)
    .then(() => connection.close());
  const stop = async (): Promise<void> => {
    if (worker.getState() === 'RUNNING') worker.shutdown();
    await ended;
  };
  stops.push(stop);
  return stop;
}

function runElections(cadre: string): Promise<() => Promise<void>> {
  return run({
    taskQueue: taskQueue(cadre),
    workflowBundle: { codePath: PREBUILT_BUNDLE },
    stickyQueueScheduleToStartTimeout: 1000,
  });
}

/** Runs the election of `cadre`. Returns a function that stops it. */
async function hostElection(cadre: string): Promise<() => Promise<void>> {
  const stop = await runElections(cadre);
  await ensureElection(temporal, cadre);
  return stop;
}

/** Makes `identity` a candidate in `cadre`. Calls `lead` in each of its terms. */
function stand(cadre: string, identity: string, lead: Lead): Promise<() => Promise<void>> {
  return run({
    identity,
    taskQueue: candidatesQueue(cadre),
    activities: { lead },
    maxConcurrentActivityTaskExecutions: 1,
  });
}

/** Holds the term until it must end, without registering with the election. */
const holdTerm: Lead = async () => {
  const { cancelled } = Context.current();
  const renewing = setInterval(() => heartbeat(), LEASE_RETRY_INTERVAL);
  try {
    await cancelled;
  } finally {
    clearInterval(renewing);
  }
};

/** Holds the term in the same way, but registers with the election as `identity`. */
function announced(cadre: string, identity: string): Lead {
  return async (envelope) => {
    const { term } = envelope;
    await temporal.workflow.getHandle(electionId(cadre)).signal(ANNOUNCE_SIGNAL, { term, identity });
    await holdTerm(envelope);
  };
}

async function leads(client: CadreClient, identity: string, after = 0): Promise<LeaderReport> {
  let report = await client.leader.read();
  await until(async () => {
    report = await client.leader.read();
    return report.leader?.identity === identity && report.term > after;
  });
  return report;
}

/** Returns the leader that the election of `cadre` would ask to resign. */
async function asked(cadre: string): Promise<string | undefined> {
  const state = await temporal.workflow.getHandle(electionId(cadre)).query<ElectionState>('leader');
  return state.leader?.identity;
}

function makeClient(cadre: string): CadreClient {
  return new CadreClient(temporal, { cadre });
}

/**
 * Returns a client that calls `happens` after it has described a workflow and before it reads the history.
 */
function beforeHistory(client: Client, happens: () => Promise<void>): Client {
  const { workflowService } = client;
  const service = Object.create(workflowService, {
    getWorkflowExecutionHistory: {
      value: async (request: Parameters<typeof workflowService.getWorkflowExecutionHistory>[0]) => {
        await happens();
        return workflowService.getWorkflowExecutionHistory(request);
      },
    },
  }) as typeof workflowService;
  return Object.create(client, { workflowService: { value: service } }) as Client;
}

/** Returns a client whose updates fail with `error`. */
function failingUpdates(client: Client, error: Error): Client {
  const executeUpdate = (): Promise<never> => Promise.reject(error);
  const getHandle = (id: string): unknown =>
    Object.create(client.workflow.getHandle(id), { executeUpdate: { value: executeUpdate } });
  const workflow: unknown = Object.create(client.workflow, { getHandle: { value: getHandle } });
  return Object.create(client, { workflow: { value: workflow } }) as Client;
}

describe('the leader', () => {
  test('is absent, without a term, if there is no election', async () => {
    expect(await makeClient('none').leader.read()).toEqual({
      cadre: 'none',
      election: 'none.election',
      status: 'none',
      term: 0,
      candidates: [],
      past: [],
    });
  });

  test('is the holder of the term even without a registration, and the candidates follow in order', async () => {
    const cadre = 'unannounced';
    const client = makeClient(cadre);
    const before = Date.now();
    await stand(cadre, 'holder', holdTerm);
    await hostElection(cadre);
    await leads(client, 'holder');
    await stand(cadre, 'z', holdTerm);
    await stand(cadre, 'a', holdTerm);
    await until(async () => (await client.leader.read()).candidates.length === 3);
    const { leader, candidates, past } = await client.leader.read();
    expect(leader?.since).toBeGreaterThanOrEqual(before);
    expect(leader?.since).toBeLessThanOrEqual(Date.now());
    expect(candidates).toMatchObject([
      { identity: 'holder', leads: true },
      { identity: 'a', leads: false },
      { identity: 'z', leads: false },
    ]);
    expect(past).toEqual([]);
  });

  test('is still the holder of the term while it does not renew its lease, whose age is shown', async () => {
    const cadre = 'silent';
    const client = makeClient(cadre);
    await stand(cadre, 'silent', () => Context.current().cancelled);
    await hostElection(cadre);
    const { term } = await leads(client, 'silent');
    await until(
      async () => Number((await client.leader.read()).candidates[0]?.age) > 2 * LEASE_RETRY_INTERVAL,
    );
    expect(await client.leader.read()).toMatchObject({ term, leader: { identity: 'silent' } });
    await until(async () => (await client.leader.read()).past[0]?.term === term);
    expect((await client.leader.read()).past[0]).toMatchObject({ term, how: 'lostHeartbeat' });
  });

  test('is returned with its own term if the next term starts in the meantime', async () => {
    const cadre = 'meanwhile';
    const client = makeClient(cadre);
    let end = (): void => undefined;
    const over = new Promise<void>((resolve) => (end = resolve));
    const stop = await stand(cadre, 'first', () => over);
    await hostElection(cadre);
    const { term } = await leads(client, 'first');
    const nextTerm = async (): Promise<void> => {
      end();
      await until(async () => (await client.leader.read()).term > term);
    };
    const report = await new CadreClient(beforeHistory(temporal, nextTerm), { cadre }).leader.read();
    await stop();
    expect(report).toMatchObject({ term, leader: { identity: 'first' }, past: [] });
  });

  test('is absent while a paused workflow keeps candidates from taking the term', async () => {
    const cadre = 'paused';
    await hostElection(cadre);
    const pending = async (): Promise<string | undefined> => {
      const { raw } = await temporal.workflow.getHandle(electionId(cadre)).describe();
      return raw.pendingActivities?.[0]?.activityId ?? undefined;
    };
    await until(async () => (await pending()) !== undefined);
    await temporal.workflowService.pauseActivity({
      namespace: server.namespace,
      execution: { workflowId: electionId(cadre) },
      id: (await pending()) ?? '',
      identity: 'somebody',
    });
    const { status, leader, candidates } = await makeClient(cadre).leader.read();
    expect({ status, leader, candidates }).toEqual({ status: 'running', leader: undefined, candidates: [] });
  });

  test('is absent after the election was terminated, and past terms are kept', async () => {
    const cadre = 'terminated';
    const client = makeClient(cadre);
    await stand(cadre, 'holder', announced(cadre, 'holder'));
    await hostElection(cadre);
    const { term } = await leads(client, 'holder');
    await until(() => client.leader.resign().then(Boolean, () => false));
    const { term: last } = await leads(client, 'holder', term);
    await temporal.workflow.getHandle(electionId(cadre)).terminate();
    const { status, leader, ...rest } = await client.leader.read();
    expect([status, leader]).toEqual(['none', undefined]);
    expect(rest).toMatchObject({ term: last, past: [{ term, leader: 'holder', how: 'resigned' }] });
  });
});

test('a watch yields the leader first, then only changes, and ends with its signal', async () => {
  const cadre = 'watched';
  const client = makeClient(cadre);
  const watching = new AbortController();
  const seen: LeaderReport[] = [];
  const ended = (async () => {
    const { signal } = watching;
    for await (const report of client.leader.watch({ signal, interval: 20 })) seen.push(report);
  })();
  await until(() => seen.length === 1);
  await hostElection(cadre);
  await until(() => seen.at(-1)?.status === 'running');
  const stop = await stand(cadre, 'holder', holdTerm);
  await until(() => seen.at(-1)?.leader?.identity === 'holder');
  await stop();
  await until(() => seen.at(-1)?.leader === undefined);
  watching.abort();
  await ended;
  const told = seen.map(({ status, term, leader }) => JSON.stringify([status, term, leader?.identity]));
  expect(seen[0]).toMatchObject({ status: 'none', term: 0 });
  expect(told.filter((one, index) => one === told[index - 1])).toEqual([]);
});

describe('a request to resign', () => {
  test('fails as NoLeader if there is no election, and while the term has no holder', async () => {
    const cadre = 'nobody';
    const client = makeClient(cadre);
    const refused = (message: RegExp): Record<string, unknown> => ({
      type: 'NoLeader',
      message: expect.stringMatching(message) as string,
    });
    await expect(client.leader.resign()).rejects.toMatchObject(refused(/there is no election/));
    await hostElection(cadre);
    await expect(client.leader.resign()).rejects.toMatchObject(
      refused(/^"nobody" has no leader: term \d+ is vacant/),
    );
  });

  test('fails as NoLeader and ends no term if the leader has changed', async () => {
    const cadre = 'meant';
    await stand(cadre, 'holder', announced(cadre, 'holder'));
    await hostElection(cadre);
    const { term } = await leads(makeClient(cadre), 'holder');
    await until(async () => (await asked(cadre)) === 'holder');
    const request = (resignation: Resignation): Promise<unknown> =>
      temporal.workflow
        .getHandle(electionId(cadre))
        .executeUpdate<Announcement, [Resignation]>(RESIGN_UPDATE, { args: [resignation] })
        .catch((error: WorkflowUpdateFailedError) => error.cause);
    expect(await request({ term: term - 1 })).toMatchObject({ type: 'NoLeader' });
    expect(await request({ term, until: Date.now() - 60_000 })).toMatchObject({ type: 'NoLeader' });
    expect(await makeClient(cadre).leader.read()).toMatchObject({ term, leader: { identity: 'holder' } });
    expect(await request({ term, until: Date.now() + 60_000 })).toEqual({ term, identity: 'holder' });
  });

  // Both cases take as long as the client's time limit, so they run at the same time.
  test('fails as NoLeader if no worker handles it, and as ServerUnreachable if the server is gone', async () => {
    const cadre = 'late';
    const client = makeClient(cadre);
    await stand(cadre, 'holder', announced(cadre, 'holder'));
    const stop = await hostElection(cadre);
    await leads(client, 'holder');
    const way = await TcpProxy.listen(server.address);
    const far = await connect({ address: way.address, namespace: server.namespace, configured: true });
    await stop();
    way.set('cut');
    await Promise.all([
      expect(client.leader.resign()).rejects.toMatchObject({
        type: 'NoLeader',
        message: expect.stringMatching(/No worker .* of "late" forwarded the request/) as string,
      }),
      expect(new CadreClient(far, { cadre }).leader.resign()).rejects.toMatchObject({
        type: 'ServerUnreachable',
      }),
    ]);
    await far.connection.close();
    await way.close();
  });

  test('also fails as NoLeader if the server reaches its deadline before the client', async () => {
    const cadre = 'given-up';
    await stand(cadre, 'holder', holdTerm);
    await hostElection(cadre);
    await leads(makeClient(cadre), 'holder');
    const client = new CadreClient(
      failingUpdates(temporal, new WorkflowUpdateRPCTimeoutOrCancelledError('Call cancelled')),
      { cadre, ignoresRecord: true },
    );
    await expect(client.leader.resign()).rejects.toMatchObject({
      type: 'NoLeader',
      message: expect.stringMatching(/forwarded the request/) as string,
    });
  });

  test("fails with the server's own reason if the server rejects it", async () => {
    const cadre = 'forbidden';
    await stand(cadre, 'holder', holdTerm);
    await hostElection(cadre);
    await leads(makeClient(cadre), 'holder');
    const reason = new Error('7 PERMISSION_DENIED: not you');
    const refused = new CadreClient(
      failingUpdates(temporal, Object.assign(reason, { details: '', metadata: {} })),
      { cadre, ignoresRecord: true },
    );
    await expect(refused.leader.resign()).rejects.toBe(reason);
  });
});
