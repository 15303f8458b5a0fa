// Workflows that meet the faults of the time-skipping server.
import {
  CancellationScope,
  condition,
  proxyLocalActivities,
  sleep,
  upsertSearchAttributes,
} from '@temporalio/workflow';
import { defineSearchAttributeKey } from '@temporalio/common';

/** A local activity keeps its workflow task open. */
const local = proxyLocalActivities<{ waitForClock(time: number): Promise<void>; hold(): Promise<void> }>({
  startToCloseTimeout: '1 minute',
});

/** Cancels a timer of `length` ms, in a workflow task that lasts `taskLength` ms. */
export async function cancelTimer(length: number, taskLength: number): Promise<void> {
  const scope = new CancellationScope();
  const slept = scope.run(() => sleep(length)).catch(() => undefined);
  await sleep(1);
  await local.waitForClock(Date.now() + taskLength);
  scope.cancel();
  await slept;
  await sleep('1 day');
}

export async function holdTask(): Promise<void> {
  await local.hold();
  await condition(() => false);
}

export async function sendInvalidCommand(): Promise<void> {
  upsertSearchAttributes([{ key: defineSearchAttributeKey('NoSuchAttribute', 'KEYWORD'), value: 'a' }]);
  await condition(() => false);
}
