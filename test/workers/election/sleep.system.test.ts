// Elections that sleep after a second without a decision, with worker processes on a real server.
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { GRPC_STATUS } from '../../../src/client/connection/grpc-status';
import { electionId } from '../../../src/core/naming/names';
import { EventFormatter } from '../../../src/format/event';
import { until } from '../../support/cli';
import { expectOneHolderATerm } from '../../support/election-log';
import { longTest } from '../../support/long-test';
import { TeamProcesses, logOf } from '../../support/team-processes';

const IDLE_TIME = 1000;
/** Longer than the longest pause between two checks of a candidate. */
const LOOK_TIME = 10_500;
/** No term ends because a busy machine delays a renewal. */
const lease = 20_000;
let team: TeamProcesses;

beforeAll(async () => {
  team = await TeamProcesses.start({ idleTime: IDLE_TIME });
});
afterEach(async () => {
  jest.restoreAllMocks();
  await team.stopWorkers();
});
afterAll(() => team.close());

async function readRunId(cadre: string): Promise<string> {
  const { temporal } = await team.client(cadre);
  return (await temporal.workflow.getHandle(electionId(cadre)).describe()).runId;
}

async function runTask(cadre: string, id: string): Promise<string[]> {
  const task = await team.task(cadre, `${cadre}-${id}`);
  await task.result();
  const formatter = new EventFormatter(false, (_style, text) => text);
  return (await logOf(task)).flatMap((event) => formatter.of(event) ?? []);
}

const cadreCommand = (cadre: string, ...args: string[]) =>
  team.cli.run([...args, '--config', team.config, '--cadre', cadre]);

test("an idle election ends, and neither its candidates nor Cadre's own readers start it", async () => {
  const cadre = 'resting';
  const worker = await team.worker(cadre);
  await team.sleeps(cadre);
  const run = await readRunId(cadre);
  const looked = delay(LOOK_TIME);
  expect((await cadreCommand(cadre, 'status')).stdout).toMatch(
    /✓ leader +idle: the next decision elects a leader/,
  );
  expect((await cadreCommand(cadre, 'doctor')).stdout).toMatch(
    /✓ leader +idle: the next decision elects a leader/,
  );
  await looked;
  expect(await readRunId(cadre)).toBe(run);
  await worker.says(/Idle after term \d+: the next decision elects a leader/);
});

test('a decision wakes the election in a higher term, and no leader is reported as lost', async () => {
  const cadre = 'waking';
  await team.workerOf({ cadre, lease });
  let { term } = await team.sleeps(cadre);
  for (const id of ['first', 'second']) {
    const lines = await runTask(cadre, id);
    expect(lines.filter((line) => /next leader|resigned|lost/.test(line))).toEqual([]);
    expect(team.acts('planner', `${cadre}-${id}`)[0]?.term).toBeGreaterThan(term);
    ({ term } = await team.sleeps(cadre, term));
  }
  expectOneHolderATerm(await team.terms(cadre));
});

describe('a task that needs no leader agent', () => {
  test('gets the latest term, and does not wake the election', async () => {
    const cadre = 'undisturbed';
    await team.workerOf({ cadre, lease });
    const first = await team.sleeps(cadre);
    const run = await readRunId(cadre);
    expect(await team.readStepTerm(cadre, `${cadre}-before`)).toBe(first.term);
    expect(await readRunId(cadre)).toBe(run);

    await runTask(cadre, 'goal');
    const second = await team.sleeps(cadre, first.term);
    // The checks that follow a wake outlast the short idle time here, so they can begin further terms.
    const term = await team.readStepTerm(cadre, `${cadre}-after`);
    expect(term).toBeGreaterThanOrEqual(second.term);
    expect(term).toBeLessThanOrEqual((await team.sleeps(cadre)).term);
  });

  longTest('does not keep the election awake', async () => {
    const cadre = 'bustling';
    await team.workerOf({ cadre, lease });
    const slept = new AbortController();
    const runTasks = async (): Promise<void> => {
      while (!slept.signal.aborted) await team.readStepTerm(cadre, randomUUID());
    };
    const running = runTasks();
    const { term } = await team.sleeps(cadre).finally(() => slept.abort());
    await running;
    expect(await team.readStepTerm(cadre, `${cadre}-last`)).toBe(term);
  });
});

longTest("a task's worker wakes the election without a candidate's help", async () => {
  const cadre = 'requested';
  const [, candidate] = await Promise.all([
    team.workerOf({ cadre, roles: ['workflows', 'agents'] }),
    team.workerOf({ cadre, roles: ['leader'] }),
  ]);
  const { term } = await team.sleeps(cadre);
  candidate.kill('SIGKILL');
  await team.task(cadre, cadre);
  await until(async () => ((await team.election(cadre))?.term ?? 0) > term);
  expect(await team.election(cadre)).not.toHaveProperty('leader');
});

longTest('a candidate finds a decision for which nothing has woken the election', async () => {
  const cadre = 'unwoken';
  // Like a worker of 0.6.0, this one has no sink.
  await team.workerOf({ cadre, roles: ['workflows', 'agents'], leadership: 'elected' });
  await team.workerOf({ cadre, roles: ['leader'] });
  await team.sleeps(cadre);
  await runTask(cadre, 'task');
  expect(team.acts('aggregator', `${cadre}-task`).map(({ what }) => what)).toContain('ended');
});

