// A worker's throttles with a throttle in memory and a fake clock.
import { z } from 'zod';
import { type AgentDefinition, defineAgent } from '../../../../src/activities/define-agent';
import type { AgentThrottle } from '../../../../src/activities/throttle';
import type { Envelope } from '../../../../src/core/attempt/envelope';
import { IDLE_THROTTLE, LEASE, answerReport } from '../../../../src/features/throttle/core/throttle';
import { WorkerThrottles } from '../../../../src/features/throttle/worker/worker-throttles';

const agent = (name: string, throttle: unknown, more: Partial<AgentDefinition<unknown, unknown>> = {}) =>
  defineAgent({
    description: name,
    input: z.unknown(),
    output: z.unknown(),
    act: () => null,
    ...more,
    name,
    ...(throttle === undefined ? {} : { throttle: throttle as AgentThrottle }),
  });

describe('the option', () => {
  test.each([
    [3, '`throttle` of agent "crm" to be an object with `atOnce`, `perSecond` or both, got 3'],
    [{ key: 'crm' }, 'or both, got {"key":"crm"}'],
    [{ perMinute: 3 }, 'to have only key, atOnce, perSecond, got `perMinute`'],
    [{ atOnce: 0 }, '`throttle.atOnce` of agent "crm" to be a whole number from 1 to 1000, got 0'],
    [{ perSecond: 2.5 }, '`throttle.perSecond` of agent "crm" to be a whole number up to 100'],
    [{ key: '', atOnce: 1 }, '`throttle.key` of agent "crm" to be a function or 1 to 200 characters'],
  ])('%j is refused', (throttle, message) => expect(() => agent('crm', throttle)).toThrow(message));

  test('a local agent cannot have it', () => {
    expect(() => agent('crm', { atOnce: 1 }, { policy: { local: true } })).toThrow('`policy.local`');
  });

  const start = (...agents: ReturnType<typeof agent>[]) => new WorkerThrottles(agents, jest.fn(), jest.fn());

  test('agents with one key need the same limits', () => {
    const crm = agent('crm', { atOnce: 1 });
    expect(() => start(crm, agent('other', { key: 'crm', atOnce: 1 }))).not.toThrow();
    expect(() => start(crm, agent('other', { key: 'crm', atOnce: 2 }))).toThrow(
      '{"atOnce":1}, got {"atOnce":2}',
    );
  });

  test("the leader's agents and their fallbacks cannot have it", () => {
    const planner = agent('planner', undefined, { policy: { breaker: {}, onOpen: { fallback: 'spare' } } });
    expect(() => start(agent('planner', { atOnce: 1 }))).toThrow('the leader runs this agent');
    expect(() => start(planner, agent('spare', { atOnce: 1 }))).toThrow('the leader runs this agent');
  });
});

