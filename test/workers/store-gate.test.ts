import { HEALTH, StoreHealth } from '../../src/storage/store-health';
import { StepSlots } from '../../src/workers/slots/step-slots';
import { StoreGate } from '../../src/workers/outages/store-gate';

const PROBLEM = 'Cannot use the database';

async function start() {
  const probe = jest.fn(() => Promise.resolve());
  const health = new StoreHealth('database', probe);
  const log = { warn: jest.fn(), error: jest.fn() };
  const gate = new StoreGate([{ [HEALTH]: health }, { [HEALTH]: health }, {}], log);
  await gate.check();
  await gate.run();
  return { probe, health, log, gate, slots: new StepSlots(5, new Set()).behind(gate) };
}

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test('a worker probes its store at the start and after a failure, but not while it is idle', async () => {
  const { probe, health, log, gate } = await start();
  await jest.advanceTimersByTimeAsync(3_600_000);
  expect(probe).toHaveBeenCalledTimes(1);
  health.reportFailure();
  await jest.advanceTimersByTimeAsync(3_600_000);
  expect([probe.mock.calls.length, gate.isOpen, log.error.mock.calls]).toEqual([2, true, []]);
});

test('a worker has no slot until its store answers again, and says why once', async () => {
  jest.useRealTimers();
  const { probe, health, log, slots } = await start();
  probe.mockRejectedValueOnce(new Error(PROBLEM)).mockRejectedValueOnce(new Error(PROBLEM));
  await new Promise((resolve) => {
    log.error.mockImplementation(resolve);
    health.reportFailure();
  });
  expect(slots.tryReserveSlot()).toBeNull();
  await slots.reserveSlot({} as never, new AbortController().signal);
  expect(probe).toHaveBeenCalledTimes(4);
  expect(log.error.mock.calls).toEqual([[expect.stringContaining(PROBLEM)]]);
});

test('a probe without an answer closes the gate', async () => {
  const { probe, health, gate } = await start();
  probe.mockReturnValue(new Promise(() => undefined));
  health.reportFailure();
  await jest.advanceTimersByTimeAsync(10_000);
  expect(gate.problem).toBe('database has not answered for 10 s');
});

test('requests to a store that is down fail at once, but only while the worker stops', async () => {
  const { probe, health, gate } = await start();
  const request = () => health.run('ArtifactsUnavailable', () => Promise.resolve('answer'));
  const failed = jest.fn();
  health.run('ArtifactsUnavailable', () => new Promise(() => undefined)).catch(failed);
  probe.mockRejectedValue(new Error(PROBLEM));
  health.reportFailure();
  await jest.advanceTimersByTimeAsync(0);
  expect([gate.isOpen, failed.mock.calls]).toEqual([false, []]);
  gate.shutdown();
  await expect(request()).rejects.toThrow(PROBLEM);
  await jest.advanceTimersByTimeAsync(0);
  expect(failed).toHaveBeenCalledTimes(1);
  gate.close();
  expect(await request()).toBe('answer');
});