test('a decision that takes longer than the idle time keeps its term', async () => {
  const cadre = 'thinking';
  await team.workerOf({ cadre, lease });
  team.hold('planner', cadre);
  const task = await team.task(cadre, cadre);
  await team.waits('planner', cadre);
  await delay(3 * IDLE_TIME);
  team.release('planner', cadre);
  await task.result();
  expect(team.acts('planner', cadre).map(({ what }) => what)).toEqual(['began', 'waits', 'ended']);
});

longTest('decisions that arrive while the leader steps down are each made once', async () => {
  const cadre = 'racing';
  await Promise.all([team.workerOf({ cadre, lease }), team.workerOf({ cadre, lease })]);
  const offsets = [-120, -80, -50, -25, 0, 25];
  for (const offset of offsets) {
    await runTask(cadre, String(offset));
    const decided = team.acts('aggregator', `${cadre}-${offset}`).at(-1)?.at ?? 0;
    await delay(Math.max(0, decided + IDLE_TIME + offset - Date.now()));
  }
  await runTask(cadre, 'last');
  for (const id of [...offsets, 'last'])
    expect(team.acts('planner', `${cadre}-${id}`).map(({ what }) => what)).toEqual(['began', 'ended']);
  expectOneHolderATerm(await team.terms(cadre));
});

test('the next task completes if the last leader was killed during the sleep', async () => {
  const cadre = 'orphaned';
  const workers = await Promise.all([team.worker(cadre), team.worker(cadre)]);
  const last = await team.sleeps(cadre);
  workers.find(({ pid }) => last.leader?.startsWith(`${pid}@`))?.kill('SIGKILL');
  await runTask(cadre, 'task');
  const [planned] = team.acts('planner', `${cadre}-task`);
  expect(planned?.term).toBeGreaterThan(last.term);
  expect(last.leader).not.toMatch(new RegExp(`^${planned?.pid}@`));
});

longTest.each([
  ['explicit', { leadership: 'elected' }],
  ['hooked', { onTerm: true }],
] as const)('the %s election of a worker with %j stays awake', async (cadre, options) => {
  await team.workerOf({ cadre, lease, ...options });
  const { term } = await team.leader(cadre);
  await delay(3 * IDLE_TIME);
  expect(await team.election(cadre)).toMatchObject({ term, past: [] });
});

describe('a program that asks for the leader', () => {
  test('gets one from read, watch, resign and `cadre leader`, with the configured lease', async () => {
    const cadre = 'asked';
    await team.workerOf({ cadre, lease });
    const { leader } = await team.client(cadre);
    let { term } = await team.sleeps(cadre);
    const read = await leader.read();
    expect(read).toMatchObject({ status: 'running', leader: expect.anything() });
    expect(read.term).toBeGreaterThan(term);

    ({ term } = await team.sleeps(cadre, term));
    const { temporal } = await team.client(cadre);
    const { events } = await temporal.workflow.getHandle(electionId(cadre)).fetchHistory();
    const offer = events?.find((event) => event.activityTaskScheduledEventAttributes);
    expect(Number(offer?.activityTaskScheduledEventAttributes?.heartbeatTimeout?.seconds)).toBe(lease / 1000);
    expect((await leader.resign()).term).toBeGreaterThan(term);

    await team.sleeps(cadre, term);
    expect((await cadreCommand(cadre, 'leader')).stdout).toMatch(/^✓ \S+ leads asked in term/);

    const terms = new Set<number>();
    for await (const report of leader.watch({ interval: 100 })) {
      if (report.leader !== undefined) terms.add(report.term);
      if (terms.size === 3) break;
    }
  });

  longTest('can make the next leader resign if the first one steps down during the request', async () => {
    const cadre = 'crossing';
    await team.workerOf({ cadre, lease });
    const { term } = await team.sleeps(cadre);
    const { temporal, leader } = await team.client(cadre);
    const { workflowService } = temporal;
    const update = workflowService.updateWorkflowExecution.bind(workflowService);
    let first = Infinity;
    // An open decision keeps the next leader from stepping down too. It starts outside the deadline of the request.
    const refused = Promise.withResolvers<void>();
    const awake = refused.promise.then(async () => {
      team.hold('planner', 'crossing-awake');
      await team.task(cadre, 'crossing-awake');
      await team.waits('planner', 'crossing-awake');
    });
    jest.spyOn(workflowService, 'updateWorkflowExecution').mockImplementationOnce(async (request) => {
      ({ term: first } = await team.sleeps(cadre, term));
      try {
        return await update(request);
      } finally {
        refused.resolve();
        await awake;
      }
    });
    expect((await leader.resign()).term).toBeGreaterThan(first);
    team.release('planner', 'crossing-awake');
  });

  test('gets the report of the sleep if it may not start a workflow', async () => {
    const cadre = 'read-only';
    await team.workerOf({ cadre });
    const { term } = await team.sleeps(cadre);
    const client = await team.client(cadre);
    const denied = Object.assign(new Error('Request unauthorized.'), { code: GRPC_STATUS.permissionDenied });
    const starts = jest.spyOn(client.temporal.workflow, 'start').mockRejectedValue(denied);
    expect(await client.leader.read()).toMatchObject({ status: 'none', term, past: [{ reason: 'idle' }] });
    expect(starts).toHaveBeenCalledTimes(1);
  });

  longTest('does not wake an election whose candidates have ended', async () => {
    const cadre = 'deserted';
    await team.workerOf({ cadre });
    const { term } = await team.sleeps(cadre);
    await team.stopWorkers();
    expect(await (await team.client(cadre)).leader.read()).toMatchObject({
      status: 'none',
      term,
      candidates: [],
    });
    expect((await cadreCommand(cadre, 'leader')).stdout).toContain('no leader and no candidates');
  });
});
