// Elections on a real server with candidates in the test's own process. They fail, resign, and take many
// terms.
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ApplicationFailure } from '@temporalio/common';
import { tsToMs } from '@temporalio/common/lib/time';
import { NativeConnection, Worker } from '@temporalio/worker';
import type { AgentContext } from '../../../src/activities/agent-context';
import { createLeaderActivities } from '../../../src/activities/election';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { DEFAULT_LEASE, PAST_TERMS } from '../../../src/core/election/election';
import { electionId, leaderQueue } from '../../../src/core/naming/names';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { ensureElection } from '../../../src/client/election/ensure-election';
import { resignUpdate } from '../../../src/workflows/messages';
import { agent, step } from '../../support/agents';
import { Candidates } from '../../support/candidates';
import { Cli, ROOT, until } from '../../support/cli';
import {
  type LoggedTerm,
  expectOneHolderATerm,
  runLengths,
  stands,
  termsOf,
} from '../../support/election-log';
import { rounds } from '../../support/size';
import { logOf } from '../../support/team-processes';

let candidates: Candidates;

beforeAll(async () => {
  candidates = await Candidates.start();
});

afterEach(() => candidates.stop());
afterAll(() => candidates.close());

/** Waits until `count` terms are over. Returns the latest ones in order. */
async function ended(cadre: string, count: number): Promise<LoggedTerm[]> {
  await until(async () => ((await candidates.election(cadre))?.past.length ?? 0) >= count, 60_000);
  return (await termsOf(candidates.client, cadre)).filter((term) => term.ended !== undefined);
}

async function resign(cadre: string): Promise<void> {
  await candidates.client.workflow.getHandle(electionId(cadre)).executeUpdate(resignUpdate, { args: [{}] });
}

test('candidates that cannot lead do not raise the term in a tight loop, and the next one leads', async () => {
  const cadre = 'throwing';
  const lead = (): never => {
    throw new Error('no seat today');
  };
  await candidates.hostElection(cadre);
  for (const identity of ['a', 'b', 'c', 'd'])
    await candidates.stand(cadre, { identity, poller: { lead, leave: () => undefined } });
  const terms = await ended(cadre, 5);
  for (const [index, { how, reason, ended: end = 0 }] of terms.entries()) {
    expect([how, reason]).toEqual(['failed', 'no seat today']);
    const next = terms[index + 1];
    if (next !== undefined) expect(Number(next.taken) - end).toBeGreaterThanOrEqual(100 * 2 ** index);
  }
  await candidates.stand(cadre, { identity: 'sound' });
  await candidates.leads(cadre, 'sound');
});

test('a process that exits when it becomes leader blocks each of its terms for one lease, and the next one leads', async () => {
  const cadre = 'exiting';
  await candidates.hostElection(cadre);
  const cli = Cli.at(candidates.server, candidates.folder);
  const program = candidates.folder.write('exiting.js', exitingSource(cadre));
  const over = new AbortController();
  const supervise = async (): Promise<void> => {
    while (!over.signal.aborted) await cli.spawn(process.execPath, [program]).ended;
  };
  const supervised = supervise();
  try {
    for (const { how, taken = 0, ended: end = 0 } of await ended(cadre, rounds(2, 3))) {
      expect(how).toBe('lostHeartbeat');
      expect(end - taken).toBeGreaterThan(0.9 * DEFAULT_LEASE);
    }
  } finally {
    over.abort();
    await cli.stop();
    await supervised;
  }
  await candidates.stand(cadre, { identity: 'sound' });
  await candidates.leads(cadre, 'sound');
});

