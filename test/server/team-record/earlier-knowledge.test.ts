// Workers of 0.7.0 keep working after a new worker has created the record, so its time does not tell whose work is earlier.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { hostname } from 'node:os';
import { z } from 'zod';
import { defineTask } from '../../../src';
import { describeQueue } from '../../../src/client/deployment/queue';
import { Replica } from '../../../src/knowledge';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { RecordStage } from './stage';

const stage = new RecordStage();
const clerk = agent('clerk', (_input, { knowledge }) => knowledge.set('paid').values());
const work = defineTask({
  name: 'work',
  description: 'Lists the paid invoices',
  input: z.object({}),
  run: (input, { call }) => call(clerk, input),
});

const startTeam = () =>
  stage.startWorker({ agents: [clerk], tasks: [work], roles: ['leader', 'workflows', 'agents'] });

/** Gives the team an entry that was written at `time`. */
async function addInvoice(time: number): Promise<void> {
  const client = stage.client();
  await (await client.start('work', {})).result();
  const earlier = Replica.create('earlier', { now: () => time });
  earlier.knowledge.set('paid').add('invoice 1');
  await client.knowledge.exchange(earlier, { agent: 'clerk' });
  await until(async () => (await client.knowledge.read()).crdts.length > 0);
}

async function waitUntilListed(id: string): Promise<void> {
  await until(async () => {
    for await (const task of stage.client().list()) if (task.id === id) return true;
    return false;
  });
}

test('a name that old workers first write while a new one waits is an earlier name', async () => {
  const old = spawn('cat');
  const identity = `${old.pid}@${hostname()}/0.7.0+abc/team`;
  let writtenAt: number;
  try {
    await stage.startWorker({ identity, ignoresRecord: true });
    await until(
      async () => (await describeQueue(stage.temporal, stage.cadre, 'activity')).pollers.length > 0,
    );
    await stage.stopWorkers();
    await startTeam();
    // The schedule sets its time in its first workflow task, which the read waits for.
    await stage.record();
    writtenAt = Date.now();
  } finally {
    old.kill();
  }
  await once(old, 'exit');
  await addInvoice(writtenAt);
  expect(await stage.client().knowledge.listUnmigrated()).toEqual(['paid']);
});

test('a task that an old worker has begun after the creation of the record prevents a copy', async () => {
  await stage.startWorker();
  const client = stage.client();
  const task = await client.start('work', {}, { tenant: 'acme' });
  // An old worker completes the first workflow task without the patch.
  const { workflowService, options } = stage.temporal;
  const { namespace } = options;
  const taskQueue = { name: stage.cadre };
  const { taskToken } = await stage.temporal.withDeadline(Date.now() + 60_000, () =>
    workflowService.pollWorkflowTaskQueue({ namespace, taskQueue }),
  );
  await workflowService.respondWorkflowTaskCompleted({ namespace, taskToken });
  await waitUntilListed(task.id);
  await expect(client.knowledge.migrate('paid', { to: ['acme'] })).rejects.toThrow(
    `would lack their changes: ${task.id}.`,
  );
});

test('a task that has waited for the first new worker does not prevent a copy', async () => {
  const client = stage.client();
  const task = await client.start('work', {}, { tenant: 'acme' });
  // No worker runs its step, so the task stays open.
  await stage.startWorker({ agents: [clerk], tasks: [work], roles: ['leader', 'workflows'] });
  await until(async () => {
    const { events } = await stage.temporal.workflow.getHandle(task.id).fetchHistory();
    return events?.some((event) => event.workflowTaskCompletedEventAttributes) === true;
  });
  await waitUntilListed(task.id);
  await expect(client.knowledge.migrate('paid', { to: ['acme'] })).rejects.toThrow(
    'has no collection "paid"',
  );
});
