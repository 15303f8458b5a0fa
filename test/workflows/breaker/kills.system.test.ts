// Checks the state of breakers after the process that runs them was killed, and how their runs end.
// `kills.long.test.ts` has other faults, and tasks that wait in the meantime.
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { Worker } from '@temporalio/worker';
import { TemporalBreakers } from '../../../src/client/breaker/breakers';
import type { BreakerState } from '../../../src/core/breaker/breaker';
import type { BreakerReply, BreakerReport } from '../../../src/core/breaker/report';
import { BREAKER_DEFAULTS, type BreakerSettings } from '../../../src/core/breaker/settings';
import { breakerId, breakersQueue } from '../../../src/core/naming/names';
import { PREBUILT_BUNDLE } from '../../../src/workers/build-id';
import { installRuntime } from '../../../src/workers/runtime';
import { BreakerFleet, type BreakerTeam } from '../../support/breaker-fleet';
import { type CliProcess, until } from '../../support/cli';
import { rounds } from '../../support/size';
import { createTimeSkippingEnvironment } from '../../support/time-skipping';

const PATIENCE = 60_000;
const HOUR = 60 * 60 * 1000;
const PROBES = 3;
const WELL = { calls: 1, failures: 0, slow: 0, began: 10, ended: 0 };
const FAILED = { ...WELL, failures: 1 };

/** Opens at the first failure, for an hour. */
const SETTINGS: BreakerSettings = {
  ...BREAKER_DEFAULTS,
  window: { calls: 1000 },
  minimumCalls: 1,
  cooldown: HOUR,
  cooldownMax: HOUR,
  maxProbeTime: HOUR,
  probes: PROBES,
};

const reportOf = (more: Partial<BreakerReport>): BreakerReport => ({
  settings: SETTINGS,
  calls: [],
  probes: [],
  refused: 0,
  wanted: 0,
  ...more,
});

let fleet: BreakerFleet;
let team: BreakerTeam<'guarded'>;
let host: CliProcess | undefined;
let breakers: TemporalBreakers;
beforeAll(async () => {
  fleet = await BreakerFleet.start();
  team = await fleet.team('kills', { agents: { guarded: { breaker: {} } }, concurrency: 1 });
  breakers = new TemporalBreakers(team.client.temporal, team.cadre);
  [host] = await team.workers(1, 'workflows');
});
afterAll(() => fleet.close());