/** Returns a program whose candidate exits when it becomes leader. */
function exitingSource(cadre: string): string {
  return `
const { NativeConnection } = require(${JSON.stringify(join(ROOT, 'node_modules', '@temporalio', 'worker'))});
const { Client } = require(${JSON.stringify(join(ROOT, 'node_modules', '@temporalio', 'client'))});
const { Candidate } = require(${JSON.stringify(join(ROOT, 'dist', 'workers', 'election', 'candidate.js'))});
void (async () => {
  const connection = await NativeConnection.connect({ address: process.env.TEMPORAL_ADDRESS });
  await new Candidate({
    connection,
    client: new Client({ connection }),
    namespace: 'default',
    cadre: ${JSON.stringify(cadre)},
    identity: String(process.pid),
    poller: { lead: () => process.exit(1) },
  }).run();
})();
`;
}

test('a leader that resigns is replaced by another candidate', async () => {
  const cadre = 'resigning';
  await candidates.hostElection(cadre);
  await candidates.stand(cadre, { identity: 'a' });
  let term = await candidates.leads(cadre, 'a');
  await candidates.stand(cadre, { identity: 'b' });
  for (const next of ['b', 'a', 'b', 'a']) {
    const present = (await candidates.election(cadre))?.leader;
    await stands(candidates.client, cadre, next, Number(present?.since));
    await resign(cadre);
    term = await candidates.leads(cadre, next, term);
  }
  const terms = await termsOf(candidates.client, cadre);
  expectOneHolderATerm(terms);
  expect(terms.slice(0, -1).map(({ how }) => how)).toEqual(['resigned', 'resigned', 'resigned', 'resigned']);
});

test('a leader that resigns without another candidate leads again a second later', async () => {
  const cadre = 'alone';
  await candidates.hostElection(cadre);
  await candidates.stand(cadre, { identity: 'a' });
  const term = await candidates.leads(cadre, 'a');
  await resign(cadre);
  await candidates.leads(cadre, 'a', term);
  const [first, second] = await termsOf(candidates.client, cadre);
  expect(Number(second?.taken) - Number(first?.ended)).toBeGreaterThan(900);
});

test('a lease can be longer, and the setting of the last leader applies to the next one', async () => {
  const cadre = 'patient';
  const { client } = candidates;
  await ensureElection(client, cadre, 4000);
  await candidates.hostElection(cadre);
  const lost = await candidates.takeTerms(cadre, () => delay(5000));
  await until(async () => (await termsOf(client, cadre))[0]?.taken !== undefined);
  void lost.stop();
  const [first] = await ended(cadre, 1);
  expect(first?.how).toBe('lostHeartbeat');
  expect(Number(first?.ended) - Number(first?.taken)).toBeGreaterThan(3600);

  await candidates.stand(cadre, { identity: 'a', lease: 2000 });
  const term = await candidates.leads(cadre, 'a');
  // This is longer than the lease, so the lease was renewed.
  await delay(5000);
  expect(await candidates.leads(cadre, 'a')).toBe(term);
  await resign(cadre);
  await candidates.leads(cadre, 'a', term);
  const { events } = await client.workflow.getHandle(electionId(cadre)).fetchHistory();
  const leases = (events ?? []).flatMap(
    ({ activityTaskScheduledEventAttributes: scheduled }) => scheduled?.heartbeatTimeout ?? [],
  );
  expect(leases.map(tsToMs)).toEqual([4000, 4000, 2000]);
});

describe('terms that end at once', () => {
  const TERMS = rounds(200, 500);
  const EVENTS_MAXIMUM = 1500;

  test('increase over short runs', async () => {
    const cadre = 'many';
    const { client } = candidates;
    await candidates.hostElection(cadre);
    let led = 0;
    const taking = await candidates.takeTerms(cadre, async () => void (led += 1));
    await until(() => led >= TERMS);
    await taking.stop();
    const terms = await termsOf(client, cadre);
    expectOneHolderATerm(terms);
    const lengths = await runLengths(client, cadre);
    expect(lengths.length).toBeGreaterThan(rounds(1, 2));
    expect(Math.max(...lengths)).toBeLessThan(EVENTS_MAXIMUM);
    expect((await candidates.election(cadre))?.past).toHaveLength(PAST_TERMS);
  });

  test('are below those of the next election, although they were ahead of the clock', async () => {
    const cadre = 'ahead';
    const { client } = candidates;
    await candidates.hostElection(cadre);
    let led = 0;
    const taking = await candidates.takeTerms(cadre, async () => void (led += 1));
    await until(() => led >= 100);
    await taking.stop();
    await client.workflow.getHandle(electionId(cadre)).terminate();
    const before = Number((await termsOf(client, cadre)).at(-1)?.term);
    expect(before).toBeGreaterThan(Date.now() / 1000 + 10);
    expect(await ensureElection(client, cadre)).toBe(true);
    await until(async () => ((await termsOf(client, cadre)).at(-1)?.term ?? 0) !== before);
    const terms = await termsOf(client, cadre);
    expectOneHolderATerm(terms);
    expect(terms.at(-1)?.term).toBe(before + 1);
  });
});

