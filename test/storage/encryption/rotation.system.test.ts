// The password of the database changes while work runs, on real servers. Each worker has its own role.
import * as proto from '@temporalio/proto';
import { Client } from 'pg';
import { livePollers } from '../../../src/client/deployment/queue';
import { taskQueue } from '../../../src/core/naming/names';
import { until } from '../../support/cli';
import { HAS_POSTGRES } from '../../support/postgres-server';
import { S3Server } from '../../support/s3-server';
import {
  cadre,
  client,
  createRole,
  finishPayments,
  model,
  paid,
  payments,
  startWorker,
  useServers,
  waits,
} from './rotation-stage';

(HAS_POSTGRES ? describe : describe.skip)('a worker', () => {
  useServers();

  test('with the old password passes the results that it cannot write to its successor', async () => {
    const role = await createRole();
    const old = await startWorker(role);
    const before = model.calls.length;
    model.becomes(async () => (await payments, 'A text'));
    const task = await client.start('pay', { order: 'task' });
    const batch = await client.batch({ task: 'pay', rows: [{ order: 'row' }] });
    const turn = await client.thread('chat', { agent: 'writer' }).send('Hello');
    await until(() => paid.length === 2 && model.calls.length > before);
    await role.setPassword('second');
    finishPayments();
    await until(() => old.worker.storeProblem !== undefined);
    await old.stop();
    await startWorker(await createRole());
    let isDone = false;
    const results = Promise.all([task.result(), batch.results().next(), turn.result()]).finally(
      () => (isDone = true),
    );
    results.catch(() => undefined);
    await until(async () => isDone || (await client.inbox()).length > 0);
    expect(await client.inbox()).toEqual([]);
    expect(await results).toMatchObject(['receipt task', { value: { output: 'receipt row' } }, 'A text']);
    expect([paid.toSorted(), model.calls.length - before]).toEqual([['row', 'task'], 1]);
    const history = await client.temporal.workflow.getHandle(task.id).fetchHistory();
    const bytes = Buffer.from(proto.temporal.api.history.v1.History.encode(history).finish());
    expect(bytes.includes('receipt task')).toBe(false);
  });

  test('with the old password stops, and leaves the function of a task to its successor', async () => {
    const role = await createRole();
    const old = await startWorker(role);
    await role.setPassword('second');
    const task = await client.start('report', { order: 'A' });
    const history = () => client.temporal.workflow.getHandle(task.id).fetchHistory();
    const isParked = async () => (await task.describe()).state.phase.kind === 'needsAttention';
    const pauses = async () =>
      (await history()).events?.some((one) => one.timerStartedEventAttributes) === true;
    await until(pauses);
    expect(await isParked()).toBe(false);
    await old.stop();
    await startWorker(await createRole());
    expect(await task.result()).toHaveLength(100_000);
  });

  test('does not poll before it has reached its store', async () => {
    const role = await createRole();
    await role.setPassword('second');
    const { worker } = await startWorker(role);
    const ready = jest.fn();
    worker.onReady(ready);
    finishPayments();
    const task = await client.start('pay', { order: 'A' });
    const logins = jest.spyOn(Client.prototype, 'connect');
    await until(() => logins.mock.calls.length >= 2);
    expect(await livePollers(client.temporal, taskQueue(cadre))).toEqual([]);
    expect(ready).not.toHaveBeenCalled();
    await role.setPassword('first');
    expect(await task.result()).toBe('receipt A');
    expect(ready).toHaveBeenCalledTimes(1);
    expect(waits()).toEqual([expect.stringContaining('authentication failed')]);
  });

  test('with refused keys of a bucket waits, and stops without a poll', async () => {
    const bucket = await S3Server.start();
    const { worker, stop } = await startWorker({ ...bucket.environment(), AWS_ACCESS_KEY_ID: 'EARLIER' });
    expect(worker.storeProblem).toContain('403 InvalidAccessKeyId');
    await stop();
    expect(await livePollers(client.temporal, taskQueue(cadre))).toEqual([]);
    await bucket.close();
  });
});
