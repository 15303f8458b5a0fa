import type { TunerHolder, WorkerOptions } from '@temporalio/worker';
import { modelAgent } from '../../../src/models/model-agent';
import { type Load, watchLoad } from '../../../src/workers/slots/process-load';
import { allowFixedSlots, slotOptions } from '../../../src/workers/slots/slot-options';
import type { StepSlots } from '../../../src/workers/slots/step-slots';
import { agent } from '../../support/agents';

const definition = { description: 'Helps', model: 'openai/gpt-6-luna', instructions: 'Help.' };
const agents = [
  modelAgent({ name: 'chat', ...definition }),
  modelAgent({ name: 'coder', ...definition, workspace: true }),
  agent('plain', () => 'done'),
];

test.each([
  ['chat', 1000],
  ['chat.compensate', 100],
  ['coder', 100],
  ['plain', 100],
])('a worker without load has slots for this many steps of %s: %i', (activityType, count) => {
  const slots = (slotOptions({ agents }).tuner as TunerHolder).activityTaskSlotSupplier as StepSlots;
  const permits = [];
  for (let permit = slots.tryReserveSlot(); permit !== null; permit = slots.tryReserveSlot()) {
    slots.markSlotUsed({ permit, slotInfo: { type: 'activity', activityType } });
    permits.push(permit);
  }
  for (const permit of permits) slots.releaseSlot({ permit });
  expect(permits).toHaveLength(count);
});

test('a function has 100 fixed slots', () => {
  expect(slotOptions({ agents, lifetime: 60_000 })).toEqual({
    maxConcurrentActivityTaskExecutions: 100,
    maxConcurrentLocalActivityExecutions: 10_000,
  });
});

test('a plugin that sets a number of slots gets fixed slots', () => {
  const options: WorkerOptions = { taskQueue: 'shop', ...slotOptions({ agents, concurrency: 7 }) };
  expect(allowFixedSlots(options, 7)).toBe(options);
  expect(allowFixedSlots({ ...options, maxConcurrentWorkflowTaskExecutions: 5 }, 7)).toEqual({
    taskQueue: 'shop',
    maxConcurrentWorkflowTaskExecutions: 5,
    maxConcurrentActivityTaskExecutions: 7,
    maxConcurrentLocalActivityExecutions: 10_000,
  });
});

test('the tuner of a plugin is refused together with a concurrency', () => {
  const tuner = { tunerOptions: { targetCpuUsage: 0.8, targetMemoryUsage: 0.8 } };
  expect(allowFixedSlots({ taskQueue: 'shop', tuner }).tuner).toBe(tuner);
  expect(() => allowFixedSlots({ taskQueue: 'shop', tuner }, 7)).toThrow('`concurrency` is 7');
});

test('the load shows a blocked event loop', async () => {
  let stop = (): void => undefined;
  const load = new Promise<Load>((resolve) => (stop = watchLoad(resolve)));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  const { delay } = await load;
  stop();
  expect(delay).toBeGreaterThan(100);
});
