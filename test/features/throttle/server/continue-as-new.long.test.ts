// Sleeping steps in a task and a throttle that both continue as new often.
import { z } from 'zod';
import { defineAgent, defineTask } from '../../../../src';
import { Gates } from '../../../support/gates';
import { startServerCadre } from '../../../support/server-cadre';

const STEPS = 12;
const gates = new Gates();
const fields = { description: 'Calls the CRM', input: z.number() };
const crm = defineAgent({
  ...fields,
  name: 'crm',
  output: z.number(),
  throttle: { atOnce: 1 },
  act: async (n) => (await gates.pass('crm'), n),
});
const task = defineTask({
  ...fields,
  name: 'all',
  run: (length, { call }) => Promise.all(Array.from({ length }, (_, n) => call(crm, n))),
});

test('sleeping steps are woken in later runs of their task', async () => {
  const settings = [{ key: 'limit.historyCount.suggestContinueAsNew', value: 60 }];
  const cadre = await startServerCadre([crm], { tasks: [task], settings });
  try {
    const handle = await cadre.client.start('all', STEPS);
    const sleepers = new Set<string>();
    let runs = 1;
    for await (const event of handle.events({ follow: true })) {
      if (event.type === 'stepRefused' && event.retryAfter >= 15 * 60_000) sleepers.add(event.step);
      if (event.type === 'continuedAsNew') runs += 1;
      if (sleepers.size === STEPS - 1) gates.open('crm');
    }
    expect(await handle.result()).toHaveLength(STEPS);
    expect([sleepers.size, runs > 2]).toEqual([STEPS - 1, true]);
  } finally {
    gates.openAll();
    await cadre.close();
  }
});