describe('an attempt', () => {
  beforeEach(() => jest.useFakeTimers());
  afterEach(() => jest.useRealTimers());

  function open(throttle: AgentThrottle = { atOnce: 1 }) {
    let state = IDLE_THROTTLE;
    const server = { isDown: false, keys: [] as string[], warn: jest.fn(), log: { warn: jest.fn() } };
    const throttles = new WorkerThrottles(
      [],
      async (key, report) => {
        server.keys.push(key);
        if (server.isDown) throw new Error('down');
        const [after, reply] = answerReport(state, report, Date.now(), Math.random);
        state = after;
        return reply;
      },
      server.warn,
    );
    const ask = (fields: Partial<Envelope> = {}) => {
      const controller = new AbortController();
      const permit = throttles.acquire(
        { name: 'crm', throttle },
        { root: 'root', step: 'step', kind: 'act', term: 0, version: 1, ...fields },
        {
          context: { signal: controller.signal, log: server.log },
          timeLeft: 60_000,
          kept: () => ({ attemptsUsed: 0, checkpoint: 7 }),
          abort: (reason) => controller.abort(reason),
        },
      );
      return { controller, permit, failure: permit.then(() => undefined).catch((error: unknown) => error) };
    };
    const run = async () => {
      const { controller, permit } = ask();
      await jest.advanceTimersByTimeAsync(10);
      (await permit).begin();
      return { controller, permit: await permit };
    };
    return { server, ask, run };
  }

  test('counts towards the rate for a second after its start, however long it runs', async () => {
    const { ask, run } = open({ perSecond: 1 });
    (await run()).permit.reportStart();
    const admitted = jest.fn();
    void ask().permit.then(admitted);
    await jest.advanceTimersByTimeAsync(999);
    expect(admitted).not.toHaveBeenCalled();
    await jest.advanceTimersByTimeAsync(10);
    expect(admitted).toHaveBeenCalled();
  });

  test('keeps its permit for 90 s, and the worker sends nothing afterwards', async () => {
    const { server, ask, run } = open();
    const { controller, permit } = await run();
    await jest.advanceTimersByTimeAsync(90_000);
    const { failure } = ask();
    await jest.advanceTimersByTimeAsync(10);
    expect(await failure).toMatchObject({
      type: 'Paced',
      details: { breaker: 'throttle crm', why: 'paced', checkpoint: 7 },
    });
    expect(controller.signal.aborted).toBe(false);
    permit.release();
    await jest.advanceTimersByTimeAsync(10);
    expect(jest.getTimerCount()).toBe(0);
    expect(server.warn).not.toHaveBeenCalled();
  });

  test('waits if the throttle does not answer', async () => {
    const { server, ask } = open();
    server.isDown = true;
    const [step, undo] = [ask(), ask({ kind: 'undo' })];
    await jest.advanceTimersByTimeAsync(60_000);
    expect(await step.failure).toMatchObject({
      type: 'Paced',
      message: 'The step waits for the throttle crm: it does not answer; next try in 5 s',
    });
    expect(await step.failure).not.toHaveProperty('details.began');
    expect(await undo.failure).toMatchObject({ type: 'HandedBack', details: { attemptsUsed: 0 } });
    expect(server.warn).toHaveBeenCalledTimes(1);
    expect(jest.getTimerCount()).toBe(0);
  });

  test("of a compensation reports a long wait in the worker's log", async () => {
    const { server, ask, run } = open();
    await run();
    const { failure } = ask({ kind: 'undo' });
    await jest.advanceTimersByTimeAsync(20_000);
    expect(await failure).toMatchObject({ type: 'HandedBack', details: { attemptsUsed: 0 } });
    expect(server.log.warn.mock.calls).toEqual([
      ['The compensation waits for the throttle crm: its limit is reached'],
    ]);
  });

  test('is aborted before its permit expires', async () => {
    const { server, run } = open();
    const { controller } = await run();
    server.isDown = true;
    await jest.advanceTimersByTimeAsync(LEASE - 1000);
    expect(controller.signal.reason).toMatchObject({
      details: { why: 'failing', began: true, attemptsUsed: 0 },
    });
  });

  test('leaves the line when it is cancelled', async () => {
    const { ask, run } = open();
    const { permit } = await run();
    const { controller, failure } = ask();
    await jest.advanceTimersByTimeAsync(10);
    controller.abort('cancelled');
    expect(await failure).toBe('cancelled');
    permit.release();
    await run();
  });

  test('loses its permit if it ignores its signal', async () => {
    const { run } = open();
    (await run()).controller.abort();
    await jest.advanceTimersByTimeAsync(LEASE);
    expect((await run()).permit.lost).toBeUndefined();
  });

  test('has the key of its tenant, and fails without one', async () => {
    const { server, ask } = open({ key: ({ tenant }) => tenant as string, atOnce: 1 });
    ask({ tenant: 'acme' });
    expect(server.keys).toEqual(['acme']);
    expect(await ask().failure).toMatchObject({
      type: 'AgentInputInvalid',
      message: expect.stringContaining('the result of `throttle.key` of agent "crm"'),
    });
  });
});
