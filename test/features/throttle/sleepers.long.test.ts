// Steps that sleep in the backlog of a throttle.
import { z } from 'zod';
import { defineAgent, defineTask } from '../../../src';
import { WAKE_STEP_SIGNAL } from '../../../src/core/naming/names';
import { until } from '../../support/cli';
import { Gates } from '../../support/gates';
import { startServerCadre } from '../../support/server-cadre';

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

test('a signal to one task does not wake the step of another task on that worker', async () => {
  const held = new Gates();
  const slow = defineAgent({
    ...fields,
    name: 'slow',
    output: z.number(),
    throttle: { atOnce: 1 },
    act: async (n) => (await held.pass('slow'), n),
  });
  const pair = defineTask({
    ...fields,
    name: 'pair',
    run: (n, { call }) => Promise.all(['a', 'b'].map((id) => call(slow, n, { id: `${id}${n}` }))),
  });
  const cadre = await startServerCadre([slow], { tasks: [pair] });
  const startSleeper = async (n: number) => {
    const handle = await cadre.client.start('pair', n);
    for await (const event of handle.events({ follow: true }))
      if (event.type === 'stepRefused' && event.retryAfter >= 15 * 60_000)
        return { step: event.step, workflow: cadre.client.temporal.workflow.getHandle(handle.id) };
    throw new Error('No step has slept');
  };
  try {
    const [first, second] = [await startSleeper(1), await startSleeper(2)];
    await first.workflow.signal(WAKE_STEP_SIGNAL, second.step);
    // A query is answered after the signals before it.
    await first.workflow.query('state');
    await second.workflow.signal(WAKE_STEP_SIGNAL, 'unknown');
    await second.workflow.query('state');
    const { events } = await second.workflow.fetchHistory();
    expect(events?.filter((event) => event.timerCanceledEventAttributes)).toEqual([]);
  } finally {
    held.openAll();
    await cadre.close();
  }
});

test('a sleeping step is woken when a permit is free, also behind a cancelled one', async () => {
  const held = new Gates();
  const seen: number[] = [];
  const slow = defineAgent({
    ...fields,
    name: 'slow',
    output: z.number(),
    throttle: { atOnce: 1 },
    act: async (n) => (seen.push(n), await held.pass('slow'), n),
  });
  const single = defineTask({ ...fields, name: 'single', run: (n, { call }) => call(slow, n) });
  const cadre = await startServerCadre([slow], { tasks: [single] });
  const startSleeper = async (n: number) => {
    const handle = await cadre.client.start('single', n);
    for await (const event of handle.events({ follow: true }))
      if (event.type === 'stepRefused' && event.retryAfter >= 15 * 60_000) break;
    return handle;
  };
  try {
    const holder = await cadre.client.start('single', 0);
    await until(() => seen.includes(0));
    const cancelled = await startSleeper(1);
    const others = [await startSleeper(2), await startSleeper(3)];
    await cancelled.cancel();
    await cancelled.result().catch(() => undefined);
    held.open('slow');
    await Promise.all([holder, ...others].map((one) => one.result()));
    expect(seen.toSorted((a, b) => a - b)).toEqual([0, 2, 3]);
  } finally {
    held.openAll();
    await cadre.close();
  }
});
