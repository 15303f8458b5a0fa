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

  test('a stall repeats nothing, and a kill repeats only the open model call', async () => {
    const owner = await stage.startWorker();
    await stage.order('keep-booking');
    await until(() => stage.bookings.length === 1);
    const task = await stage.order('book-then-think');
    await until(() => stage.bookings.length === 2);
    await stage.waitForNote('book-then-think 2');
    const other = await stage.startWorker();
    const calls = [...stage.calls];
    for (const { content } of await stage.listRows()) expect(String(content)).not.toContain('token');

    owner.kill('SIGSTOP');
    await delay(5000);
    owner.kill('SIGCONT');
    expect(await stage.readAttempt('book-then-think')).toBe(1);

    owner.kill('SIGKILL');
    expect(await task.result()).toBe('Done.');
    expect(stage.calls).toEqual([...calls, 'book-then-think 2']);
    expect(stage.bookings).toEqual(['done', 'open']);
    expect(await stage.readAttempt('keep-booking')).toBe(1);

    other.kill('SIGTERM');
    await other.ended;
    expect(await stage.listRows()).toEqual([]);
  }, 300_000);

  test('a worker that cannot log in for a while repeats no call and no write', async () => {
    const sql = (text: string) => runSql(stage.address, text);
    await sql("CREATE ROLE owner SUPERUSER LOGIN PASSWORD 'first'");
    await stage.startWorker(
      Object.assign(new URL(stage.address), { username: 'owner', password: 'first' }).href,
    );
    const task = await stage.order('think-then-book');
    await stage.waitForNote('think-then-book 1');
    await stage.startWorker();

    await sql("ALTER ROLE owner PASSWORD 'second'");
    await sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'owner'");
    await until(async () => (await stage.listRows('bytes > 0')).length === 0);
    await delay(2000);
    expect(await stage.readAttempt('think-then-book')).toBe(1);

    await sql("ALTER ROLE owner PASSWORD 'first'");
    stage.release();
    expect(await task.result()).toBe('Done.');
    expect(stage.calls).toEqual(['think-then-book 1', 'think-then-book 2']);
    expect(stage.bookings).toEqual(['done']);
  }, 300_000);
});
