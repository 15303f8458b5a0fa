// A worker keeps running after the password of its database has changed, on real servers.
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from 'pg';
import { until } from '../../support/cli';
import { HAS_POSTGRES } from '../../support/postgres-server';
import {
  client,
  createRole,
  finishPayments,
  model,
  paid,
  startWorker,
  useServers,
  waits,
} from './rotation-stage';

(HAS_POSTGRES ? describe : describe.skip)('a worker', () => {
  useServers();

  test('that keeps running with the old password leaves new work to a healthy one', async () => {
    const role = await createRole();
    const old = await startWorker(role);
    finishPayments();
    model.becomes(() => 'A text');
    await role.setPassword('second');
    // The old worker is still alone, and does not know yet.
    const work = await Promise.all([
      client.start('pay', { order: 'A' }),
      client.start('write', { order: 'B' }),
      client.thread('chat', { agent: 'writer' }).send('Hello'),
    ]);
    await until(() => old.worker.storeProblem !== undefined);
    await startWorker(await createRole());
    await Promise.all(work.map((one) => one.result()));
    expect([paid, waits().length]).toEqual([['A'], 1]);
  });

  test('takes steps again without a restart when its password is valid again', async () => {
    const role = await createRole();
    const { worker } = await startWorker(role);
    finishPayments();
    await role.setPassword('second');
    const orders = Array.from({ length: 15 }, (_, index) => `${index}`);
    const tasks = await Promise.all(orders.map((order) => client.start('pay', { order })));
    await until(() => worker.storeProblem !== undefined);
    await role.setPassword('first');
    await Promise.all(tasks.map((task) => task.result()));
    expect(paid.toSorted()).toEqual(orders.toSorted());
    // Two minutes after its last attempt, a worker makes no query, so that the database can sleep.
    await delay(122_000);
    const queries = jest.spyOn(Client.prototype, 'query');
    await delay(12_000);
    expect(queries).not.toHaveBeenCalled();
  }, 300_000);
});