// The result of a leader arrives when the task has already seen a higher term.
describe('a lower term', () => {
  const CADRE = 'stale';
  const LOWER = 5;
  const HIGHER = 7;
  let client: CadreClient;
  let connection: NativeConnection;

  beforeAll(async () => {
    const { folder, server } = candidates;
    const artifacts = new FileArtifactStore(folder.path);
    client = await CadreClient.connect({ address: server.address, cadre: CADRE, artifacts });
    connection = await NativeConnection.connect({ address: server.address });
  });

  afterAll(async () => {
    await client.close();
    await connection.close();
  });

  /** Returns a promise and the function that resolves it. */
  function happening(): { readonly happened: Promise<void>; readonly happen: () => void } {
    let happen = (): void => undefined;
    const happened = new Promise<void>((resolve) => (happen = resolve));
    return { happened, happen };
  }

  test('a decision from a lower term than the task has seen is discarded and requested again', async () => {
    let term = LOWER;
    const asked = happening();
    const higher = happening();
    const fail = async (_input: unknown, context: AgentContext): Promise<never> => {
      if (context.step === 'later') await asked.happened;
      throw ApplicationFailure.nonRetryable(context.step);
    };
    const decidedIn: [string, number][] = [];
    const assign = async (_input: unknown, context: AgentContext): Promise<{ agent: string }> => {
      decidedIn.push([context.step, context.term]);
      if (context.term === LOWER) {
        term = HIGHER;
        asked.happen();
        await higher.happened;
      }
      return { agent: 'helper' };
    };
    const agents = [
      agent('broken', fail),
      agent('helper', (_input, context) => context.step),
      agent('assigner', assign),
    ];
    const { artifacts } = client;
    const leader = await Worker.create({
      connection,
      taskQueue: leaderQueue(CADRE),
      activities: createLeaderActivities({
        cadre: CADRE,
        agents,
        artifacts,
        queueStatus: async () => ({}),
        term: () => ({ term, held: () => true, over: new AbortController().signal }),
      }),
    });
    const workers = await CadreWorker.create({
      connection,
      cadre: CADRE,
      agents,
      artifacts,
      roles: ['workflows', 'agents'],
    });
    await workers.runUntil(() =>
      leader.runUntil(async () => {
        const plan = { steps: [step('first', 'broken'), step('later', 'broken')] };
        const task = await client.start({ goal: 'assign anew', plan });
        for await (const event of task.events({ follow: true })) {
          if (event.type === 'assigned' && event.step === 'later') higher.happen();
        }
        expect(await task.result()).toEqual({ first: 'first', later: 'later' });
        expect(decidedIn).toEqual([
          ['first', LOWER],
          ['later', HIGHER],
          ['first', HIGHER],
        ]);
        const log = await logOf(task);
        expect(log.filter(({ type }) => type === 'leaderWorkReturned')).toMatchObject([
          { work: 'assign', why: 'staleTerm' },
        ]);
        expect(log.filter(({ type }) => type === 'assigned')).toMatchObject([
          { step: 'later', term: HIGHER },
          { step: 'first', term: HIGHER },
        ]);
      }),
    );
  });
});
