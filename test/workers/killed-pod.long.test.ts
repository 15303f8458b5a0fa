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

  test('a crash of the database during the removal of a note only delays the write', async () => {
    await stage.startWorker();
    const task = await stage.order('think-then-book');
    await stage.waitForNote('think-then-book 1');
    await stage.startWorker();
    await runSql(
      stage.address,
      `CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
         IF pg_postmaster_start_time() < TG_ARGV[0]::timestamptz THEN PERFORM pg_sleep(600); END IF; RETURN NEW; END $$;
       CREATE TRIGGER hold BEFORE UPDATE ON cadre_store.objects FOR EACH ROW
         WHEN (OLD.bytes > 0 AND NEW.bytes = 0) EXECUTE FUNCTION hold('${new Date().toISOString()}')`,
    );
    stage.release();
    const sleeping = "SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
    await until(async () => (await runSql(stage.address, sleeping)).length > 0);
    await stage.postgres.crash();
    // This outlasts the worker's probe, after which its requests fail at once.
    await delay(5000);
    expect(stage.bookings).toEqual([]);
    await stage.postgres.restart();
    expect(await task.result()).toBe('Done.');
    expect(stage.calls).toEqual(['think-then-book 1', 'think-then-book 2']);
    expect(stage.bookings).toEqual(['done']);
  }, 300_000);

  test('a kill during a graceful stop repeats only the open model call, also after another kill', async () => {
    const owner = await stage.startWorker();
    const task = await stage.order('book-then-think');
    await stage.waitForNote('book-then-think 2');
    const [idle] = await Promise.all([stage.startWorker(), stage.startWorker()]);
    idle.kill('SIGKILL');
    owner.kill('SIGTERM');
    await owner.says(/stopping/i);
    owner.kill('SIGKILL');
    expect(await task.result()).toBe('Done.');
    expect(stage.calls).toEqual(['book-then-think 1', 'book-then-think 2', 'book-then-think 2']);
    expect(stage.bookings).toEqual(['done']);
    await until(async () => (await stage.listRows()).length === 1);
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
