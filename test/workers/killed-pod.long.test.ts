// These tests use the real times of the watch.
import { setTimeout as delay } from 'node:timers/promises';
import { until } from '../support/cli';
import { HAS_POSTGRES, runSql } from '../support/postgres-server';
import { TwoMachines } from './two-machines';

(HAS_POSTGRES ? describe : describe.skip)('with two machines on PostgreSQL,', () => {
  let stage: TwoMachines;
  beforeEach(async () => {
    stage = await TwoMachines.start();
  }, 600_000);
  afterEach(() => stage.close());

  test('a restart of the database during a stall of 10 s repeats no call, also with a new worker', async () => {
    const owner = await stage.startWorker();
    const task = await stage.order('think-then-book');
    await stage.waitForNote('think-then-book 1');
    await stage.startWorker();
    owner.kill('SIGSTOP');
    await stage.postgres.restart();
    await stage.startWorker();
    await delay(10_000);
    owner.kill('SIGCONT');
    expect(await stage.readAttempt('think-then-book')).toBe(1);
    stage.release();
    expect(await task.result()).toBe('Done.');
    expect(stage.calls).toEqual(['think-then-book 1', 'think-then-book 2']);
    expect(stage.bookings).toEqual(['done']);
  }, 300_000);

  test('a later worker continues a killed step, and leaves the database after two idle minutes', async () => {
    const owner = await stage.startWorker();
    const task = await stage.order('think-then-book');
    await stage.waitForNote('think-then-book 1');
    owner.kill('SIGKILL');
    await stage.startWorker();
    expect(await task.result()).toBe('Done.');
    expect(stage.bookings).toEqual(['done']);

    const listSessions = () =>
      runSql(stage.address, "SELECT FROM pg_stat_activity WHERE application_name = 'cadre'");
    await delay(120_000);
    await until(async () => (await listSessions()).length === 0, 20_000);
    await delay(5000);
    expect(await listSessions()).toEqual([]);
    expect(await stage.listRows()).toEqual([]);
  }, 300_000);
});
