// The default slots of real workers on a real server.
import { temporal } from '@temporalio/proto';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { step } from '../../../src/activities/tasks/step';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { modelAgent } from '../../../src/models/model-agent';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { Gates } from '../../support/gates';
import { startServerCadre } from '../../support/server-cadre';

const TIMEOUT = 240_000;

test(
  'one worker keeps 150 model calls open, and repeats none',
  async () => {
    const gates = new Gates();
    let calls = 0;
    const model = await ScriptedModel.start(async () => {
      calls += 1;
      if (calls === 150) gates.openAll();
      await gates.pass('answer');
      return 'Monday';
    });
    Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'scripted' });
    const support = modelAgent({
      name: 'support',
      description: 'Helps',
      model: 'openai/gpt-6-luna',
      instructions: 'Help.',
    });
    const ask = defineTask({
      name: 'ask',
      description: 'Asks',
      input: z.string(),
      plan: (text) => step(support, text),
    });
    const cadre = await startServerCadre([support], { tasks: [ask] });
    try {
      const start = () => cadre.client.start('ask', 'When?');
      const tasks = await Promise.all(Array.from({ length: 150 }, start));
      await Promise.all(tasks.map((task) => task.result()));
      expect(calls).toBe(150);
    } finally {
      gates.openAll();
      await cadre.close();
      await model.close();
    }
  },
  TIMEOUT,
);

/** Starts a batch of four ranges. Returns the number of rows on each worker when 100 rows run. */
async function rowsPerWorker(workers: 1 | 2): Promise<number[]> {
  const gates = new Gates();
  const rows = Array.from({ length: workers }, () => 0);
  const teamOf = (worker: number) => {
    const hold = agent('hold', () => {
      rows[worker] = (rows[worker] ?? 0) + 1;
      return gates.pass('end');
    });
    const plan = (row: number) => step(hold, row);
    return {
      agents: [hold],
      tasks: [defineTask({ name: 'wait', description: 'Waits', input: z.number(), plan })],
    };
  };
  const { agents, tasks } = teamOf(0);
  const { client, connection, server, close } = await startServerCadre(agents, { tasks });
  // The SDK allows only one worker per connection and queue.
  const other = await NativeConnection.connect({ address: server.address });
  const measure = async (): Promise<number[]> => {
    const taskQueueType = temporal.api.enums.v1.TaskQueueType.TASK_QUEUE_TYPE_ACTIVITY;
    const request = { namespace: 'default', taskQueue: { name: 'cadre' }, taskQueueType };
    await until(
      async () => (await connection.workflowService.describeTaskQueue(request)).pollers.length === workers,
    );
    const numbers = Array.from({ length: 1525 }, (_, row) => row);
    const batch = await client.batch({ task: 'wait', rows: numbers, atOnce: 100 });
    await until(() => rows.reduce((sum, count) => sum + count) >= 100);
    const counts = [...rows];
    gates.openAll();
    for await (const { kind } of batch) expect(kind).toBe('completed');
    return counts;
  };
  try {
    if (workers === 1) return await measure();
    const options = {
      connection: other,
      artifacts: client.artifacts,
      identity: 'second',
      shutdownGrace: 1000,
    };
    const second = await CadreWorker.create({ ...options, ...teamOf(1), roles: ['agents'] });
    return await second.runUntil(measure);
  } finally {
    gates.openAll();
    await other.close();
    await close();
  }
}

test(
  'one worker runs all ranges of a batch at once',
  async () => {
    expect(await rowsPerWorker(1)).toEqual([100]);
  },
  TIMEOUT,
);

test(
  'a second worker gets ranges of a batch',
  async () => {
    expect(await rowsPerWorker(2)).not.toContain(0);
  },
  TIMEOUT,
);
