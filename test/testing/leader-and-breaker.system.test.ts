// The patterns that need time or an election, on the server that skips waiting times.
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam } from '../../src';
import { TemporalBreakers } from '../../src/client/breaker/breakers';
import { TestCadre } from '../../src/testing';
import { parseQuery } from '../../src/testing/visibility/parse-query';
import { agent } from '../support/agents';

const saved = agent('saved', () => 'saved rate');
const failuresLeft = { fallback: 2, fail: 2 };
const quoters = Object.entries({ fallback: { fallback: saved }, fail: 'fail' } as const).map(
  ([name, onOpen]) =>
    defineAgent({
      name,
      description: name,
      input: z.string(),
      output: z.string(),
      policy: { breaker: { minimumCalls: 2, cooldown: '10 minutes' }, onOpen },
      act() {
        if (failuresLeft[name as 'fail']-- > 0) throw Object.assign(new Error('Down'), { status: 503 });
        return 'live rate';
      },
    }),
);
const tasks = quoters.map((quoter) =>
  defineTask({
    name: `quote-${quoter.name}`,
    description: 'Quotes a rate',
    input: z.object({}),
    run: (_input, { call }) => call(quoter, 'EUR'),
  }),
);

/** Runs in the planner, before it returns its plan. */
let whilePlanning = async (): Promise<unknown> => undefined;
const plannedIn: number[] = [];
const planner = agent('planner', async (_input, { term }) => {
  plannedIn.push(term);
  await whilePlanning();
  return { steps: [{ id: 'write', agent: 'writer', instruction: 'Write', input: {} }], result: 'write' };
});
const writer = agent('writer', (_input, { term }) => term);

let team: TestCadre;
beforeAll(async () => {
  team = await TestCadre.create(defineTeam({ agents: [...quoters, saved, planner, writer], tasks }));
});
afterAll(() => team.close());

test.each(['fallback', 'fail'])("a breaker's cooldown follows skipped time: %s", async (name) => {
  const quote = async () =>
    (await team.client.start(`quote-${name}`, {})).result().catch(({ message }) => message);
  expect(await quote()).toMatch(/saved rate|breaker/);
  expect(await quote()).toMatch(/saved rate|breaker/);
  await team.environment.sleep('1 hour');
  expect(await quote()).toBe('live rate');
});

test('a cooldown follows skipped time if the shared breaker answers slowly', async () => {
  const quote = async () => (await team.client.start('quote-fallback', {})).result();
  failuresLeft.fallback = Infinity;
  while ((await team.client.breakers.read('fallback')).kind === 'closed') await quote();
  failuresLeft.fallback = 0;
  await team.environment.sleep('1 hour');
  const { report } = TemporalBreakers.prototype as { report: TemporalBreakers['report'] };
  const slow = jest.spyOn(TemporalBreakers.prototype, 'report');
  slow.mockImplementationOnce(function (this: TemporalBreakers, ...args) {
    const reply = report.apply(this, args);
    // Blocks the process for longer than both time limits of a real server.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2200);
    return reply;
  });
  try {
    expect(await quote()).toBe('live rate');
    expect(slow).toHaveBeenCalled();
  } finally {
    slow.mockRestore();
  }
});

test('a leader that resigns during a decision repeats it in a higher term, which its steps get', async () => {
  const { leader } = team.client;
  const runGoal = async () => (await team.client.start({ goal: 'Write' })).result();
  expect(await runGoal()).toBe(1);
  whilePlanning = () => ((whilePlanning = async () => undefined), leader.resign());
  expect(await runGoal()).toBe(2);
  expect(plannedIn).toEqual([1, 1, 2]);
  expect(await leader.read()).toMatchObject({
    status: 'running',
    term: 2,
    past: [{ term: 1, how: 'resigned' }],
  });
});

test('a team without an election has no leader, as on a real server', async () => {
  const { environment } = team;
  const plain = await TestCadre.create({ ...defineTeam({ agents: [writer] }), environment });
  try {
    expect(await plain.client.leader.read()).toMatchObject({
      status: 'none',
      deciders: [expect.any(String)],
    });
    await expect(plain.client.leader.resign()).rejects.toMatchObject({ type: 'NoLeader' });
  } finally {
    await plain.close();
  }
});

describe('a visibility query', () => {
  const StartTime = Date.parse('2027-01-02T00:00:00Z');
  const run = {
    WorkflowId: 'a"1',
    RunId: 'r',
    WorkflowType: 'task',
    TaskQueue: 'q',
    ExecutionStatus: 'Running',
  };

  test.each([
    ['', true],
    ['WorkflowId = "a\\"1"', true],
    ["WorkflowType != 'task' or TaskQueue IN ('p', 'q')", true],
    ['WorkflowId STARTS_WITH "a" AND (RunId = "x" OR ExecutionStatus = "Failed")', false],
    ['RunId = "r" OR RunId = "x" AND RunId = "y"', true],
    ['StartTime BETWEEN "2027-01-01T00:00:00Z" AND "2027-01-03T00:00:00Z" AND RunId = "r"', true],
    ['CloseTime < "2028-01-01T00:00:00Z"', false],
  ])('%j is %s', (query, expected) => {
    expect(parseQuery(query)({ ...run, StartTime, CloseTime: undefined })).toBe(expected);
  });

  test.each(['Customer = "ada"', 'RunId IS NULL', 'RunId = "r" ORDER BY StartTime', '(RunId = "r"'])(
    '%j names the limit',
    (query) => expect(() => parseQuery(query)).toThrow('limit of the time-skipping test server'),
  );
});
