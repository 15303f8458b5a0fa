import { z } from 'zod';
import { defineAgent, defineTask } from '../../../src';
import { Gates } from '../../support/gates';
import { startServerCadre } from '../../support/server-cadre';

const gates = new Gates();
const calls: string[] = [];
const crm = defineAgent({
  name: 'crm',
  description: 'Calls the CRM',
  input: z.number(),
  output: z.null(),
  throttle: { atOnce: 1, perSecond: 5 },
  async act(_number, { tenant = '' }) {
    calls.push(tenant);
    await gates.pass('crm');
    return null;
  },
});
const all = defineTask({
  name: 'all',
  description: 'Calls the CRM several times',
  input: z.number(),
  run: (length, { call }) => Promise.all(Array.from({ length }, (_, n) => call(crm, n))),
});

test('a tenant does not wait for the backlog of another one', async () => {
  const cadre = await startServerCadre([crm], { tasks: [all] });
  /** Starts a task, and waits until `sleepers` of its steps are in the backlog. */
  const start = async (tenant: string, steps: number, sleepers: number) => {
    const task = await cadre.client.start('all', steps, { tenant });
    const asleep = new Set<string>();
    for await (const event of task.events({ follow: true })) {
      if (event.type === 'stepRefused' && event.retryAfter >= 15 * 60_000) asleep.add(event.step);
      if (asleep.size === sleepers) break;
    }
    return task;
  };
  try {
    const tasks = [await start('big', 16, 15), await start('small', 1, 1)];
    gates.open('crm');
    await Promise.all(tasks.map((task) => task.result()));
    // The step is the second to be woken. Several steps are woken at once, and arrive in any order.
    expect(calls.indexOf('small')).toBeLessThan(12);
  } finally {
    gates.openAll();
    await cadre.close();
  }
});