/** Repeats `ask` until there is an answer. A busy or new worker may not answer in time. */
async function answered<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
  for (const deadline = Date.now() + PATIENCE; ; await delay(20)) {
    try {
      return await ask();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

const tell = (key: string, more: Partial<BreakerReport>, to = breakers): Promise<BreakerReply> =>
  answered(() => to.report(key, reportOf(more)));
const stateOf = (key: string): Promise<BreakerState> =>
  answered(async () => (await breakers.read(key)).state);

const handleOf = (key: string) => team.client.temporal.workflow.getHandle(breakerId(team.cadre, key));

test('a breaker keeps its state when the process that runs it is killed', async () => {
  const closed = { ...SETTINGS, minimumCalls: 1000 };
  await tell('closed', { settings: closed, calls: [FAILED] });
  await tell('open', { calls: [FAILED] });
  const brief = { ...SETTINGS, cooldown: 10, cooldownMax: 10 };
  await tell('halfOpen', { settings: brief, calls: [FAILED] });
  await until(
    async () => (await tell('halfOpen', { settings: brief, wanted: 1 })).permits.length > 0,
    PATIENCE,
  );
  await team.client.breakers.operate('isolated', 'isolate', { note: 'maintenance' });
  const kinds = ['closed', 'open', 'halfOpen', 'isolated'];
  const states = (): Promise<BreakerState[]> => Promise.all(kinds.map(stateOf));
  const before = await states();
  expect(before.map(({ phase }) => phase.kind)).toEqual(kinds);

  host?.kill('SIGKILL');
  await host?.ended;
  [host] = await team.workers(1, 'workflows');
  expect(await states()).toEqual(before);

  // Later calls are decided by this state.
  const [wellKnown, , probed] = before;
  expect(await tell('open', { wanted: 1 })).toMatchObject({ view: { kind: 'open' }, permits: [] });
  expect(await tell('isolated', { wanted: 1 })).toMatchObject({ view: { kind: 'isolated' }, permits: [] });
  await tell('halfOpen', { settings: brief, wanted: 2 * PROBES });
  expect(await stateOf('halfOpen')).toMatchObject({ granted: PROBES, phase: { since: probed?.phase.since } });
  await tell('closed', { settings: closed, calls: [FAILED] });
  const { phase } = await stateOf('closed');
  if (phase.kind !== 'closed' || wellKnown?.phase.kind !== 'closed') throw new Error('It is not closed');
  expect(phase.window.failures).toBeGreaterThan(wellKnown.phase.window.failures);
});

test('a breaker that is terminated while open starts closed, and opens again', async () => {
  await tell('terminated', { calls: [FAILED] });
  expect(await stateOf('terminated')).toMatchObject({ opened: 1, phase: { kind: 'open' } });
  await handleOf('terminated').terminate('by a person');
  expect((await tell('terminated', { wanted: 1 })).view.kind).toBe('closed');
  expect((await tell('terminated', { calls: [FAILED] })).view.kind).toBe('open');
  expect(await stateOf('terminated')).toMatchObject({ opened: 1, phase: { kind: 'open' } });
});

describe('a breaker that continues in a new run under load', () => {
  const key = 'load';
  const settings: BreakerSettings = { ...SETTINGS, minimumCalls: 1000, cooldown: 10, cooldownMax: 10 };

  /** Sends reports, ten at a time, until the breaker continues in a new run or the maximum is reached. */
  async function drive(
    more: Partial<BreakerReport>,
    most: number,
  ): Promise<{ sent: number; replies: BreakerReply[] }> {
    const report = reportOf({ settings, ...more });
    const replies: BreakerReply[] = [];
    let run: string | undefined;
    let sent = 0;
    while (sent < most) {
      const settled = await Promise.allSettled(
        Array.from({ length: 10 }, () => breakers.report(key, report)),
      );
      sent += settled.length;
      for (const reply of settled) if (reply.status === 'fulfilled') replies.push(reply.value);
      const now = (await handleOf(key).describe()).runId;
      run ??= now;
      if (now !== run) break;
    }
    return { sent, replies };
  }

  test.each(['closed', 'isolated'] as const)(
    'loses no report that it answered, and stays %s',
    async (kind) => {
      if (kind === 'isolated') await team.client.breakers.operate(key, 'isolate', { note: 'load' });
      const before = await stateOf(key);
      const { sent, replies } = await drive({ calls: [WELL], refused: 1 }, 900);
      expect(sent).toBeLessThan(900);
      expect(replies.length).toBeGreaterThan(0);
      expect(new Set(replies.map(({ view }) => view.kind))).toEqual(new Set([kind]));
      const after = await stateOf(key);
      const counts = [after.refused - before.refused];
      if (after.phase.kind === 'closed') counts.push(after.phase.window.calls);
      else expect(after.phase).toEqual(before.phase);
      for (const count of counts) {
        expect(count).toBeGreaterThanOrEqual(replies.length);
        expect(count).toBeLessThanOrEqual(sent);
      }
    },
    120_000,
  );

  test('never grants more permits than probes', async () => {
    await team.client.breakers.operate(key, 'release');
    await team.client.breakers.operate(key, 'trip', { note: 'load' });
    const { replies } = await drive({ wanted: 1 }, rounds(50, 300));
    expect(replies.flatMap(({ permits }) => permits).length).toBeLessThanOrEqual(PROBES);
    const { phase, granted } = await stateOf(key);
    expect(granted).toBe(PROBES);
    expect(phase).toMatchObject({ kind: 'halfOpen', permits: [{ id: '1' }, { id: '2' }, { id: '3' }] });
  }, 120_000);
});

test('a breaker that was closed and idle for ten minutes ends, and the next report starts it again', async () => {
  installRuntime('ERROR');
  const cadre = `quiet-${randomUUID().slice(0, 8)}`;
  const environment = await createTimeSkippingEnvironment();
  const worker = await Worker.create({
    connection: environment.nativeConnection,
    taskQueue: breakersQueue(cadre),
    workflowBundle: { codePath: PREBUILT_BUNDLE },
  });
  await worker.runUntil(async () => {
    const quiet = new TemporalBreakers(environment.client, cadre);
    // `tell` repeats a report that times out, and each copy counts. They must not open the breaker.
    const report = { settings: { ...BREAKER_DEFAULTS, minimumCalls: 1000 }, calls: [FAILED] };
    await tell('quiet', report, quiet);
    const handle = environment.client.workflow.getHandle(breakerId(cadre, 'quiet'));
    await environment.sleep('9m');
    expect((await handle.describe()).status.name).toBe('RUNNING');
    await environment.sleep('2m');
    await until(async () => (await handle.describe()).status.name === 'COMPLETED');
    await tell('quiet', report, quiet);
    const { running, state } = await quiet.read('quiet');
    expect(running).toBe(true);
    expect(state.phase.kind === 'closed' && state.phase.window.calls).toBeGreaterThan(0);
  });
  await environment.teardown();
}, 120_000);
